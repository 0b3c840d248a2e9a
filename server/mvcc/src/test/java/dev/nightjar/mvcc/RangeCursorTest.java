/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import static dev.nightjar.mvcc.StoreTestUtil.all;
import static dev.nightjar.mvcc.StoreTestUtil.bytes;
import static dev.nightjar.mvcc.StoreTestUtil.commit;
import static dev.nightjar.mvcc.StoreTestUtil.compactAll;
import static dev.nightjar.mvcc.StoreTestUtil.log;
import static dev.nightjar.mvcc.StoreTestUtil.put;
import static dev.nightjar.mvcc.StoreTestUtil.putMany;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.fs.testing.FaultyFileSystem;
import dev.nightjar.mvcc.read.KvView;
import dev.nightjar.mvcc.read.PublishedState;
import dev.nightjar.mvcc.read.RangeCursor;
import dev.nightjar.mvcc.read.RangeCursor.ReadTooLargeException;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.mvcc.read.RangeQuery.RevisionFilter;
import dev.nightjar.mvcc.read.RangeQuery.SortOrder;
import dev.nightjar.mvcc.read.RangeQuery.SortTarget;
import dev.nightjar.mvcc.read.RangeResult;
import dev.nightjar.mvcc.read.ResponseBudget;
import dev.nightjar.mvcc.read.Retention;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Chunked reads. Segments are 4096 bytes in these tests, so large ranges span many files. */
class RangeCursorTest {

    /** More keys than a cursor buffers. */
    private static final int KEYS = RangeCursor.MAX_BUFFERED_KEYS + 900;

    private final long seed = Long.getLong("nightjar.seed", 1);
    private final Random random = new Random(seed);
    private final FaultyFileSystem files = new FaultyFileSystem();
    private final ResponseBudget budget = new ResponseBudget(Long.MAX_VALUE);

    @Test
    @Tag("full")
    void cursor_applies_filter_sort_and_limit() throws IOException {
        checkRandomQueries(60);
    }

    @Test
    @Tag("fuzz")
    void cursor_applies_filter_sort_and_limit_to_many_queries() throws IOException {
        checkRandomQueries(300);
    }

    private void checkRandomQueries(int queries) throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            fill(store);
            for (int i = 0; i < queries; i++) {
                RangeQuery query = randomQuery(store);
                try {
                    assertSame(store, query);
                } catch (AssertionError | RuntimeException e) {
                    throw new AssertionError(query + ": replay with -Dnightjar.seed=" + seed, e);
                }
            }
        }
        assertThat(budget.usedBytes()).isZero();
    }

    private void assertSame(MvccStore store, RangeQuery query) throws IOException {
        RangeResult found =
                store.range(RangeQuery.range(query.key(), query.end()).atRevision(query.revision()));
        List<KvView> filterAndSort = filterAndSort(query, found.kvs());
        boolean more = query.limit() > 0 && filterAndSort.size() > query.limit();
        List<KvView> expected = more ? filterAndSort.subList(0, (int) query.limit()) : filterAndSort;
        try (RangeCursor cursor = store.cursor(query, budget)) {
            assertThat(cursor.revision()).isEqualTo(found.revision());
            assertThat(cursor.count()).isEqualTo(found.kvs().size());
            assertThat(cursor.more()).isEqualTo(more);
            assertThat(cursor.keys()).isEqualTo(expected.size());
            assertThat(drain(cursor, () -> {})).isEqualTo(keyValues(expected, query.keysOnly()));
        }
    }

    /** Filters and sorts key-values as the query specifies. */
    private static List<KvView> filterAndSort(RangeQuery query, List<KvView> found) {
        if (query.countOnly()) {
            return List.of();
        }
        Comparator<KvView> order = switch (query.sort().target()) {
            case KEY -> (one, other) -> Arrays.compareUnsigned(one.key(), other.key());
            case VERSION -> Comparator.comparingLong(KvView::version);
            case CREATE -> Comparator.comparingLong(KvView::createRevision);
            case MOD -> Comparator.comparingLong(KvView::modRevision);
            case VALUE -> KvView::compareValue;
        };
        return found.stream()
                .filter(query.filter()::accepts)
                .sorted(query.sort().order() == SortOrder.DESCEND ? order.reversed() : order)
                .toList();
    }

    private void fill(MvccStore store) {
        putMany(store, KEYS, "first");
        for (int i = 0; i < 40; i++) {
            WriteTxn txn = store.begin();
            for (int j = 0; j < 100; j++) {
                byte[] key = bytes("%06d".formatted(random.nextInt(KEYS)));
                if (random.nextInt(5) == 0) {
                    txn.delete(key, StoreTestUtil.ONE);
                } else {
                    byte[] value = new byte[random.nextInt(30)];
                    random.nextBytes(value);
                    txn.put(key, ByteBuffer.wrap(value), random.nextInt(3));
                }
            }
            txn.end();
            commit(store);
        }
    }

    private RangeQuery randomQuery(MvccStore store) {
        RangeQuery range = random.nextInt(3) == 0 ? all() : RangeQuery.range(randomKey(), randomKey());
        RangeQuery query = random.nextInt(10) == 0 ? RangeQuery.of(randomKey()) : range;
        if (random.nextBoolean()) {
            query = query.atRevision(2 + random.nextLong(store.publishedRevision() - 1));
        }
        if (random.nextBoolean()) {
            query = query.withLimit(random.nextBoolean() ? random.nextInt(20) : random.nextInt(2 * KEYS));
        }
        if (random.nextInt(3) == 0) {
            query = query.withFilter(
                    new RevisionFilter(randomBound(), 20 + randomBound(), randomBound(), 20 + randomBound()));
        }
        if (random.nextBoolean()) {
            query = query.withSort(pick(SortTarget.values()), pick(SortOrder.values()));
        }
        boolean countOnly = random.nextInt(10) == 0;
        return new RangeQuery(
                query.key(),
                query.end(),
                query.revision(),
                query.limit(),
                random.nextBoolean(),
                countOnly,
                query.filter(),
                query.sort());
    }

    private byte[] randomKey() {
        return bytes("%06d".formatted(random.nextInt(KEYS + 10)));
    }

    private long randomBound() {
        return random.nextInt(20);
    }

    private <T> T pick(T[] values) {
        return values[random.nextInt(values.length)];
    }

    /** Drains a cursor in chunks of random size, running an action after each chunk. */
    private List<KeyValue> drain(RangeCursor cursor, Runnable afterChunk) throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        while (!cursor.isDone()) {
            ByteBuffer chunk = ByteBuffer.allocateDirect(RangeCursor.MAX_FIELD_HEADER_BYTES + random.nextInt(20_000));
            cursor.copy(chunk);
            assertThat(chunk.position()).isPositive();
            byte[] got = new byte[chunk.position()];
            chunk.get(0, got);
            bytes.write(got);
            afterChunk.run();
        }
        assertThat(bytes.size()).isEqualTo(cursor.bytes());
        ByteBuffer extra = ByteBuffer.allocateDirect(100);
        cursor.copy(extra); // happens when the rest of the response needs another chunk
        assertThat(extra.position()).isZero();
        return RangeResponse.parseFrom(bytes.toByteArray()).getKvsList();
    }

    private static List<KeyValue> keyValues(List<KvView> views, boolean keysOnly)
            throws InvalidProtocolBufferException {
        List<KeyValue> kvs = new ArrayList<>();
        for (KvView view : views) {
            KeyValue kv = KeyValue.parseFrom(view.encoded());
            kvs.add(keysOnly ? kv.toBuilder().clearValue().build() : kv);
        }
        return kvs;
    }

    @Test
    @Tag("full")
    void concurrent_compaction_and_merges_do_not_change_the_result() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            fill(store);
            List<KeyValue> expected = keyValues(store.range(all()).kvs(), false);
            try (RangeCursor cursor = store.cursor(all(), budget)) {
                assertThat(drain(cursor, () -> overwriteAndCompact(store))).isEqualTo(expected);
            }
            assertThat(compactAll(store)).isEqualTo(store.compactedRevision());
            assertSame(store, all());
        }
    }

    private void overwriteAndCompact(MvccStore store) {
        WriteTxn txn = store.begin();
        for (int i = 0; i < 50; i++) {
            byte[] key = randomKey();
            if (random.nextBoolean()) {
                txn.put(key, ByteBuffer.wrap(bytes("later")), 0);
            } else {
                txn.delete(key, StoreTestUtil.ONE);
            }
        }
        txn.put(bytes("k"), ByteBuffer.wrap(bytes("later")), 0);
        txn.end();
        store.compact(store.currentRevision());
        commit(store);
        compactAll(store);
        try {
            for (int i = 0; i < 20 && store.compaction().mergeStep(true); i++) {}
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }

    @Test
    @Tag("full")
    void buffered_cursor_pins_no_revision_and_survives_segment_deletion() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            fill(store);
            RangeQuery few = all().withLimit(RangeCursor.MAX_BUFFERED_KEYS);
            RangeQuery byValue = all().withSort(SortTarget.VALUE, SortOrder.DESCEND);
            for (RangeQuery query : List.of(few, byValue)) {
                List<KeyValue> expected = keyValues(store.range(query).kvs(), false);
                try (RangeCursor cursor = store.cursor(query, budget)) {
                    assertThat(drain(cursor, () -> overwriteAndCompact(store))).isEqualTo(expected);
                    assertThat(cursor.retention()).as("holds deleted files").isNotEqualTo(Retention.NONE);
                    assertThat(store.compaction().indexCompactedRevision()).isEqualTo(store.compactedRevision());
                }
            }
        }
    }

    @Test
    void small_cursor_requires_a_known_small_number_of_keys() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            putMany(store, 1000, "value");
            long oldRevision = store.currentRevision();
            put(store, "000001", "new");
            commit(store);
            RangeQuery sorted = all().withSort(SortTarget.VALUE, SortOrder.DESCEND);
            RangeQuery filtered = all().withFilter(new RevisionFilter(1, 0, 0, 0));
            for (RangeQuery all : List.of(all(), sorted, filtered)) {
                assertSmallCursor(store, all, 1000, 1000);
                assertThat(store.trySmallCursor(all, 999, budget)).isNull();
            }
            // A limit ends the scan early, unless the query is sorted or filtered.
            assertSmallCursor(store, all().withLimit(5), 5, 5);
            assertSmallCursor(store, all().withCountOnly(), 5, 0);
            assertThat(store.trySmallCursor(sorted.withLimit(5), 999, budget)).isNull();
            assertThat(store.trySmallCursor(filtered.withLimit(5), 999, budget)).isNull();
            assertThat(store.trySmallCursor(all().atRevision(oldRevision), 1000, budget))
                    .isNull();
        }
        assertThat(budget.usedBytes()).isZero();
    }

    private void assertSmallCursor(MvccStore store, RangeQuery query, long maxKeys, long keys) throws IOException {
        try (RangeCursor cursor = Objects.requireNonNull(store.trySmallCursor(query, maxKeys, budget))) {
            assertThat(cursor.count()).isEqualTo(1000);
            assertThat(cursor.keys()).isEqualTo(keys);
            assertThat(drain(cursor, () -> {}))
                    .isEqualTo(keyValues(store.range(query).kvs(), false));
        }
    }

    @Test
    void sort_memory_estimate_handles_any_limit() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            putMany(store, 1000, "value");
            ReadEstimate estimate = new ReadEstimate(store);
            RangeQuery sorted = all().withSort(SortTarget.VALUE, SortOrder.DESCEND);
            assertThat(estimate.cursorBytes(sorted.withLimit(5))).isEqualTo(10L * RangeCursor.SORT_ENTRY_BYTES);
            for (long limit : new long[] {0, 500, 1000, 1L << 31, 1L << 62, Long.MAX_VALUE}) {
                assertThat(estimate.cursorBytes(sorted.withLimit(limit)))
                        .as("limit %d", limit)
                        .isEqualTo(1000L * RangeCursor.SORT_ENTRY_BYTES);
            }
        }
    }

    @Test
    void sort_that_exceeds_its_budget_fails_and_releases_its_memory() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            putMany(store, KEYS, "value");
            RangeQuery byVersion = all().withSort(SortTarget.VERSION, SortOrder.ASCEND);
            ResponseBudget small = new ResponseBudget(100_000);
            assertThatThrownBy(() -> store.cursor(byVersion, small))
                    .isInstanceOfSatisfying(
                            ReadTooLargeException.class,
                            e -> assertThat(e.isPermanent()).isTrue());
            ResponseBudget busy = new ResponseBudget(new AtomicLong(), () -> 100_000, Long.MAX_VALUE);
            assertThatThrownBy(() -> store.cursor(byVersion, busy))
                    .isInstanceOfSatisfying(
                            ReadTooLargeException.class,
                            e -> assertThat(e.isPermanent()).isFalse());
            assertThat(small.usedBytes()).isZero();
            // A limited sort needs little memory, regardless of the number of keys.
            try (RangeCursor cursor = store.cursor(byVersion.withLimit(100), small)) {
                assertThat(cursor.keys()).isEqualTo(100);
                assertThat(cursor.more()).isTrue();
            }
            assertThat(small.usedBytes()).isZero();
        }
    }

    @Test
    void cursor_unblocks_compaction_at_its_next_chunk() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            putMany(store, KEYS, "value");
            List<KeyValue> expected = keyValues(store.range(all()).kvs(), false);
            try (RangeCursor cursor = store.cursor(all(), budget)) {
                assertThat(drain(cursor, () -> {
                            if (store.compactedRevision() <= 0) {
                                overwriteAndCompact(store);
                                assertThat(store.compaction().indexCompactedRevision())
                                        .isLessThan(store.compactedRevision());
                            }
                        }))
                        .isEqualTo(expected);
                assertThat(budget.usedBytes())
                        .as("charged for the remaining addresses")
                        .isPositive();
                assertThat(compactAll(store)).isEqualTo(store.compactedRevision());
            }
        }
        assertThat(budget.usedBytes()).isZero();
    }

    @Test
    void cursor_without_budget_blocks_compaction_until_closed() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            putMany(store, KEYS, "value");
            RangeCursor cursor = store.cursor(all(), new ResponseBudget(0));
            cursor.copy(ByteBuffer.allocateDirect(1000));
            put(store, "000001", "new");
            put(store, "000001", "newer");
            store.compact(store.currentRevision());
            commit(store);
            cursor.copy(ByteBuffer.allocateDirect(1000));
            assertThat(compactAll(store)).isLessThan(store.compactedRevision());
            assertThat(cursor.retention()).isNotEqualTo(Retention.NONE);
            cursor.close();
            cursor.close();
            assertThat(cursor.retention()).isEqualTo(Retention.NONE);
            assertThat(compactAll(store)).isEqualTo(store.compactedRevision());
        }
    }

    @Test
    void chunk_ends_with_the_key_that_reaches_the_target_size() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            putMany(store, 1000, "0123456789");
            try (RangeCursor chunk = store.chunkCursor(all().withLimit(100), 200, true)) {
                assertThat(chunk.bytes()).isBetween(200L, 240L);
                assertThat(chunk.more()).isTrue();
                assertThat(chunk.count()).isEqualTo(1000);
                List<KeyValue> kvs = drain(chunk, () -> {});
                assertThat(chunk.lastKey()).isEqualTo(kvs.getLast().getKey().toByteArray());
            }
            try (RangeCursor chunk = store.chunkCursor(all().withLimit(1000), 1 << 20, false)) {
                assertThat(chunk.keys()).isEqualTo(1000);
                assertThat(chunk.more()).isFalse();
            }
            try (RangeCursor chunk = store.chunkCursor(all().withLimit(999), 1 << 20, false)) {
                assertThat(chunk.keys()).isEqualTo(999);
                assertThat(chunk.more()).isTrue();
            }
            assertThatThrownBy(() -> store.chunkCursor(all(), 1, true)).isInstanceOf(IllegalArgumentException.class);
        }
    }

    @Test
    void chunk_has_at_least_one_key_and_is_sized_by_the_bytes_sent() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            for (int i = 0; i < 4; i++) {
                put(store, "k" + i, "v".repeat(i == 0 ? 10 : 900));
            }
            try (RangeCursor large = store.chunkCursor(all().withLimit(10), 1, true)) {
                assertThat(large.keys()).isEqualTo(1);
            }
            try (RangeCursor some = store.chunkCursor(all().withLimit(10), 1000, true)) {
                assertThat(some.keys()).isEqualTo(3);
            }
            RangeQuery keysOnly = new RangeQuery(
                    StoreTestUtil.ALL, StoreTestUtil.ALL, 0, 10, true, false, RevisionFilter.NONE, all().sort());
            try (RangeCursor keys = store.chunkCursor(keysOnly, 1000, true)) {
                assertThat(keys.keys()).isEqualTo(4);
            }
            try (RangeCursor nothing =
                    store.chunkCursor(RangeQuery.of(bytes("x")).withLimit(10), 1000, true)) {
                assertThat(nothing.keys()).isZero();
                assertThat(nothing.isDone()).isTrue();
            }
        }
    }

    @Test
    void counts_stay_exact_when_unpublished_keys_overflow() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            int keys = PublishedState.MAX_UNPUBLISHED_KEYS + 10;
            putMany(store, keys, "v");
            WriteTxn txn = store.begin();
            txn.delete(bytes("000000"), bytes("000005"));
            assertThat(store.range(all().withCountOnly()).count()).isEqualTo(keys);
            txn.delete(StoreTestUtil.ALL, StoreTestUtil.ALL);
            txn.end();
            assertThat(store.range(all().withCountOnly()).count()).isEqualTo(keys);
            assertThat(store.range(all().withLimit(3)).count()).isEqualTo(keys);
            commit(store);
            assertThat(store.range(all().withCountOnly()).count()).isZero();
        }
    }
}
