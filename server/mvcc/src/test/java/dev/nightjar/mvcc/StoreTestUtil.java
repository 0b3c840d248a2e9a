/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import static dev.nightjar.mvcc.StoreTestUtil.bytes;
import static dev.nightjar.mvcc.StoreTestUtil.commit;
import static dev.nightjar.mvcc.StoreTestUtil.compactAll;
import static dev.nightjar.mvcc.StoreTestUtil.merge;
import static dev.nightjar.mvcc.StoreTestUtil.put;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.fs.testing.FaultyFileSystem;
import dev.nightjar.fs.testing.TestFileSystems;
import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.mvcc.range.KeyRange;
import dev.nightjar.mvcc.read.KvView;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.mvcc.scan.LogScan;
import dev.nightjar.mvcc.storage.engine.SegmentLog;
import dev.nightjar.proto.v1.LogEntry;
import dev.nightjar.proto.v1.LogRequest;
import dev.nightjar.proto.v1.LogResponse;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.BooleanSupplier;

/** Test helpers for a store. Keys and values are strings, and each write is its own batch. */
public final class StoreTestUtil {

    static final byte[] ALL = {0};
    static final byte[] ONE = {};
    public static final BooleanSupplier NEVER = () -> false;

    private StoreTestUtil() {}

    public static SegmentLog log(FaultyFileSystem files, String directory) throws IOException {
        return SegmentLog.open(options(files, directory));
    }

    public static SegmentLog.Options options(FaultyFileSystem files, String directory) {
        return new SegmentLog.Options(TestFileSystems.of(files), Path.of(directory), 4096, 7, Runnable::run);
    }

    public static RangeQuery all() {
        return RangeQuery.range(ALL, ALL);
    }

    public static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    public static String text(ByteBuffer buffer) {
        return UTF_8.decode(buffer).toString();
    }

    public static Change put(MvccStore store, String key, String value) {
        WriteTxn txn = store.begin();
        txn.put(bytes(key), ByteBuffer.wrap(bytes(value)), 0);
        txn.end();
        return commit(store).getFirst();
    }

    public static Change delete(MvccStore store, String key) {
        WriteTxn txn = store.begin();
        assertThat(txn.delete(bytes(key), ONE).count()).isEqualTo(1);
        txn.end();
        return commit(store).getFirst();
    }

    /** Puts the keys 000000, 000001, … in one transaction. */
    public static void putMany(MvccStore store, int count, String value) {
        WriteTxn txn = store.begin();
        for (int i = 0; i < count; i++) {
            txn.put(bytes("%06d".formatted(i)), ByteBuffer.wrap(bytes(value)), 0);
        }
        txn.end();
        commit(store);
    }

    /** Commits and publishes; the applied index counts batches. */
    public static List<Change> commit(MvccStore store) {
        List<Change> changes = store.commit(store.appliedIndex() + 1, 1);
        store.publish();
        return changes;
    }

    public static long compactAll(MvccStore store) {
        boolean more = true;
        while (more) {
            more = store.compaction().compactIndexStep(Long.MAX_VALUE);
        }
        return store.compaction().indexCompactedRevision();
    }

    public static void merge(MvccStore store) throws IOException {
        boolean more = true;
        while (more) {
            more = store.compaction().mergeStep(false);
        }
    }

    public static void writeSnapshot(MvccStore store) throws IOException {
        boolean more = true;
        while (more) {
            more = store.compaction().indexSnapshotStep();
        }
    }

    /** Runs a whole pass and returns the number of bytes verified. */
    public static long scrub(MvccStore store) throws IOException {
        long total = 0;
        for (int bytes = store.compaction().scrubStep();
                bytes > 0;
                bytes = store.compaction().scrubStep()) {
            total += bytes;
        }
        return total;
    }

    public static void compactAndMerge(MvccStore store) throws IOException {
        if (store.compactedRevision() < store.currentRevision()) {
            store.compact(store.currentRevision());
            commit(store);
        }
        compactAll(store);
        merge(store);
    }

    /** Returns a revision whose previous values a merge has moved. */
    public static long overwriteAndMovePrevious(MvccStore store, int keys) throws IOException {
        for (int i = 0; i < keys; i++) {
            put(store, "key" + i, "old");
            put(store, "garbage", "x".repeat(200));
        }
        WriteTxn txn = store.begin();
        for (int i = 0; i < keys; i++) {
            txn.put(bytes("key" + i), ByteBuffer.wrap(bytes("new")), 0);
        }
        txn.end();
        commit(store);
        long revision = store.publishedRevision();
        store.compact(revision - 1);
        commit(store);
        compactAll(store);
        merge(store);
        return revision;
    }

    /** Performs {@code count} puts, cycling through ten keys. */
    public static void overwrite(MvccStore store, int count) {
        for (int i = 0; i < count; i++) {
            put(store, "key" + i % 10, "a value of some length " + i);
        }
    }

    public static List<Change> scan(MvccStore store, long from) {
        List<Change> changes = new ArrayList<>();
        store.changes().scan(from, store.publishedRevision(), change -> {
            change.load();
            return changes.add(change);
        });
        return changes;
    }

    /** Returns the changes of a range, reading pages of the given size. */
    public static List<LogEntry> logOf(MvccStore store, KeyRange range, int pageSize) {
        List<LogEntry> entries = new ArrayList<>();
        LogRequest.Builder request = LogRequest.newBuilder().setLimit(pageSize);
        while (true) {
            LogResponse page = finish(new LogScan(store, range.key(), range.upperBound(), request.build(), true));
            entries.addAll(page.getEntriesList());
            if (!page.getMore()) {
                return entries;
            }
            request.setMaxRevision(entries.getLast().getRevision())
                    .setAfterKey(entries.getLast().getKey());
        }
    }

    public static List<LogEntry> logOf(MvccStore store) {
        return logOf(store, Objects.requireNonNull(KeyRange.of(ALL, ALL)), 0);
    }

    static LogResponse finish(LogScan scan) {
        boolean more = true;
        while (more) {
            more = scan.step();
        }
        return scan.finish();
    }

    public static KvView get(MvccStore store, String key) {
        return store.range(RangeQuery.of(bytes(key))).kvs().getFirst();
    }

    public static List<String> keys(MvccStore store, RangeQuery query) {
        return store.range(query).kvs().stream()
                .map(view -> new String(view.key(), UTF_8))
                .toList();
    }

    public static List<String> rows(MvccStore store, int type) {
        return store.rows(type).stream()
                .map(row -> new String(row.id(), UTF_8) + "=" + new String(row.body(), UTF_8))
                .toList();
    }

    public static List<String> range(MvccStore store, RangeQuery query) {
        return store.range(query).kvs().stream()
                .map(view -> new String(view.key(), UTF_8) + "=" + text(view.value()))
                .toList();
    }

    /** Returns the resident size of the mapped files in a directory. Linux only. */
    public static long residentBytes(Path directory) throws IOException {
        long kibibytes = 0;
        boolean inDirectory = false;
        for (String line : Files.readAllLines(Path.of("/proc/self/smaps"))) {
            if (line.matches("[0-9a-f]+-.*")) {
                inDirectory = line.contains(directory.toRealPath().toString());
            } else if (inDirectory && line.startsWith("Rss:")) {
                kibibytes += Long.parseLong(line.replaceAll("\\D", ""));
            }
        }
        return kibibytes << 10;
    }
}
