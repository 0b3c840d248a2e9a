/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import static dev.nightjar.mvcc.StoreTestUtil.all;
import static dev.nightjar.mvcc.StoreTestUtil.bytes;
import static dev.nightjar.mvcc.StoreTestUtil.commit;
import static dev.nightjar.mvcc.StoreTestUtil.compactAll;
import static dev.nightjar.mvcc.StoreTestUtil.compactAndMerge;
import static dev.nightjar.mvcc.StoreTestUtil.delete;
import static dev.nightjar.mvcc.StoreTestUtil.merge;
import static dev.nightjar.mvcc.StoreTestUtil.overwrite;
import static dev.nightjar.mvcc.StoreTestUtil.overwriteAndMovePrevious;
import static dev.nightjar.mvcc.StoreTestUtil.put;
import static dev.nightjar.mvcc.StoreTestUtil.putMany;
import static dev.nightjar.mvcc.StoreTestUtil.range;
import static dev.nightjar.mvcc.StoreTestUtil.scan;
import static dev.nightjar.mvcc.StoreTestUtil.text;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.fs.testing.AlsoWithWindowsRules;
import dev.nightjar.fs.testing.FaultyFileSystem;
import dev.nightjar.fs.testing.TestFileSystems;
import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.mvcc.changes.ChangeHistory;
import dev.nightjar.mvcc.changes.RevisionChanges;
import dev.nightjar.mvcc.compaction.Compaction;
import dev.nightjar.mvcc.index.IndexCompaction;
import dev.nightjar.mvcc.index.IndexScan;
import dev.nightjar.mvcc.read.FutureRevisionException;
import dev.nightjar.mvcc.read.RangeCursor;
import dev.nightjar.mvcc.read.RangeReader;
import dev.nightjar.mvcc.read.RangeResult;
import dev.nightjar.mvcc.read.RevisionCompactedException;
import dev.nightjar.mvcc.storage.MemoryRecordStore;
import dev.nightjar.mvcc.storage.RecordStore;
import dev.nightjar.mvcc.storage.engine.SegmentLog;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@AlsoWithWindowsRules
class CompactionTest {

    private final MemoryRecordStore records = new MemoryRecordStore();

    @Test
    void compaction_takes_effect_on_publish_and_keeps_visible_values() throws IOException {
        try (MvccStore store = MvccStore.open(records)) {
            put(store, "a", "1");
            put(store, "a", "2");
            delete(store, "a");
            put(store, "b", "1");
            store.compact(3);
            assertThat(store.compactedRevision()).isEqualTo(-1);
            assertThat(range(store, all().atRevision(2))).containsExactly("a=1");
            commit(store);
            assertThat(store.compactedRevision()).isEqualTo(3);
            assertThatThrownBy(() -> store.range(all().atRevision(2)))
                    .isInstanceOfSatisfying(
                            RevisionCompactedException.class,
                            e -> assertThat(e.compactedRevision()).isEqualTo(3));
            long inUse = store.sizeInUseBytes();
            compactAll(store);
            assertThat(store.compaction().indexCompactedRevision()).isEqualTo(3);
            assertThat(store.sizeInUseBytes()).isLessThan(inUse);
            assertThat(range(store, all().atRevision(3))).containsExactly("a=2");
            assertThatThrownBy(() -> store.compact(3)).isInstanceOf(RevisionCompactedException.class);
            assertThatThrownBy(() -> store.compact(6)).isInstanceOf(FutureRevisionException.class);
            assertThat(store.changes().scan(2, 5, _ -> true)).isEqualTo(-1);
            assertThat(store.changes().scan(3, 5, _ -> true)).isEqualTo(6);
        }
    }

    @Test
    void retained_history_survives_later_compactions() throws IOException {
        FaultyFileSystem files = new FaultyFileSystem();
        try (MvccStore store = MvccStore.open(StoreTestUtil.log(files, "/store"))) {
            put(store, "a", "1");
            store.compact(2);
            commit(store);
            put(store, "a", "2");
            put(store, "b", "1");
            ChangeHistory kept = store.changes().retainHistory();
            delete(store, "b");
            overwrite(store, 1000);
            store.compact(store.publishedRevision());
            commit(store);
            compactAndMerge(store);
            assertThat(store.changes().scan(3, 4, _ -> true)).isEqualTo(-1);
            assertThat(kept.publishedRevision()).isEqualTo(4);
            assertThat(kept.compactedRevision()).isEqualTo(2);
            List<Change> changes = new ArrayList<>();
            assertThat(kept.scan(3, 4, changes::add)).isEqualTo(5);
            assertThat(changes)
                    .extracting(change -> text(ByteBuffer.wrap(change.key())))
                    .containsExactly("a", "b");
            assertThat(Objects.requireNonNull(kept.revisions(4, 4)).next()).isNotNull();
            assertThat(kept.scan(1, 4, _ -> true)).isEqualTo(-1);
            assertThat(kept.revisions(1, 1)).isNull();
        }
    }

    @Test
    void iterator_finds_moved_previous_values_again_after_their_compaction() throws IOException {
        int keys = 1500;
        try (MvccStore store = MvccStore.open(StoreTestUtil.log(new FaultyFileSystem(), "/store"))) {
            long revision = overwriteAndMovePrevious(store, keys);
            try (RevisionChanges changes =
                    Objects.requireNonNull(store.changes().revisions(revision, revision))) {
                List<byte[]> before = previousValues(changes);
                compactAndMerge(store);

                assertThat(previousValues(changes)).hasSize(keys).containsExactlyElementsOf(before);
                assertThat(changes.addressBytes()).isBetween(8L * keys, 16L * keys);
                changes.dropAddresses();
                assertThat(changes.addressBytes()).isZero();
                assertThat(previousValues(changes))
                        .as("the index has lost them")
                        .hasSizeLessThan(keys);
            }
        }
    }

    private static List<byte[]> previousValues(RevisionChanges changes) {
        List<byte[]> values = new ArrayList<>();
        changes.restart();
        for (Change change = changes.next(); change != null; change = changes.next()) {
            byte[] previous = changes.previous(change);
            if (previous != null) {
                values.add(previous);
            }
        }
        return values;
    }

    @Test
    void retained_history_includes_the_batch_that_compacts() throws IOException {
        try (MvccStore store = MvccStore.open(records)) {
            WriteTxn txn = store.begin();
            txn.put(bytes("a"), ByteBuffer.wrap(bytes("1")), 0);
            txn.end();
            store.compact(2);
            store.commit(1, 1);
            ChangeHistory kept = store.changes().retainHistory();
            store.publish();
            assertThat(store.compactedRevision()).isEqualTo(2);
            assertThat(kept.compactedRevision()).isEqualTo(-1);
            assertThat(kept.publishedRevision()).isEqualTo(2);
            List<Change> changes = new ArrayList<>();
            assertThat(kept.scan(1, 2, changes::add)).isEqualTo(3);
            assertThat(changes).hasSize(1);
        }
    }

    @Test
    @Tag("full")
    void merge_syncs_a_large_segment_incrementally() throws IOException {
        FaultyFileSystem files = new FaultyFileSystem();
        SegmentLog.Options options =
                new SegmentLog.Options(TestFileSystems.of(files), Path.of("/store"), 32 << 20, 7, Runnable::run);
        try (MvccStore store = MvccStore.open(SegmentLog.open(options))) {
            String value = "v".repeat(4096);
            for (int i = 0; i < 10_000; i++) {
                put(store, "key" + i % 6_000, value);
            }
            store.compact(store.publishedRevision());
            commit(store);
            compactAll(store);
            long before = files.syncs();
            merge(store);
            // About 8 MiB survive the merge, with an fsync after every 256 KiB.
            assertThat(files.syncs() - before).isBetween(20L, 60L);
            assertThat(range(store, all())).hasSize(6_000);
        }
    }

    @Test
    void long_history_is_compacted_in_steps_that_a_snapshot_waits_for() throws IOException {
        FaultyFileSystem files = new FaultyFileSystem();
        SegmentLog.Options options =
                new SegmentLog.Options(TestFileSystems.of(files), Path.of("/store"), 32 << 20, 7, Runnable::run);
        int changes = 20 * IndexCompaction.MAX_DROPPED_PER_STEP;
        try (MvccStore store = MvccStore.open(SegmentLog.open(options))) {
            for (int i = 0; i < changes; i++) {
                put(store, "busy", "v" + i);
                put(store, "gone", "v" + i);
            }
            delete(store, "gone");
            put(store, "busy", "last");
            long before = store.sizeInUseBytes();
            store.compact(store.publishedRevision() - 2);
            commit(store);
            while (store.sizeInUseBytes() == before) {
                assertThat(store.compaction().compactIndexStep(1000)).isTrue();
            }
            assertThat(before - store.sizeInUseBytes()).isLessThan(before / 10);

            long beforeSnapshot = store.sizeInUseBytes();
            assertThat(store.compaction().indexSnapshotStep()).isTrue();
            assertThat(store.compaction().compactIndexStep(1000))
                    .as("paused for the snapshot")
                    .isTrue();
            assertThat(store.compaction().mergeStep(false))
                    .as("paused for the snapshot")
                    .isTrue();
            assertThat(beforeSnapshot - store.sizeInUseBytes()).isLessThan(before / 10);
            boolean more = true;
            while (more) {
                more = store.compaction().indexSnapshotStep();
            }
            assertThat(store.sizeInUseBytes())
                    .as("all dropped changes are released")
                    .isLessThan(400);
        }
        try (MvccStore store = MvccStore.open(SegmentLog.open(options))) {
            compactAll(store);
            long record = store.sizeInUseBytes() / 4;
            assertThat(record).as("three puts and a tombstone remain").isLessThan(100);
            assertThat(range(store, all())).containsExactly("busy=last");
            assertThat(range(store, all().atRevision(store.compactedRevision())))
                    .containsExactly("busy=v" + (changes - 1), "gone=v" + (changes - 1));
        }
    }

    @Test
    void first_compaction_to_revision_zero_succeeds_once() throws IOException {
        try (MvccStore store = MvccStore.open(records)) {
            store.compact(0);
            commit(store);
            assertThatThrownBy(() -> store.compact(0)).isInstanceOf(RevisionCompactedException.class);
        }
        try (MvccStore store = MvccStore.open(records)) {
            assertThat(store.compactedRevision()).isZero();
        }
    }

    @Test
    void pinned_revision_is_not_physically_compacted() throws IOException {
        try (MvccStore store = MvccStore.open(records)) {
            put(store, "a", "1");
            put(store, "a", "2");
            put(store, "a", "3");
            store.state().published.pin(2);
            store.compact(4);
            commit(store);
            assertThat(compactAll(store)).isEqualTo(2);
            assertThat(store.state().index.find(bytes("a"), 2)).isNotZero();
            store.state().published.unpin(2);
            assertThat(compactAll(store)).isEqualTo(4);
            assertThat(store.state().index.find(bytes("a"), 2)).isZero();
        }
    }

    @Test
    void read_keeps_its_revision_when_compacted_between_chunks() throws IOException {
        try (MvccStore store = MvccStore.open(records)) {
            int count = 2 * IndexScan.CHUNK_ENTRIES;
            putMany(store, count, "old");
            RangeReader.Source intercepted = interceptFirstRead(store.openScope(), () -> {
                putMany(store, count, "new");
                store.compact(store.currentRevision());
                commit(store);
                compactAll(store);
            });
            RangeResult result = RangeCursor.readAll(
                    new RangeReader(store.state().index, store.state().published, intercepted, all()));
            assertThat(result.count()).isEqualTo(count);
            assertThat(result.kvs())
                    .hasSize(count)
                    .allMatch(view -> text(view.value()).equals("old"));
            assertThat(compactAll(store)).isEqualTo(store.compactedRevision());
        }
    }

    /** Runs an action at the first record read, which happens between chunks and outside the index's lock. */
    private static RangeReader.Source interceptFirstRead(RangeReader.Source source, Runnable action) {
        return new RangeReader.Source() {
            private boolean intercepted;

            @Override
            public RecordStore.RecordReader records() {
                RecordStore.RecordReader records = source.records();
                return address -> {
                    if (!intercepted) {
                        intercepted = true;
                        action.run();
                    }
                    return records.read(address);
                };
            }

            @Override
            public long newestRevision() {
                return source.newestRevision();
            }

            @Override
            public int countNewest(byte[] from, byte @Nullable [] end) {
                return source.countNewest(from, end);
            }

            @Override
            public RecordStore.@Nullable Snapshot log() {
                return source.log();
            }
        };
    }

    @Test
    void compact_step_is_bounded() throws IOException {
        try (MvccStore store = MvccStore.open(records)) {
            int pages = 3 * Compaction.PAGES_PER_STEP;
            WriteTxn txn = store.begin();
            for (int i = 0; i < pages * 110; i++) {
                txn.put(bytes("%08d".formatted(i)), ByteBuffer.allocate(0), 0);
            }
            txn.end();
            commit(store);
            store.compact(store.currentRevision());
            commit(store);
            int steps = 1;
            while (store.compaction().compactIndexStep(Long.MAX_VALUE)) {
                steps++;
            }
            assertThat(steps).isGreaterThanOrEqualTo(3);
        }
    }

    @Test
    void previous_value_is_available_at_the_compacted_revision() throws IOException {
        try (MvccStore store = MvccStore.open(records)) {
            put(store, "a", "1");
            Change second = put(store, "a", "2");
            Change third = put(store, "a", "3");
            Change deleted = delete(store, "a");
            Change recreated = put(store, "a", "4");
            assertThat(store.changes().previous(second)).isNotNull();
            assertThat(second.cachedPrevious())
                    .as("cached only by a caller that charges for it")
                    .isNull();
            assertThat(store.changes().previousLength(deleted)).isEqualTo(third.keyValue().length);
            assertThat(store.changes().previousLength(recreated)).isEqualTo(-1);
            assertThat(store.changes().previous(deleted)).isEqualTo(third.keyValue());
            assertThat(recreated.previousAddress()).isZero();
            assertThat(store.changes().previous(recreated)).isNull();
            store.compact(4);
            commit(store);
            while (store.compaction().compactIndexStep(Long.MAX_VALUE)) {
                assertThat(store.compactedRevision()).isEqualTo(4);
            }
            Change scanned = scan(store, 4).getFirst();
            assertThat(scanned.revision()).isEqualTo(4);
            assertThat(store.changes().previous(scanned))
                    .as("of a change at the compacted revision")
                    .isEqualTo(second.keyValue());
            assertThat(store.changes().previous(deleted)).isEqualTo(third.keyValue());
        }
    }
}
