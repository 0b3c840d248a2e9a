/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import static dev.nightjar.mvcc.StoreTestUtil.bytes;
import static dev.nightjar.mvcc.StoreTestUtil.commit;
import static dev.nightjar.mvcc.StoreTestUtil.compactAll;
import static dev.nightjar.mvcc.StoreTestUtil.merge;
import static dev.nightjar.mvcc.StoreTestUtil.writeSnapshot;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.ForwardingFileSystem;
import dev.nightjar.fs.PageCache;
import dev.nightjar.fs.testing.FaultyFileSystem;
import dev.nightjar.mvcc.offline.StoreStats;
import dev.nightjar.mvcc.range.KeyRange;
import dev.nightjar.mvcc.rows.Row;
import dev.nightjar.mvcc.rows.RowTable;
import dev.nightjar.mvcc.storage.engine.SegmentLog;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.SequencedSet;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Counts the bytes that background jobs read from a store that is several times as large as the page cache. */
@Tag("full")
class ReadAmplificationTest {
    private static final int STORE_BYTES = 12 << 20;
    private static final int CACHE_BYTES = 3 << 20;
    private static final Path DIRECTORY = Path.of("/store");

    private final FaultyFileSystem files = new FaultyFileSystem();
    private final SmallCache cache = new SmallCache(files);

    @ParameterizedTest
    @CsvSource({"1, 2000", "2000, 2000", "20000, 200", "50, 50000"})
    void compaction_and_its_hash_share_one_pass_and_merges_take_another(int keys, int valueBytes) throws IOException {
        try (MvccStore store = open(cache)) {
            long size = fill(store, keys, valueBytes);
            compact(store, store.currentRevision());

            assertThat(cache.bytesReadBy(() -> compactAll(store))).isLessThan(size * 11 / 10);
            assertThat(store.compaction().hashes()).hasSize(1);
            assertThat(store.sizeInUseBytes()).isEqualTo(retainedBytes(store));
            assertThat(cache.bytesReadBy(() -> merge(store))).isLessThan(size);
        }
    }

    @Test
    void merge_does_not_read_segments_that_are_all_garbage() throws IOException {
        try (MvccStore store = open(cache)) {
            long size = fill(store, 10, 2000);
            compact(store, store.currentRevision());
            compactAll(store);

            assertThat(cache.bytesReadBy(() -> merge(store))).isLessThan(size / 10);
            assertThat(store.sizeBytes()).isLessThan(size / 10);
        }
    }

    @Test
    void small_compaction_without_a_hash_reads_only_what_it_drops() throws IOException {
        try (MvccStore store = open(cache)) {
            fill(store, Integer.MAX_VALUE, 2000);
            List<String> keys = StoreTestUtil.keys(store, StoreTestUtil.all()).subList(0, 20);
            keys.forEach(key -> StoreTestUtil.put(store, key, ""));
            compact(store, store.currentRevision());
            store.compaction().skipHashes();

            assertThat(cache.bytesReadBy(() -> compactAll(store))).isLessThan(keys.size() * 3L * PageCache.PAGE_BYTES);
        }
    }

    @Test
    void compaction_at_startup_and_offline_takes_one_pass() throws IOException {
        long size;
        try (MvccStore store = open(cache)) {
            size = fill(store, 2000, 2000);
            compact(store, store.currentRevision());
        }

        assertThat(cache.bytesReadBy(() -> StoreStats.read(cache, DIRECTORY))).isLessThan(size * 11 / 10);
        assertThat(cache.bytesReadBy(() -> open(cache).close())).isLessThan(size * 11 / 10);
    }

    @Test
    void leased_keys_and_log_pages_are_read_in_order() throws IOException {
        try (MvccStore store = open(cache)) {
            long size = fill(store, Integer.MAX_VALUE, 1000);
            KeyRange all = Objects.requireNonNull(KeyRange.of(StoreTestUtil.ALL, StoreTestUtil.ALL));

            assertThat(cache.bytesReadBy(() -> store.forEachLeasedKey((_, _) -> {})))
                    .isLessThan(size * 11 / 10);
            assertThat(cache.bytesReadBy(() -> StoreTestUtil.logOf(store, all, 500)))
                    .isLessThan(size * 3 / 2);
        }
    }

    @ParameterizedTest
    @CsvSource({"3, false", "3, true", "30, false", "30, true"})
    void usage_stays_exact_when_a_compaction_is_interrupted(int steps, boolean byMerge) throws IOException {
        try (MvccStore store = open(files)) {
            fill(store, 3000, 300);
            compact(store, store.currentRevision() / 2);
            compactAll(store);
            compact(store, store.currentRevision());
            for (int i = 0; i < steps; i++) {
                assertThat(store.compaction().compactIndexStep(1000)).isTrue();
            }
            if (byMerge) {
                merge(store);
            } else {
                writeSnapshot(store);
            }

            try (MvccStore restarted = open(files.crash(new Random(1)))) {
                compactAll(store);
                assertThat(store.sizeInUseBytes())
                        .isEqualTo(retainedBytes(store))
                        .isEqualTo(store.state().records.changeBytesInUse())
                        .isEqualTo(restarted.sizeInUseBytes());
            }
        }
    }

    @Test
    void index_snapshot_waits_for_one_compaction_but_not_for_two() throws IOException {
        try (MvccStore store = open(files)) {
            fill(store, 10, 2000);
            for (int round = 1; round <= 2; round++) {
                compact(store, store.currentRevision() * round / 2);
                assertThat(store.compaction().compactIndexStep(1)).isTrue();
                assertThat(store.compaction().isIndexSnapshotDue()).isEqualTo(round == 2);
                compactAll(store);
                assertThat(store.compaction().isIndexSnapshotDue()).isTrue();
            }
        }
    }

    @Test
    void queue_of_dropped_changes_is_limited() throws IOException {
        int limit = 10_000;
        try (MvccStore store = MvccStore.open(
                SegmentLog.open(new SegmentLog.Options(files, DIRECTORY, 512 << 10, 7, Runnable::run, limit)))) {
            fill(store, 2000, 500);
            compact(store, store.currentRevision());
            long peak = 0;
            while (store.compaction().compactIndexStep(1)) {
                peak = Math.max(peak, store.compaction().heapBytes());
            }

            assertThat(peak).isBetween((long) limit, 2L * limit);
            assertThat(store.compaction().heapBytes()).isZero();
            assertThat(store.sizeInUseBytes()).isEqualTo(retainedBytes(store));
        }
    }

    @Test
    void replay_without_a_snapshot_drops_garbage_before_it_ends() throws IOException {
        try (MvccStore store = open(files)) {
            for (int i = 0; i < 6000; i++) {
                String key = i % 4000 + "k".repeat(500);
                StoreTestUtil.put(store, key, "");
                if (i % 7 != 0) {
                    StoreTestUtil.delete(store, key);
                }
            }
            store.putRow(1, new byte[1], new byte[1]);
            compact(store, store.currentRevision() - 100);
            compactAll(store);

            SegmentLog log = StoreTestUtil.log(files.copy(), DIRECTORY.toString());
            List<Long> queuedAtLastRecord = new ArrayList<>();
            try (MvccStore restarted =
                    MvccStore.open(log, new RowListener(1, () -> queuedAtLastRecord.add(log.releaseQueueBytes())))) {
                assertThat(queuedAtLastRecord).singleElement().isNotEqualTo(0L);
                assertThat(retainedBytes(restarted))
                        .isEqualTo(retainedBytes(store))
                        .isEqualTo(log.changeBytesInUse());
                assertThat(restarted.hash(0, StoreTestUtil.NEVER)).isEqualTo(store.hash(0, StoreTestUtil.NEVER));
            }
        }
    }

    /** Runs an action when a row is replayed, and keeps nothing. */
    private record RowListener(int type, Runnable onPut) implements RowTable {
        @Override
        public byte @Nullable [] put(byte[] id, byte[] body) {
            onPut.run();
            return null;
        }

        @Override
        public byte @Nullable [] get(byte[] id) {
            return null;
        }

        @Override
        public byte @Nullable [] remove(byte[] id) {
            return null;
        }

        @Override
        public Iterator<Row> rows() {
            return Collections.emptyIterator();
        }
    }

    private static MvccStore open(FileSystem files) throws IOException {
        return MvccStore.open(SegmentLog.open(new SegmentLog.Options(files, DIRECTORY, 512 << 10, 7, Runnable::run)));
    }

    /** Puts leased keys in random order, and returns the size of the store. */
    private static long fill(MvccStore store, int keys, int meanValueBytes) {
        Random random = new Random(1);
        while (store.sizeBytes() < STORE_BYTES) {
            while (store.uncommittedBytes() < 10_000) {
                WriteTxn txn = store.begin();
                txn.put(
                        bytes("key" + random.nextInt(keys)),
                        ByteBuffer.allocate(random.nextInt(2 * meanValueBytes)),
                        1);
                txn.end();
            }
            commit(store);
        }
        return store.sizeBytes();
    }

    private static void compact(MvccStore store, long revision) {
        store.compact(revision);
        commit(store);
    }

    private static long retainedBytes(MvccStore store) {
        long[] bytes = {0};
        ChangeScan scan = new ChangeScan(store, StoreTestUtil.ALL, null);
        while (scan.step(
                0,
                Long.MAX_VALUE,
                (change, records) -> bytes[0] += change.read(records).totalBytes())) {}
        return bytes[0];
    }

    private interface Job {
        void run() throws IOException;
    }

    /** Gives all mappings one LRU page cache. */
    private static final class SmallCache extends ForwardingFileSystem {
        private record Page(Path file, long number) {}

        private final SequencedSet<Page> pages = new LinkedHashSet<>();
        private long readBytes;

        SmallCache(FileSystem files) {
            super(files);
        }

        long bytesReadBy(Job job) throws IOException {
            pages.clear();
            readBytes = 0;
            job.run();
            return readBytes;
        }

        @Override
        public FileHandle open(Path path, OpenMode mode) throws IOException {
            return new CachedFile(path, delegate.open(path, mode));
        }

        private final class CachedFile extends ForwardingFile implements PageCache {
            private final Path name;

            CachedFile(Path name, FileHandle file) {
                super(name, file);
                this.name = name;
            }

            @Override
            public PageCache pageCache() {
                return this;
            }

            @Override
            public int write(ByteBuffer source, long position) throws IOException {
                pagesOf(position, position + source.remaining()).forEach(this::touch);
                return super.write(source, position);
            }

            @Override
            public boolean contains(MemorySegment mapping, long from, long to) {
                return pagesOf(from, to).allMatch(page -> pages.remove(page) && pages.add(page));
            }

            @Override
            public void load(MemorySegment mapping, long from, long to) {
                pagesOf(from, to).forEach(page -> {
                    readBytes += pages.contains(page) ? 0 : PAGE_BYTES;
                    touch(page);
                });
            }

            private void touch(Page page) {
                pages.addLast(page);
                if (pages.size() > CACHE_BYTES / PAGE_BYTES) {
                    pages.removeFirst();
                }
            }

            private Stream<Page> pagesOf(long from, long to) {
                return LongStream.range(from / PAGE_BYTES, Math.ceilDiv(to, PAGE_BYTES))
                        .mapToObj(number -> new Page(name, number));
            }
        }
    }
}
