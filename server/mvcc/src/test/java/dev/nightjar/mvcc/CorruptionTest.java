/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import static dev.nightjar.mvcc.StoreTestUtil.ALL;
import static dev.nightjar.mvcc.StoreTestUtil.NEVER;
import static dev.nightjar.mvcc.StoreTestUtil.all;
import static dev.nightjar.mvcc.StoreTestUtil.bytes;
import static dev.nightjar.mvcc.StoreTestUtil.log;
import static dev.nightjar.mvcc.StoreTestUtil.put;
import static dev.nightjar.mvcc.StoreTestUtil.range;
import static dev.nightjar.mvcc.StoreTestUtil.scrub;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.fs.testing.FaultyFileSystem;
import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.mvcc.changes.RevisionChanges;
import dev.nightjar.mvcc.hash.EtcdRecord;
import dev.nightjar.mvcc.read.KvView;
import dev.nightjar.mvcc.read.RangeCursor;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.mvcc.read.ResponseBudget;
import dev.nightjar.mvcc.storage.CorruptStoreException;
import dev.nightjar.mvcc.storage.engine.SegmentLog;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A flipped bit in a segment never changes the result of a read, and a scrub always detects it. */
class CorruptionTest {
    private static final Path DATA = Path.of("/store/data-00000001");
    private static final Map<String, Function<MvccStore, Object>> READS = reads();

    private static Map<String, Function<MvccStore, Object>> reads() {
        RangeQuery keysOnly =
                new RangeQuery(ALL, ALL, 0, 0, true, false, RangeQuery.RevisionFilter.NONE, RangeQuery.Sort.BY_KEY);
        Map<String, Function<MvccStore, Object>> reads = new LinkedHashMap<>();
        reads.put("views", store -> range(store, all()));
        reads.put("chunks", store -> chunks(store, all()));
        reads.put("keys only", store -> chunks(store, keysOnly));
        reads.put(
                "sorted",
                store -> StoreTestUtil.keys(
                        store, all().withSort(RangeQuery.SortTarget.VALUE, RangeQuery.SortOrder.DESCEND)));
        reads.put(
                "past count",
                store -> store.range(all().atRevision(34).withCountOnly()).count());
        reads.put("transaction", CorruptionTest::readInTransaction);
        reads.put("history", CorruptionTest::history);
        reads.put("hash", store -> store.computeHash(0, NEVER));
        reads.put("log", StoreTestUtil::logOf);
        reads.put("backup", CorruptionTest::backup);
        reads.put("rows", store -> StoreTestUtil.rows(store, SampleStore.ROW_TYPE));
        return reads;
    }

    private static String chunks(MvccStore store, RangeQuery query) {
        try (RangeCursor cursor = store.cursor(query, ResponseBudget.UNLIMITED)) {
            return drain(cursor);
        }
    }

    private static String drain(RangeCursor cursor) {
        StringBuilder copied = new StringBuilder();
        while (!cursor.isDone()) {
            ByteBuffer chunk = ByteBuffer.allocate(1500);
            cursor.copy(chunk);
            copied.append(new String(chunk.array(), 0, chunk.position(), ISO_8859_1));
        }
        return copied.toString();
    }

    /** Reads the fields that compares, {@code ignore_value} and {@code ignore_lease} use. */
    private static List<Object> readInTransaction(MvccStore store) {
        WriteTxn txn = store.begin();
        try {
            List<Object> read = new ArrayList<>();
            for (String key : List.of("leased", "large", "key5")) {
                KvView kv = Objects.requireNonNull(txn.get(bytes(key)));
                read.add(List.of(kv.modRevision(), kv.createRevision(), kv.version(), kv.lease()));
                read.add(ISO_8859_1.decode(kv.value()).toString());
            }
            return read;
        } finally {
            txn.end();
        }
    }

    private static List<Object> history(MvccStore store) {
        List<Object> events = new ArrayList<>();
        for (Change change : StoreTestUtil.scan(store, store.compactedRevision() + 1)) {
            byte[] previous = store.changes().previous(change);
            events.add(List.of(
                    change.revision(),
                    change.isDelete(),
                    ByteBuffer.wrap(change.key()),
                    ByteBuffer.wrap(change.keyValue()),
                    previous == null ? "" : ByteBuffer.wrap(previous)));
        }
        return events;
    }

    private static List<Object> backup(MvccStore store) {
        List<Object> records = new ArrayList<>();
        try (PinnedHistory history = PinnedHistory.of(store)) {
            PinnedHistory.Cursor walk = history.cursor();
            for (List<EtcdRecord> batch = walk.next(); batch != null; batch = walk.next()) {
                for (EtcdRecord record : batch) {
                    byte[] value = new byte[record.valueLength()];
                    record.writeValue(value, 0);
                    records.add(List.of(ByteBuffer.wrap(record.key()), ByteBuffer.wrap(value)));
                }
            }
        }
        return records;
    }

    private static Map<String, Object> readAll(MvccStore store) {
        Map<String, Object> results = new LinkedHashMap<>();
        READS.forEach((name, read) -> results.put(name, read.apply(store)));
        return results;
    }

    private static void assertCorrectOrRejected(MvccStore store, Map<String, Object> expected, Path file, int offset) {
        READS.forEach((name, read) -> {
            try {
                assertThat(read.apply(store))
                        .as("%s after a flip at %s, offset %d", name, file, offset)
                        .isEqualTo(expected.get(name));
            } catch (UncheckedIOException e) {
                assertReportsCorruption(e.getCause(), file, offset);
            }
        });
        assertThatThrownBy(() -> scrub(store))
                .as("scrub after a flip at %s, offset %d", file, offset)
                .satisfies(e -> assertReportsCorruption(e.getCause(), file, offset));
    }

    private static void assertReportsCorruption(@Nullable Throwable failure, Path file, int offset) {
        assertThat(failure).isInstanceOfSatisfying(CorruptStoreException.class, finding -> {
            assertThat(finding.file()).isEqualTo(file.toString());
            assertThat(finding.offset()).isLessThanOrEqualTo(offset);
        });
    }

    private static MvccStore open(FaultyFileSystem files) throws IOException {
        return MvccStore.open(log(files, "/store"));
    }

    private static List<Path> segments(FaultyFileSystem files) {
        return files.list(DATA).stream()
                .filter(name -> name.endsWith(".seg") || name.endsWith(".pack"))
                .map(DATA::resolve)
                .toList();
    }

    /** Flips a bit of a string in the first segment that contains it, and returns an action that undoes the flip. */
    private static Runnable flip(FaultyFileSystem files, String text) {
        for (Path segment : segments(files)) {
            int offset = new String(files.content(segment), ISO_8859_1).lastIndexOf(text);
            if (offset >= 0) {
                files.flip(segment, offset, 1);
                return () -> files.flip(segment, offset, 1);
            }
        }
        throw new IllegalArgumentException(text);
    }

    /** Skips most digits, which make up the large values. */
    private static int next(byte[] content, int offset, int step) {
        int next = offset + step;
        while (next < content.length && Character.isDigit(content[next]) && next % 211 != 0 && content.length > 5000) {
            next++;
        }
        return next;
    }

    @Tag("full")
    @Test
    void bit_flip_in_an_open_store_is_never_returned() throws IOException {
        FaultyFileSystem files = SampleStore.create();
        try (MvccStore store = open(files)) {
            Map<String, Object> expected = readAll(store);
            assertThat(segments(files)).anyMatch(file -> file.toString().endsWith(".pack"));
            for (Path file : segments(files)) {
                byte[] content = files.content(file);
                for (int offset = 0; offset < content.length; offset = next(content, offset, 3)) {
                    files.flip(file, offset, 1 << offset % 8);
                    assertCorrectOrRejected(store, expected, file, offset);
                    files.flip(file, offset, 1 << offset % 8);
                }
            }
            assertThat(readAll(store)).isEqualTo(expected);
            assertThat(scrub(store)).isEqualTo(store.sizeBytes());
        }
    }

    @Test
    void bit_flip_in_a_sealed_segment_of_a_closed_store_is_never_returned() throws IOException {
        FaultyFileSystem files = SampleStore.create();
        Map<String, Object> expected;
        try (MvccStore store = open(files.copy())) {
            expected = readAll(store);
        }
        int opened = 0;
        for (Path file : segments(files).subList(0, segments(files).size() - 1)) {
            byte[] content = files.content(file);
            for (int offset = 0; offset < content.length; offset = next(content, offset, 61)) {
                FaultyFileSystem damaged = files.copy();
                damaged.flip(file, offset, 1 << offset % 8);
                try (MvccStore store = open(damaged)) {
                    opened++;
                    assertCorrectOrRejected(store, expected, file, offset);
                } catch (CorruptStoreException e) {
                    assertReportsCorruption(e, file, offset);
                }
            }
        }
        assertThat(opened).as("startups that did not read the segment").isPositive();
    }

    @Test
    void detected_corruption_persists_until_the_file_is_restored() throws IOException {
        FaultyFileSystem files = SampleStore.create();
        Runnable restore = flip(files, "survives");
        try (MvccStore store = open(files)) {
            assertThat(store.corruption()).isNotDone();
            assertThatThrownBy(() -> scrub(store)).hasCauseInstanceOf(CorruptStoreException.class);
            assertThat(store.corruption()).isDone();
        }
        assertThatThrownBy(() -> open(files)).isInstanceOf(CorruptStoreException.class);
        assertThatThrownBy(() -> open(files)).isInstanceOf(CorruptStoreException.class);

        restore.run();
        open(files).close();
        assertThat(files.list(DATA)).doesNotContain("corrupt");
    }

    @Test
    void corruption_in_the_last_synced_frame_is_not_treated_as_a_torn_write() throws IOException {
        FaultyFileSystem files = new FaultyFileSystem();
        try (MvccStore store = open(files)) {
            put(store, "key", "canary");
            store.sync();
            flip(files, "canary");
            assertThatThrownBy(() -> range(store, all())).hasCauseInstanceOf(CorruptStoreException.class);

            assertThatThrownBy(() -> open(files.copy())).isInstanceOf(CorruptStoreException.class);
            assertThat(CheckedStore.corruptions(files.copy())).isNotEmpty();
        }
    }

    @Test
    void tail_is_not_truncated_if_a_merge_dropped_records_it_superseded() throws IOException {
        FaultyFileSystem files = new FaultyFileSystem();
        try (MvccStore store = open(files)) {
            put(store, "key", "x".repeat(5000));
            put(store, "key", "canary");
            StoreTestUtil.compactAndMerge(store);
            FaultyFileSystem killed = files.copy();
            flip(killed, "canary");

            assertThat(CheckedStore.corruptions(killed)).isNotEmpty();
            assertThatThrownBy(() -> open(killed)).isInstanceOf(CorruptStoreException.class);
        }
    }

    @Test
    void bit_flip_during_a_paused_response_is_not_sent() throws IOException {
        for (int length : new int[] {100, 3000, 20_000}) {
            FaultyFileSystem files = new FaultyFileSystem();
            try (MvccStore store = open(files)) {
                put(store, "a", "x".repeat(length));
                put(store, "b", "x".repeat(length) + "canary");
                try (ReadView read = store.view(0);
                        RevisionChanges changes =
                                Objects.requireNonNull(store.changes().revisions(3, 3));
                        RangeCursor cursor = store.cursor(all(), ResponseBudget.UNLIMITED)) {
                    KvView view = read.range(all()).kvs().getLast();
                    Change change = Objects.requireNonNull(changes.next());
                    cursor.copy(ByteBuffer.allocate(50));
                    flip(files, "canary");
                    assertThatThrownBy(() -> drain(cursor)).hasCauseInstanceOf(CorruptStoreException.class);
                    assertThatThrownBy(view::encoded).hasCauseInstanceOf(CorruptStoreException.class);
                    assertThatThrownBy(change::keyValue).hasCauseInstanceOf(CorruptStoreException.class);
                }
            }
        }
    }

    @Test
    void scrub_covers_frames_that_span_its_steps() throws IOException {
        // The second frame's header is before, across and after the end of the first step of 256 KiB.
        for (int length = 261_820; length < 261_960; length += 20) {
            FaultyFileSystem files = new FaultyFileSystem();
            try (MvccStore store = MvccStore.open(
                    SegmentLog.open(new SegmentLog.Options(files, Path.of("/store"), 1 << 20, 7, Runnable::run)))) {
                put(store, "a", "x".repeat(length));
                put(store, "b", "x".repeat(600_000) + "canary");
                assertThat(scrub(store)).isEqualTo(store.sizeBytes());
                flip(files, "canary");
                assertThatThrownBy(() -> scrub(store)).hasCauseInstanceOf(CorruptStoreException.class);
            }
        }
    }
}
