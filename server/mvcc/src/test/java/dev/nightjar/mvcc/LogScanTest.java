/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.fs.testing.FaultyFileSystem;
import dev.nightjar.mvcc.range.KeyRange;
import dev.nightjar.mvcc.scan.LogScan;
import dev.nightjar.proto.v1.LogEntry;
import dev.nightjar.proto.v1.LogRequest;
import dev.nightjar.proto.v1.LogResponse;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.function.IntFunction;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Page limits and concurrent maintenance. {@link MvccStoreModelTest} checks the content of pages. */
class LogScanTest {

    private MvccStore store;

    @BeforeEach
    void open() throws IOException {
        store = MvccStore.open(StoreTestUtil.log(new FaultyFileSystem(), "/store"));
    }

    @AfterEach
    void close() throws IOException {
        store.close();
    }

    private LogScan scan(LogRequest.Builder request) {
        return new LogScan(store, StoreTestUtil.ALL, null, request.build(), true);
    }

    @Test
    void large_revision_continues_on_the_next_page() {
        StoreTestUtil.putMany(store, 20_000, "");

        LogResponse first = StoreTestUtil.finish(scan(LogRequest.newBuilder()));

        assertThat(first.getMore()).isTrue();
        assertThat(StoreTestUtil.logOf(store))
                .extracting(entry -> entry.getKey().toStringUtf8())
                .hasSize(20_000)
                .doesNotHaveDuplicates()
                .isSorted();
    }

    @ParameterizedTest
    @CsvSource({"1, 1", "60000, 1", "60000, 60000"})
    @Tag("full")
    void page_costs_less_than_a_visit_of_the_whole_history(int keys, int changesPerRevision) {
        int changes = 60_000;
        write(changes, changesPerRevision, i -> "%06d".formatted(i % keys));
        LogScan scan = scan(LogRequest.newBuilder().setLimit(10));

        int steps = 0;
        while (scan.step()) {
            steps++;
        }

        assertThat(scan.finish().getEntriesList()).hasSize(10);
        assertThat(steps).isLessThan(changes / ChangeScan.STEP_LIMIT / 3);
    }

    @ParameterizedTest
    @CsvSource({"0, 10, 2", "1000, 0, 1"})
    void revisions_of_other_keys_cost_no_walks_of_the_index(long minRevision, int entries, int walks) {
        int keys = 10_000;
        write(keys, 20, i -> "a%06d".formatted(i));
        write(40_000, 1, _ -> "b");
        LogRequest request =
                LogRequest.newBuilder().setLimit(10).setMinRevision(minRevision).build();
        LogScan scan = new LogScan(store, StoreTestUtil.bytes("a"), StoreTestUtil.bytes("b"), request, true);

        int steps = 0;
        while (scan.step()) {
            steps++;
        }

        assertThat(scan.finish().getEntriesList()).hasSize(entries);
        assertThat(steps - entries).isLessThan((walks + 1) * keys / ChangeScan.STEP_LIMIT);
    }

    @Test
    void pages_from_the_log_have_the_changes_of_the_index() {
        write(30_000, 3, i -> "%06d".formatted(i * 7919 % 20_000));
        StoreTestUtil.delete(store, "005000");
        StoreTestUtil.delete(store, "005001");
        store.compact(store.currentRevision());
        write(3000, 3, i -> "%06d".formatted(i));
        KeyRange range = Objects.requireNonNull(KeyRange.of(StoreTestUtil.bytes("001"), StoreTestUtil.bytes("019")));
        List<ChangeScan.Found> expected = new ArrayList<>();
        ChangeScan index = new ChangeScan(store, range.key(), range.upperBound());
        while (index.step(0, Long.MAX_VALUE, (change, _) -> expected.add(change))) {}
        expected.sort(Comparator.comparingLong(ChangeScan.Found::revision).reversed());

        assertThat(StoreTestUtil.logOf(store, range, 1000))
                .extracting(entry -> entry.getKey().toStringUtf8() + "@" + entry.getRevision())
                .isEqualTo(expected.stream()
                        .map(change -> StoreTestUtil.text(ByteBuffer.wrap(change.key())) + "@" + change.revision())
                        .toList());
    }

    private void write(int changes, int changesPerRevision, IntFunction<String> keys) {
        for (int first = 0; first < changes; first += changesPerRevision) {
            WriteTxn txn = store.begin();
            for (int i = first; i < first + changesPerRevision; i++) {
                txn.put(StoreTestUtil.bytes(keys.apply(i)), ByteBuffer.allocate(0), 0);
            }
            txn.end();
            if ((first + changesPerRevision) % 1000 == 0) {
                StoreTestUtil.commit(store);
            }
        }
    }

    @Test
    void large_keys_end_a_page_without_leaving_a_gap() {
        for (String key : List.of("c", "a".repeat(3 << 20), "d", "b".repeat(3 << 19), "e".repeat(1 << 20), "f")) {
            StoreTestUtil.put(store, key, "");
        }

        assertThat(StoreTestUtil.finish(scan(LogRequest.newBuilder())).getSerializedSize())
                .isLessThan(LogScan.MAX_PAGE_BYTES);
        assertThat(StoreTestUtil.logOf(store))
                .extracting(LogEntry::getRevision)
                .containsExactly(7L, 6L, 5L, 4L, 3L, 2L);
    }

    @Test
    void revisions_are_bounded_on_both_sides() {
        StoreTestUtil.overwrite(store, 30);

        LogResponse page = StoreTestUtil.finish(
                scan(LogRequest.newBuilder().setMinRevision(10).setMaxRevision(12)));

        assertThat(page.getEntriesList()).extracting(LogEntry::getRevision).containsExactly(12L, 11L, 10L);
        assertThat(page.getMore()).isFalse();
    }

    @Test
    void scan_survives_a_compaction_and_does_not_delay_it() throws IOException {
        StoreTestUtil.overwrite(store, 300);
        LogScan scan = scan(LogRequest.newBuilder());
        assertThat(scan.step()).isTrue();

        StoreTestUtil.compactAndMerge(store);

        assertThat(store.deletedBytes()).isZero();
        LogResponse page = StoreTestUtil.finish(scan);
        assertThat(page.getEntriesList()).hasSize(10).isEqualTo(StoreTestUtil.logOf(store));
        assertThat(page.getCompactRevision()).isEqualTo(301);
    }
}
