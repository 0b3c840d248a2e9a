/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.index;

import static dev.nightjar.mvcc.StoreTestUtil.all;
import static dev.nightjar.mvcc.StoreTestUtil.bytes;
import static dev.nightjar.mvcc.StoreTestUtil.commit;
import static dev.nightjar.mvcc.StoreTestUtil.compactAll;
import static dev.nightjar.mvcc.StoreTestUtil.delete;
import static dev.nightjar.mvcc.StoreTestUtil.log;
import static dev.nightjar.mvcc.StoreTestUtil.options;
import static dev.nightjar.mvcc.StoreTestUtil.put;
import static dev.nightjar.mvcc.StoreTestUtil.putMany;
import static dev.nightjar.mvcc.StoreTestUtil.range;
import static dev.nightjar.mvcc.StoreTestUtil.writeSnapshot;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.fs.FileSystem.OpenMode;
import dev.nightjar.fs.testing.AlsoWithWindowsRules;
import dev.nightjar.fs.testing.FaultyFileSystem;
import dev.nightjar.fs.testing.TestFileSystems;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.mvcc.StoreTestUtil;
import dev.nightjar.mvcc.WriteTxn;
import dev.nightjar.mvcc.read.KvView;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.mvcc.rows.Rows;
import dev.nightjar.mvcc.storage.IndexSnapshotReader;
import dev.nightjar.mvcc.storage.IndexSnapshotWriter;
import dev.nightjar.mvcc.storage.RecordStore;
import dev.nightjar.mvcc.storage.engine.SegmentLog;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@AlsoWithWindowsRules
class IndexSnapshotTest {

    private static final Path DATA = Path.of("/store/data-00000001");
    private static final Path SNAPSHOT = DATA.resolve("index");

    private final FaultyFileSystem files = new FaultyFileSystem();

    @Test
    void startup_loads_the_snapshot_and_replays_only_later_records() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            putMany(store, 3000, "v");
            assertThat(store.compaction().isIndexSnapshotDue()).isTrue();
            writeSnapshot(store);
            assertThat(store.compaction().isIndexSnapshotDue()).isFalse();
            put(store, "later", "1");
        }
        try (SegmentLog log = log(files, "/store");
                IndexSnapshotReader snapshot = snapshot(log)) {
            int[] replayed = {0};
            log.replay((address, record) -> replayed[0]++);
            assertThat(snapshot.indexCompactedRevision()).isEqualTo(-1);
            assertThat(replayed[0]).isEqualTo(1);
        }
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            assertThat(store.keyCount()).isEqualTo(3001);
            assertThat(range(store, all()).getLast()).isEqualTo("later=1");
        }
    }

    private static IndexSnapshotReader snapshot(SegmentLog log) {
        IndexSnapshotReader snapshot = log.indexSnapshot();
        if (snapshot == null) {
            throw new AssertionError("no index snapshot");
        }
        return snapshot;
    }

    @Test
    @Tag("full")
    void corrupt_snapshot_falls_back_to_full_replay() throws IOException {
        List<String> state;
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            putMany(store, 20, "v");
            delete(store, "000007");
            put(store, "000008", "again");
            store.putRow(1, bytes("id"), bytes("body"));
            commit(store);
            writeSnapshot(store);
            state = range(store, all());
        }
        int size = files.content(SNAPSHOT).length;
        for (int offset = 0; offset < size; offset++) {
            FaultyFileSystem damaged = files.copy();
            damaged.flip(SNAPSHOT, offset, 0x20);
            assertState(damaged, state);
        }
        for (int length = 0; length < size; length += 7) {
            FaultyFileSystem truncated = files.copy();
            truncated.truncate(SNAPSHOT, length);
            assertState(truncated, state);
        }
    }

    private static void assertState(FaultyFileSystem disk, List<String> state) throws IOException {
        try (MvccStore store = MvccStore.open(log(disk, "/store"))) {
            assertThat(range(store, all())).isEqualTo(state);
            assertThat(StoreTestUtil.rows(store, 1)).containsExactly("id=body");
            put(store, "after", "1");
        }
    }

    @Test
    @Tag("full")
    void malformed_snapshot_with_valid_checksums_is_ignored() throws IOException {
        for (int size : new int[] {2, 40, 8000}) {
            for (int kind : new int[] {IndexSnapshot.PAGES, IndexSnapshot.HISTORY, IndexSnapshot.ROWS, 77}) {
                FaultyFileSystem disk = new FaultyFileSystem();
                try (MvccStore store = MvccStore.open(log(disk, "/store"))) {
                    putMany(store, 20, "v");
                }
                try (SegmentLog log = log(disk, "/store")) {
                    log.replay((address, record) -> {});
                    IndexSnapshotWriter writer = log.beginIndexSnapshot(-1);
                    byte[] garbage = new byte[size];
                    new Random(size + kind).nextBytes(garbage);
                    writer.write(kind, ByteBuffer.wrap(garbage));
                    writer.finish();
                }
                try (MvccStore store = MvccStore.open(log(disk, "/store"))) {
                    assertThat(range(store, all())).hasSize(20).last().isEqualTo("000019=v");
                }
            }
        }
    }

    @Test
    void snapshot_of_another_store_is_ignored() throws IOException {
        try (MvccStore other = MvccStore.open(SegmentLog.open(
                new SegmentLog.Options(TestFileSystems.of(files), Path.of("/other"), 4096, 8, Runnable::run)))) {
            putMany(other, 20, "other");
            writeSnapshot(other);
        }
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            putMany(store, 10, "mine");
        }
        files.rename(Path.of("/other/data-00000001/index"), SNAPSHOT);
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            assertThat(range(store, all())).hasSize(10).first().isEqualTo("000000=mine");
        }
    }

    @Test
    void snapshot_of_a_diverged_copy_is_ignored() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            putMany(store, 10, "common");
        }
        FaultyFileSystem copy = files.copy();
        try (MvccStore store = MvccStore.open(log(copy, "/store"))) {
            put(store, "000003", "theirs");
            writeSnapshot(store);
        }
        List<String> state;
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            put(store, "000004", "mine!!"); // same length, so that the frames end at the same offsets as in the copy
            state = range(store, all());
        }
        files.open(SNAPSHOT, OpenMode.CREATE_NEW).write(ByteBuffer.wrap(copy.content(SNAPSHOT)), 0);
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            assertThat(range(store, all())).isEqualTo(state).contains("000003=common", "000004=mine!!");
        }
    }

    @Test
    void long_histories_and_long_keys_are_restored() throws IOException {
        int changes = 4000;
        String longKey = "k".repeat(5000);
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            for (int i = 0; i < changes; i++) {
                put(store, "hot", "v" + i);
            }
            put(store, longKey, "long");
            writeSnapshot(store);
        }
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            for (int i : new int[] {0, 1, 16, 2000, changes - 1}) {
                assertThat(range(store, RangeQuery.of(bytes("hot")).atRevision(2 + i)))
                        .containsExactly("hot=v" + i);
            }
            assertThat(range(store, RangeQuery.of(bytes(longKey)))).hasSize(1);
        }
    }

    @Test
    @Tag("full")
    void history_that_grows_during_a_snapshot_is_saved_as_of_its_page() throws IOException {
        int changes = 300_000;
        try (KeyIndex index = new KeyIndex();
                SegmentLog log = log(files, "/store")) {
            log.replay((_, _) -> {});
            Random addresses = new Random(1); // so that the history takes several steps
            long revision = 0;
            while (revision < changes) {
                index.put(bytes("k" + revision % 2), ++revision, addresses.nextLong());
            }
            var writer = new IndexSnapshot.Writer(log.beginIndexSnapshot(-1), index, new Rows(), new Frames(0, 0));
            while (writer.step()) {
                for (int i = 0; i < 1000; i++) {
                    index.put(bytes("k" + revision % 2), ++revision, 1);
                }
            }
        }
        try (SegmentLog log = log(files, "/store");
                KeyIndex index = IndexSnapshot.load(snapshot(log), new Rows())) {
            Random addresses = new Random(1);
            for (int i = 0; i < changes; i++) {
                assertThat(index.find(bytes("k" + i % 2), i + 1L)).isEqualTo(addresses.nextLong());
            }
            assertThat(index.history().newestRevision(index.historyOf(bytes("k1"))))
                    .isEqualTo(changes - 2L);
        }
    }

    private record Frames(long framesStarted, long framesWritten) implements IndexSnapshot.FrameCounter {}

    @Test
    void histories_of_release_0_3_are_loaded() throws IOException {
        try (KeyIndex index = new KeyIndex();
                SegmentLog log = log(files, "/store")) {
            log.replay((_, _) -> {});
            index.put(bytes("k"), 5, 50);
            ByteBuffer chunk = ByteBuffer.allocate(1000).order(ByteOrder.LITTLE_ENDIAN);
            index.pages().copyTo(index.root().pages[0], chunk.putInt(0));
            chunk.put(new byte[] {1, 0, 3}).putInt(3).putInt(4); // one list, in slot 0, with 3 of 4 pairs
            LongStream.of(1, 10, 2, 20, 3, 30, 0, 0).forEach(chunk::putLong);
            IndexSnapshotWriter writer = log.beginIndexSnapshot(-1);
            writer.write(1, chunk.put((byte) 0).flip());
            writer.write(
                    2,
                    chunk.clear()
                            .putInt(1)
                            .put(bytes("k"))
                            .putInt(1)
                            .putLong(4)
                            .putLong(40)
                            .flip());
            writer.finish();
        }
        try (SegmentLog log = log(files, "/store");
                KeyIndex index = IndexSnapshot.load(snapshot(log), new Rows())) {
            for (long revision = 0; revision <= 5; revision++) {
                assertThat(index.find(bytes("k"), revision)).isEqualTo(10 * revision);
            }
        }
    }

    @Test
    void page_updates_after_one_snapshot_are_in_the_next() throws IOException {
        String longKey = "000150" + "k".repeat(5000);
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            putMany(store, 300, "v1"); // no histories or long keys yet
            writeSnapshot(store);
        }
        for (String key : List.of("000100", longKey, "000299")) {
            try (MvccStore store = MvccStore.open(log(files, "/store"))) {
                put(store, key, "v2");
                writeSnapshot(store);
            }
        }
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            assertThat(range(store, all()))
                    .hasSize(301)
                    .contains("000000=v1", "000100=v2", longKey + "=v2", "000299=v2");
            assertThat(range(store, all().atRevision(2))).hasSize(300).allMatch(each -> each.endsWith("=v1"));
            assertThat(range(store, RangeQuery.of(bytes(longKey)))).containsExactly(longKey + "=v2");
        }
    }

    @Test
    void keys_of_any_length_are_found_after_loading_many_pages() throws IOException {
        for (int width : new int[] {6, 24, 25, 80}) {
            FaultyFileSystem disk = new FaultyFileSystem();
            String form = "%0" + width + "d";
            try (MvccStore store = MvccStore.open(log(disk, "/store"))) {
                WriteTxn txn = store.begin();
                for (int i = 0; i < 20_000; i++) {
                    txn.put(bytes(form.formatted(2 * i)), ByteBuffer.wrap(bytes("v")), 0);
                }
                txn.end();
                commit(store);
                writeSnapshot(store);
            }
            try (MvccStore store = MvccStore.open(log(disk, "/store"))) {
                for (int i = 0; i < 20_000; i += 7) {
                    assertThat(range(store, RangeQuery.of(bytes(form.formatted(2 * i)))))
                            .hasSize(1);
                    assertThat(range(store, RangeQuery.of(bytes(form.formatted(2 * i + 1)))))
                            .isEmpty();
                }
                put(store, form.formatted(7), "between");
                assertThat(store.keyCount()).isEqualTo(20_001);
                assertThat(range(store, RangeQuery.of(bytes(form.formatted(7)))))
                        .hasSize(1);
            }
        }
    }

    @Test
    void writes_during_a_snapshot_are_applied_exactly_once() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            putMany(store, 60_000, "v");
            boolean more = store.compaction().indexSnapshotStep();
            for (int i = 0; more; i++) {
                put(store, "%06d".formatted(i * 97 % 60_000), "new" + i);
                more = store.compaction().indexSnapshotStep();
            }
            assertThat(range(store, RangeQuery.of(bytes("000000")))).containsExactly("000000=new0");
        }
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            KvView first = StoreTestUtil.get(store, "000000");
            assertThat(first.version()).isEqualTo(2);
            assertThat(store.keyCount()).isEqualTo(60_000);
            assertThat(range(store, RangeQuery.of(bytes("000000")).atRevision(2)))
                    .containsExactly("000000=v");
        }
    }

    @Test
    @Tag("full")
    void page_splits_during_a_snapshot_lose_no_keys() throws IOException {
        int keys = 60_000;
        int added = 0;
        FaultyFileSystem killed;
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            putMany(store, keys, "v");
            while (store.compaction().indexSnapshotStep()) {
                for (int i = 0; i < 3000; i++, added++) {
                    put(store, "%06d+%d".formatted(added * 7L % keys, added), "w" + added);
                }
            }
            killed = files.copy(); // closing would write another snapshot
        }
        assertThat(added).isPositive();
        try (MvccStore store = MvccStore.open(log(killed, "/store"))) {
            assertThat(store.keyCount()).isEqualTo(keys + added);
            for (int i = 0; i < keys; i++) {
                assertThat(StoreTestUtil.get(store, "%06d".formatted(i)).version())
                        .isEqualTo(1);
            }
            for (int i = 0; i < added; i++) {
                String key = "%06d+%d".formatted(i * 7L % keys, i);
                assertThat(range(store, RangeQuery.of(bytes(key)))).containsExactly(key + "=w" + i);
            }
        }
    }

    @Test
    void snapshot_waits_until_the_changes_it_copied_are_committed() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            put(store, "a", "1");
            WriteTxn open = store.begin();
            open.put(bytes("b"), ByteBuffer.wrap(bytes("2")), 0);
            for (int i = 0; i < 10; i++) {
                assertThat(store.compaction().indexSnapshotStep()).isTrue();
            }
            assertThat(files.exists(SNAPSHOT)).isFalse();
            open.end();
            commit(store);
            assertThat(store.compaction().indexSnapshotStep()).isFalse();
            assertThat(files.exists(SNAPSHOT)).isTrue();
        }
    }

    @Test
    void compaction_pauses_during_a_snapshot() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            for (int i = 0; i < 100; i++) {
                put(store, "key", "v" + i);
            }
            store.compact(store.currentRevision());
            commit(store);
            assertThat(store.compaction().indexSnapshotStep()).isTrue();
            assertThat(store.compaction().compactIndexStep(Long.MAX_VALUE)).isTrue();
            assertThat(store.compaction().mergeStep(false)).isTrue();
            assertThat(store.compaction().indexCompactedRevision()).isEqualTo(-1);
            writeSnapshot(store);
            assertThat(compactAll(store)).isEqualTo(store.compactedRevision());
        }
    }

    @Test
    void checkpoint_includes_the_snapshot() throws IOException {
        Path copy = Path.of("/copy");
        files.createDirectories(copy);
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            putMany(store, 300, "v");
            writeSnapshot(store);
            store.rollSegment();
            store.checkpoint(copy);
        }
        SegmentLog.restore(options(files, "/restored"), copy);
        if (!TestFileSystems.of(files).locksMappedFiles()) { // a checkpoint that is copied omits it
            try (SegmentLog log = log(files, "/restored");
                    IndexSnapshotReader snapshot = snapshot(log)) {
                log.replay((address, record) ->
                        assertThat(record.type().isChange()).isFalse());
                assertThat(snapshot.next()).isNotNull();
            }
        }
        try (MvccStore store = MvccStore.open(log(files, "/restored"))) {
            assertThat(store.keyCount()).isEqualTo(300);
        }
    }

    @Test
    void failed_snapshot_keeps_the_previous_one_and_can_be_retried() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            putMany(store, 100, "v");
            writeSnapshot(store);
            byte[] before = files.content(SNAPSHOT);
            putMany(store, 200, "w");
            files.setFreeBytes(10);
            assertThatThrownBy(() -> writeSnapshot(store))
                    .isInstanceOf(IOException.class)
                    .hasMessageContaining("No space left on device");
            assertThat(files.content(SNAPSHOT)).isEqualTo(before);
            assertThat(files.list(DATA)).noneMatch(name -> name.endsWith(".tmp"));
            files.setFreeBytes(Long.MAX_VALUE);
            writeSnapshot(store);
            assertThat(files.content(SNAPSHOT)).isNotEqualTo(before);
        }
    }

    @Test
    void replay_without_a_snapshot_visits_every_record() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            putMany(store, 10, "v");
        }
        try (SegmentLog log = log(files, "/store")) {
            RecordStore records = log;
            int[] replayed = {0};
            records.replay((address, record) -> replayed[0]++);
            assertThat(records.indexSnapshot()).isNull();
            assertThat(replayed[0]).isEqualTo(10);
        }
    }
}
