/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import static dev.nightjar.mvcc.StoreTestUtil.ONE;
import static dev.nightjar.mvcc.StoreTestUtil.bytes;
import static dev.nightjar.mvcc.StoreTestUtil.commit;
import static dev.nightjar.mvcc.StoreTestUtil.compactAll;
import static dev.nightjar.mvcc.StoreTestUtil.compactAndMerge;
import static dev.nightjar.mvcc.StoreTestUtil.log;
import static dev.nightjar.mvcc.StoreTestUtil.put;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.fs.testing.FaultyFileSystem;
import dev.nightjar.mvcc.scan.UsageScan;
import dev.nightjar.mvcc.scan.UsageScan.KeySize;
import dev.nightjar.mvcc.storage.StoredRecord;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Compares the scan with sizes that protobuf computes for the events of a {@link Model}. */
class UsageScanTest {
    private final Random random = new Random(Long.getLong("nightjar.seed", 1));
    private final FaultyFileSystem disk = new FaultyFileSystem();
    private final MvccStore store = MvccStore.open(log(disk, "/store"));
    private final Model model = new Model();

    /** The key has one character per byte. */
    private record Size(String key, long liveBytes, long historyBytes, long revisions) {
        static Size of(KeySize size) {
            return new Size(
                    new String(size.key(), ISO_8859_1), size.liveBytes(), size.historyBytes(), size.revisions());
        }
    }

    UsageScanTest() throws IOException {}

    @AfterEach
    void close() throws IOException {
        store.close();
    }

    @Test
    void sizes_match_the_model_and_add_up_to_the_size_in_use() {
        for (int round = 0; round < 4; round++) {
            write(1500);
            for (String prefix : List.of("", "k1", "k1\u00ff", "\u00ff", "missing")) {
                assertThat(scan(prefix)).isEqualTo(expected(prefix));
            }
            model.compacted = model.revision - random.nextInt(round * 400 + 1);
            store.compact(model.compacted);
            commit(store);
            assertThat(scan("")).as("before the index is compacted").isEqualTo(expected(""));
            compactAll(store);
            assertThat(scan("").stream()
                            .mapToLong(size -> size.liveBytes + size.historyBytes)
                            .sum())
                    .isEqualTo(store.sizeInUseBytes());
        }
    }

    @Test
    void long_history_is_counted_in_bounded_steps() {
        int revisions = 5 * ChangeScan.STEP_LIMIT;
        for (int i = 0; i < revisions; i++) {
            write("hot", new byte[i % 3]);
        }
        UsageScan scan = new UsageScan(store, ONE);
        List<Size> sizes = new ArrayList<>();
        int steps = 1;
        while (scan.step(size -> sizes.add(Size.of(size)))) {
            steps++;
        }
        assertThat(steps).isEqualTo(6);
        assertThat(sizes).isEqualTo(expected(""));
    }

    @Test
    void unpublished_changes_are_not_counted() {
        write("old", new byte[1]);
        WriteTxn txn = store.begin();
        txn.put(bytes("new"), ByteBuffer.allocate(20_000), 0);
        txn.put(bytes("old"), ByteBuffer.allocate(20_000), 0);
        txn.end();
        assertThat(scan("")).isEqualTo(expected(""));
    }

    @Test
    void scan_neither_delays_nor_is_disturbed_by_compactions_and_merges() throws IOException {
        write(3000);
        UsageScan scan = new UsageScan(store, ONE);
        List<String> keys = new ArrayList<>();
        int steps = 0;
        for (boolean more = true; more; steps++) {
            Map<String, Size> now = new HashMap<>();
            expected("").forEach(size -> now.put(size.key, size));
            more = scan.step(found -> {
                Size size = Size.of(found);
                Size modeled = now.getOrDefault(size.key, new Size(size.key, 0, 0, 0));
                assertThat(size.liveBytes).isEqualTo(modeled.liveBytes);
                // An earlier step may have counted history that has been compacted since.
                assertThat(size.historyBytes).isGreaterThanOrEqualTo(modeled.historyBytes);
                keys.add(size.key);
            });
            write(200);
            compactAndMerge(store);
            model.compacted = model.revision;
            assertThat(store.compaction().indexCompactedRevision()).isEqualTo(model.revision);
            assertThat(store.deletedBytes()).isZero();
        }
        assertThat(steps).isGreaterThan(2);
        assertThat(keys).isSorted().doesNotHaveDuplicates();
    }

    @Test
    void scan_continues_in_an_installed_snapshot() throws IOException {
        int count = 2 * ChangeScan.STEP_LIMIT;
        Path snapshot = Path.of("/snapshot");
        disk.createDirectories(snapshot);
        StoreTestUtil.putMany(store, count, "old");
        try (MvccStore leader = MvccStore.open(log(disk, "/leader"))) {
            StoreTestUtil.putMany(leader, count, "old");
            put(leader, "last", "x".repeat(20_000));
            leader.rollSegment();
            leader.checkpoint(snapshot);
        }
        UsageScan scan = new UsageScan(store, ONE);
        List<Size> sizes = new ArrayList<>();
        assertThat(scan.step(size -> sizes.add(Size.of(size)))).isTrue();

        store.install(snapshot);
        store.publish();

        assertThat(store.deletedBytes()).as("the replaced store").isZero();
        sizes.addAll(finish(scan));
        assertThat(sizes).hasSize(count + 1).isEqualTo(scan(""));
    }

    /** Puts and deletes keys that are short, binary or too long for an index page, some with large values. */
    private void write(int count) {
        for (int i = 0; i < count; i++) {
            int number = random.nextInt(random.nextBoolean() ? 5 : 400);
            String key = switch (random.nextInt(8)) {
                case 0 -> "\u00ff\u00ff" + number;
                case 1 -> "k1\u00ff" + number;
                case 2 -> "k" + number % 9 + "x".repeat(1500);
                default -> "k" + number;
            };
            byte[] raw = key.getBytes(ISO_8859_1);
            if (random.nextInt(4) == 0 && !model.delete(raw, ONE).isEmpty()) {
                WriteTxn txn = store.begin();
                txn.deleteExisting(raw);
                end(txn);
            } else {
                write(key, new byte[random.nextInt(40) == 0 ? 16_300 + random.nextInt(200) : random.nextInt(200)]);
            }
        }
    }

    private void write(String key, byte[] value) {
        long lease = random.nextInt(3) * 1000L;
        WriteTxn txn = store.begin();
        txn.put(key.getBytes(ISO_8859_1), ByteBuffer.wrap(value), lease);
        model.put(key.getBytes(ISO_8859_1), value, lease);
        end(txn);
    }

    private void end(WriteTxn txn) {
        txn.end();
        commit(store);
        model.revision++;
    }

    private List<Size> scan(String prefix) {
        return finish(new UsageScan(store, prefix.getBytes(ISO_8859_1)));
    }

    private static List<Size> finish(UsageScan scan) {
        List<Size> sizes = new ArrayList<>();
        while (scan.step(size -> sizes.add(Size.of(size)))) {
            // run to completion
        }
        return sizes;
    }

    private List<Size> expected(String prefix) {
        Map<String, Size> sizes = new TreeMap<>();
        for (Model.Event event : model.events) {
            Model.Entry change = event.now();
            String key = new String(change.key(), ISO_8859_1);
            boolean retained = change.mod() >= model.compacted || isVisible(change, model.compacted);
            if (retained && key.startsWith(prefix)) {
                long bytes = StoredRecord.HEADER_BYTES + encodedSize(change);
                long live = isVisible(change, model.revision) ? bytes : 0;
                Size sum = sizes.getOrDefault(key, new Size(key, 0, 0, 0));
                sizes.put(key, new Size(key, sum.liveBytes + live, sum.historyBytes + bytes - live, sum.revisions + 1));
            }
        }
        return List.copyOf(sizes.values());
    }

    private boolean isVisible(Model.Entry change, long revision) {
        return change.equals(model.get(change.key(), revision));
    }

    private static long encodedSize(Model.Entry change) {
        return KeyValue.newBuilder()
                .setKey(ByteString.copyFrom(change.key()))
                .setValue(ByteString.copyFrom(change.value()))
                .setCreateRevision(change.create())
                .setModRevision(change.mod())
                .setVersion(change.version())
                .setLease(change.lease())
                .build()
                .getSerializedSize();
    }
}
