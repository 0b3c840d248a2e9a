/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import static dev.nightjar.mvcc.StoreTestUtil.NEVER;
import static dev.nightjar.mvcc.StoreTestUtil.all;
import static dev.nightjar.mvcc.StoreTestUtil.bytes;
import static dev.nightjar.mvcc.StoreTestUtil.commit;
import static dev.nightjar.mvcc.StoreTestUtil.compactAll;
import static dev.nightjar.mvcc.StoreTestUtil.compactAndMerge;
import static dev.nightjar.mvcc.StoreTestUtil.delete;
import static dev.nightjar.mvcc.StoreTestUtil.get;
import static dev.nightjar.mvcc.StoreTestUtil.log;
import static dev.nightjar.mvcc.StoreTestUtil.merge;
import static dev.nightjar.mvcc.StoreTestUtil.overwrite;
import static dev.nightjar.mvcc.StoreTestUtil.put;
import static dev.nightjar.mvcc.StoreTestUtil.range;
import static dev.nightjar.mvcc.StoreTestUtil.scan;
import static dev.nightjar.mvcc.StoreTestUtil.text;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.fs.testing.AlsoWithWindowsRules;
import dev.nightjar.fs.testing.FaultyFileSystem;
import dev.nightjar.mvcc.WriteTxn.DeleteResult;
import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.mvcc.hash.KvHash;
import dev.nightjar.mvcc.read.FutureRevisionException;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.mvcc.read.RevisionCompactedException;
import dev.nightjar.mvcc.rows.Rows;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Segment merges reclaim disk space. Segments are 4096 bytes in these tests. */
@AlsoWithWindowsRules
class SegmentMergeTest {

    private static final Path DATA = Path.of("/store/data-00000001");

    private final FaultyFileSystem files = new FaultyFileSystem();

    @Test
    void space_of_superseded_values_is_reclaimed() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            overwrite(store, 2000);
            long before = store.sizeBytes();
            int filesBefore = files.list(DATA).size();
            List<String> state = range(store, all());
            compactAndMerge(store);
            assertThat(store.sizeBytes()).isLessThan(before / 10);
            assertThat(files.list(DATA).size()).isLessThan(filesBefore / 10);
            assertThat(range(store, all())).isEqualTo(state);
            assertThat(store.compaction().mergeStep(false)).isFalse();
            put(store, "key1", "after");
            assertThat(text(get(store, "key1").value())).isEqualTo("after");
            assertThat(get(store, "key1").version()).isEqualTo(201);
        }
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            assertThat(text(get(store, "key1").value())).isEqualTo("after");
            assertThat(get(store, "key1").version()).isEqualTo(201);
            assertThat(get(store, "key1").createRevision()).isEqualTo(3);
            assertThat(store.publishedRevision()).isEqualTo(2002);
        }
    }

    @Test
    void history_above_the_compacted_revision_is_preserved() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            overwrite(store, 1000);
            delete(store, "key3");
            List<Change> history = scan(store, 900);
            List<String> old = range(store, all().atRevision(901));
            store.compact(900);
            commit(store);
            compactAll(store);
            merge(store);
            assertThat(files.list(DATA)).anyMatch(name -> name.endsWith(".pack"));
            assertThat(range(store, all().atRevision(901))).isEqualTo(old);
            List<Change> after = scan(store, 900);
            assertThat(after).hasSameSizeAs(history);
            for (int i = 0; i < after.size(); i++) {
                assertThat(after.get(i).keyValue()).isEqualTo(history.get(i).keyValue());
            }
        }
    }

    @Test
    void previous_value_is_found_after_its_record_has_moved() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            put(store, "moved", "first");
            put(store, "gone", "lease");
            overwrite(store, 500);
            Change before = put(store, "moved", "second");
            store.compact(store.currentRevision() - 1);
            commit(store);
            compactAll(store);
            WriteTxn txn = store.begin();
            txn.put(bytes("moved"), ByteBuffer.wrap(bytes("third")), 0);
            DeleteResult deleted = txn.delete(bytes("gone"), StoreTestUtil.ONE);
            merge(store);
            // The addresses recorded for the previous values now point into deleted segments.
            assertThat(text(deleted.iterator().next().previous().value())).isEqualTo("lease");
            assertThat(new String(previous(store, before), UTF_8)).endsWith("first");
            txn.end();
            commit(store);
        }
    }

    private static byte[] previous(MvccStore store, Change change) {
        byte[] previous = store.changes().previous(change);
        assertThat(previous).isNotNull();
        return previous == null ? new byte[0] : previous;
    }

    @Test
    void small_segments_are_merged() throws IOException {
        for (int i = 0; i < 20; i++) {
            Path copy = Path.of("/copy" + i);
            files.createDirectories(copy);
            try (MvccStore store = MvccStore.open(log(files, "/store"))) {
                put(store, "key" + i, "v");
                store.rollSegment();
                store.checkpoint(copy);
            }
        }
        assertThat(files.list(DATA)).hasSizeGreaterThan(20);
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            merge(store);
            assertThat(files.list(DATA)).hasSizeLessThan(10);
            assertThat(range(store, all())).hasSize(20);
        }
    }

    @Test
    void obsolete_rows_are_reclaimed_and_live_rows_preserved() throws IOException {
        byte[] body = new byte[20_000];
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            store.putRow(1, bytes("kept"), bytes("row"));
            for (int i = 0; i < 100; i++) {
                store.putRow(2, bytes("row" + i % 3), body);
                put(store, "key", "v" + i);
            }
            store.removeRow(2, bytes("row0"));
            commit(store);
            long before = store.sizeBytes();
            compactAndMerge(store);
            assertThat(store.sizeBytes()).isBetween((long) body.length, before - Rows.MIN_OBSOLETE_BYTES);
        }
        for (int i = 0; i < 2; i++) {
            try (MvccStore store = MvccStore.open(log(files, "/store"))) {
                assertThat(StoreTestUtil.rows(store, 1)).containsExactly("kept=row");
                assertThat(store.rows(2))
                        .extracting(row -> new String(row.id(), UTF_8))
                        .containsExactly("row1", "row2");
                compactAndMerge(store);
            }
        }
    }

    @Test
    void rows_of_a_rewrite_survive_the_merge_of_its_first_segment() throws IOException {
        byte[] body = new byte[(int) Rows.MIN_OBSOLETE_BYTES / 50];
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            store.putRow(1, bytes("kept"), bytes("row"));
            for (int i = 0; i < 50; i++) {
                store.putRow(2, bytes("big"), body);
            }
            commit(store);
            // This triggers the row rewrite, which is small and goes to a small segment.
            store.removeRow(2, bytes("big"));
            commit(store);
            put(store, "key0", "v");
            store.putRow(1, bytes("later"), bytes("row"));
            overwrite(store, 200);
            compactAndMerge(store);
            assertThat(store.sizeBytes()).isLessThan(10_000);
        }
        for (int i = 0; i < 2; i++) {
            try (MvccStore store = MvccStore.open(log(files, "/store"))) {
                assertThat(store.rows(1))
                        .extracting(row -> new String(row.id(), UTF_8))
                        .containsExactly("kept", "later");
                assertThat(store.rows(2)).isEmpty();
                compactAndMerge(store);
            }
        }
    }

    @Test
    void merge_step_is_bounded() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            StoreTestUtil.putMany(store, 3000, "v");
            StoreTestUtil.putMany(store, 1600, "w");
            store.compact(store.currentRevision());
            commit(store);
            compactAll(store);
            int steps = 0;
            while (store.compaction().mergeStep(false)) {
                steps++;
            }
            // One step to start, one to copy, and six to relocate 1400 addresses, 256 per step.
            assertThat(steps).isEqualTo(8);
        }
    }

    @Test
    void deleted_key_is_not_resurrected_by_an_old_value_on_disk() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            // The first segment is mostly live and is not merged.
            putLong(store, "dead");
            putLong(store, "live1");
            putLong(store, "live2");
            putLong(store, "live3");
            // The second segment is merged, and only the tombstone survives.
            delete(store, "dead");
            overwrite(store, 200);
            compactAndMerge(store);
            assertThat(files.list(DATA).getFirst()).endsWith(".seg");
            assertThat(files.list(DATA)).anyMatch(name -> name.endsWith(".pack"));
        }
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            assertThat(store.range(RangeQuery.of(bytes("dead"))).count()).isZero();
            assertThat(store.range(RangeQuery.of(bytes("live1"))).count()).isEqualTo(1);
            compactAndMerge(store);
        }
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            assertThat(store.range(RangeQuery.of(bytes("dead"))).count()).isZero();
        }
    }

    @Test
    void accumulated_tombstones_trigger_a_merge_of_older_segments() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            putLong(store, "dead");
            putLong(store, "live1");
            putLong(store, "live2");
            putLong(store, "live3");
            delete(store, "dead");
            for (int i = 0; i < 400; i++) {
                put(store, "short" + i, "v");
                delete(store, "short" + i);
            }
            compactAndMerge(store);
            assertThat(store.sizeBytes() - store.sizeInUseBytes()).isLessThan(4096);
            assertThat(files.list(DATA).getFirst()).endsWith(".pack");
        }
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            assertThat(range(store, all())).hasSize(3);
        }
    }

    private static void putLong(MvccStore store, String key) {
        put(store, key, "x".repeat(1000));
    }

    @Test
    void hash_depends_on_content_but_not_on_compaction_progress() throws IOException {
        KvHash lazy;
        try (MvccStore store = MvccStore.open(log(files, "/lazy"))) {
            history(store, "v");
            lazy = store.hash(0, NEVER);
            assertThat(store.hash(250, NEVER)).isEqualTo(store.hash(250, NEVER)).isNotEqualTo(lazy);
            assertThatThrownBy(() -> store.hash(99, NEVER)).isInstanceOf(RevisionCompactedException.class);
            assertThatThrownBy(() -> store.hash(9999, NEVER)).isInstanceOf(FutureRevisionException.class);
            assertThat(lazy.compactedRevision()).isEqualTo(100);
            assertThat(lazy.revision()).isEqualTo(store.publishedRevision());
        }
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            history(store, "v");
            assertThat(store.hash(0, NEVER)).isEqualTo(lazy);
            while (store.compaction().compactIndexStep(Long.MAX_VALUE)) {
                assertThat(store.hash(0, NEVER)).isEqualTo(lazy);
            }
            while (store.compaction().mergeStep(false)) {
                assertThat(store.hash(0, NEVER)).isEqualTo(lazy);
            }
            assertThat(files.list(DATA)).anyMatch(name -> name.endsWith(".pack"));
        }
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            assertThat(store.hash(0, NEVER)).isEqualTo(lazy);
        }
        try (MvccStore store = MvccStore.open(log(files, "/other"))) {
            history(store, "w");
            assertThat(store.hash(0, NEVER).hash()).isNotEqualTo(lazy.hash());
        }
    }

    private static void history(MvccStore store, String value) {
        put(store, "quiet", value);
        put(store, "gone", "v");
        delete(store, "gone");
        overwrite(store, 300);
        delete(store, "key1");
        store.compact(100);
        commit(store);
    }
}
