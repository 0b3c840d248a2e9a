/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import static dev.nightjar.mvcc.StoreTestUtil.ALL;
import static dev.nightjar.mvcc.StoreTestUtil.all;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.mvcc.index.KeyIndex;
import dev.nightjar.mvcc.read.RangeResult;
import dev.nightjar.mvcc.rows.Row;
import dev.nightjar.mvcc.storage.MemoryRecordStore;
import dev.nightjar.mvcc.storage.RecordType;
import dev.nightjar.mvcc.storage.segment.Segment;
import dev.nightjar.mvcc.storage.segment.SegmentHeader;
import dev.nightjar.mvcc.storage.segment.SegmentTable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;

/** Asserts that a store has the expected content after a number of batches. */
final class ExpectedStore {
    private final Batches batches;
    private final int size;
    private final Random random;
    private final Batches.State state;

    /** Creates the expectation for the first {@code size} batches. */
    ExpectedStore(Batches batches, int size, Random random) {
        this.batches = batches;
        this.size = size;
        this.random = random;
        this.state = batches.state(size);
    }

    Model model() {
        return state.model;
    }

    void check(MvccStore store) throws IOException {
        Model model = state.model;
        assertThat(store.publishedRevision()).isEqualTo(model.revision);
        assertThat(store.compactedRevision()).isEqualTo(model.compacted);
        assertThat(rows(store)).isEqualTo(state.rows);
        for (long at = Math.max(model.compacted, 1); at <= model.revision; at++) {
            if (at == model.revision || random.nextInt(8) == 0) {
                checkResult(store.range(all().atRevision(at)), at);
            }
        }
        assertThat(store.keyCount())
                .isEqualTo(model.range(ALL, ALL, model.revision).size());
        assertThat(events(store)).isEqualTo(expectedEvents(model));
        assertSameAsReplay(store, model);
        checkUsage(store);
    }

    /** A merge deletes a segment unread if its counters say so, so they must never understate what it has to keep. */
    static void checkUsage(MvccStore store) {
        try (SegmentTable table = (SegmentTable) store.state().records.snapshot()) {
            table.segments().forEach(segment -> checkUsage(segment, store.state().index));
        }
    }

    /** Of a key's changes in one revision only the last is indexed and has to count. It keeps the others' segment. */
    private static void checkUsage(Segment segment, KeyIndex index) {
        AtomicLong rows = new AtomicLong();
        AtomicLong reachable = new AtomicLong();
        AtomicLong tombstones = new AtomicLong();
        segment.replay(SegmentHeader.BYTES, (address, record) -> {
            if (!record.type().isChange()) {
                rows.addAndGet(record.totalBytes());
            } else if (index.contains(record.key(), record.revision(), address)) {
                reachable.addAndGet(record.totalBytes());
            } else if (record.type() == RecordType.TOMBSTONE) {
                tombstones.addAndGet(record.totalBytes());
            }
        });
        assertThat(segment.liveBytes(true, Long.MAX_VALUE))
                .as("reachable changes of %s", segment.path())
                .isGreaterThanOrEqualTo(reachable.get());
        assertThat(segment.liveBytes(false, Long.MAX_VALUE))
                .as("reachable changes and rows of %s", segment.path())
                .isGreaterThanOrEqualTo(reachable.get() + rows.get());
        assertThat(segment.liveBytes(true, -1))
                .as("reachable changes and tombstones of %s", segment.path())
                .isGreaterThanOrEqualTo(reachable.get() + tombstones.get());
    }

    private void assertSameAsReplay(MvccStore store, Model model) throws IOException {
        try (MvccStore fresh = MvccStore.open(new MemoryRecordStore())) {
            for (int i = 1; i <= size; i++) {
                batches.apply(fresh, i);
            }
            long lowest = Math.max(model.compacted, 1);
            long at = lowest + random.nextInt((int) (model.revision - lowest) + 1);
            if (store.compaction().hash(at) == null) {
                assertThat(store.hash(at, () -> false)).isEqualTo(fresh.hash(at, () -> false));
            }
            assertThat(store.hash(0, () -> false)).isEqualTo(fresh.hash(0, () -> false));
            assertThat(StoreTestUtil.logOf(store)).as("times and authors").isEqualTo(StoreTestUtil.logOf(fresh));
            assertThat(store.findRevision(size / 2)).isEqualTo(fresh.findRevision(size / 2));
        }
    }

    private static Map<String, String> rows(MvccStore store) {
        Map<String, String> rows = new HashMap<>();
        for (int type = 0; type < 3; type++) {
            for (Row row : store.rows(type)) {
                rows.put(type + "/" + new String(row.id(), UTF_8), "" + row.body().length);
            }
        }
        return rows;
    }

    /** Checks the result of reading all keys at a revision. */
    void checkResult(RangeResult result, long at) {
        assertThat(actual(result)).isEqualTo(expected(state.model, at));
    }

    private static List<String> actual(RangeResult result) {
        return result.kvs().stream()
                .map(kv -> HexFormat.of().formatHex(kv.toByteArray(false)))
                .toList();
    }

    private static List<String> expected(Model model, long at) {
        return model.range(ALL, ALL, at).stream()
                .map(entry -> HexFormat.of().formatHex(KeyValues.encode(entry)))
                .toList();
    }

    private List<String> events(MvccStore store) {
        List<String> events = new ArrayList<>();
        store.changes().scan(Math.max(state.model.compacted + 1, 0), state.model.revision, change -> {
            events.add(HexFormat.of().formatHex(change.keyValue()));
            return true;
        });
        return events;
    }

    private static List<String> expectedEvents(Model model) {
        return model.events.stream()
                .filter(event -> event.now().mod() > model.compacted)
                .map(event -> HexFormat.of().formatHex(KeyValues.encode(event.now())))
                .toList();
    }
}
