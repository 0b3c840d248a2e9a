/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.maintenance;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.base.Throttle;
import dev.nightjar.fs.testing.AlsoWithWindowsRules;
import dev.nightjar.fs.testing.TestFileSystems;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.mvcc.WriteTxn;
import dev.nightjar.mvcc.storage.engine.SegmentLog;
import dev.nightjar.replication.TestNodes;
import dev.nightjar.replication.admission.QuotaUsage;
import dev.nightjar.replication.maintenance.CompactionWaiters.CompactionWaiter;
import dev.nightjar.replication.proposal.ManualScheduler;
import dev.nightjar.replication.testing.TestStore;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@AlsoWithWindowsRules
final class StoreMaintenanceTest {
    @TempDir
    Path directory;

    private final ManualScheduler scheduler = new ManualScheduler();
    private final List<Throwable> failures = new ArrayList<>();
    private static final long SMALL_SEGMENT_BYTES = 16 * 1024;

    private MvccStore store;
    private StoreMaintenance maintenance;
    private long index;
    private long nanos;
    private boolean closed;

    @BeforeEach
    void open() throws IOException {
        store = TestStore.open(directory);
        maintenance = maintenance(TestNodes.DEFAULT_COMPACTION, () -> nanos);
        maintenance.start();
        scheduler.advance(0);
    }

    private StoreMaintenance maintenance(CompactionSettings settings, LongSupplier clock) {
        return new StoreMaintenance(
                store,
                () -> QuotaUsage.of(store, Long.MAX_VALUE, false),
                scheduler,
                settings,
                failures::add,
                e -> false,
                clock,
                MaintenanceObserver.NONE);
    }

    private static CompactionSettings settings(Duration sleepInterval, Duration maxThrottleDelay) {
        return new CompactionSettings(CompactionSettings.Mode.PERIODIC, 0, 10, sleepInterval, maxThrottleDelay);
    }

    @AfterEach
    void close() throws IOException {
        if (!closed) {
            closed = true;
            store.close();
        }
    }

    private void reopenWithSmallSegments() throws IOException {
        close();
        store = MvccStore.open(SegmentLog.open(
                new SegmentLog.Options(TestFileSystems.real(), directory, SMALL_SEGMENT_BYTES, 1, Runnable::run)));
        closed = false;
        maintenance = maintenance(TestNodes.DEFAULT_COMPACTION, () -> nanos);
    }

    private void put(String key) {
        WriteTxn txn = store.begin();
        txn.put(key.getBytes(StandardCharsets.UTF_8), ByteBuffer.allocate(10), 0);
        txn.end();
        commit();
    }

    private void compact(long revision) {
        store.compact(revision);
        commit();
    }

    private void commit() {
        store.commit(++index, 1);
        store.publish();
    }

    @Test
    void compaction_runs_to_completion() {
        for (int i = 0; i < 2000; i++) {
            put("k" + i % 1000);
        }
        long before = store.sizeInUseBytes();
        compact(2000);
        maintenance.scheduleCompaction();
        scheduler.advance(1000);
        assertThat(store.compaction().indexCompactedRevision()).isEqualTo(2000);
        assertThat(store.sizeInUseBytes()).isLessThan(before);
        assertThat(scheduler.nextMillis()).isEqualTo(-1);
    }

    @Test
    void compaction_reclaims_disk_space() throws IOException {
        reopenWithSmallSegments();
        for (int i = 0; i < 2000; i++) {
            put("k" + i % 10);
        }
        long before = store.sizeBytes();
        compact(2000);
        maintenance.scheduleCompaction();
        scheduler.advance(1000);
        assertThat(store.sizeBytes()).isLessThan(before / 2);
        assertThat(failures).isEmpty();
    }

    @Test
    void concurrent_requests_share_one_compaction() {
        put("a");
        put("a");
        compact(2);
        maintenance.scheduleCompaction();
        compact(3);
        maintenance.scheduleCompaction();
        scheduler.advance(1000);
        assertThat(store.compaction().indexCompactedRevision()).isEqualTo(3);
        assertThat(scheduler.nextMillis()).isEqualTo(-1);
    }

    @Test
    void store_is_synced_periodically_and_a_failure_is_reported() throws IOException {
        put("a");
        scheduler.advance(4999);
        close();
        assertThat(failures).isEmpty();
        scheduler.advance(1);
        assertThat(failures).hasSize(1);
    }

    @Test
    void index_snapshot_is_saved_when_due_and_backs_off_after_a_slow_one() throws IOException {
        reopenWithSmallSegments();
        maintenance.start();
        scheduler.advance(0);
        putUntilIndexSnapshotIsDue();
        scheduler.advance(999);
        assertThat(store.compaction().isIndexSnapshotDue()).isTrue();
        scheduler.advance(1);
        nanos += 300_000_000;
        scheduler.advance(100);
        assertThat(store.compaction().isIndexSnapshotDue()).isFalse();

        putUntilIndexSnapshotIsDue();
        scheduler.advance(1000);
        assertThat(store.compaction().isIndexSnapshotDue())
                .as("during the backoff")
                .isTrue();
        nanos += 1_500_000_000;
        scheduler.advance(1100);
        assertThat(store.compaction().isIndexSnapshotDue()).isFalse();
        assertThat(failures).isEmpty();
    }

    private void putUntilIndexSnapshotIsDue() {
        while (!store.compaction().isIndexSnapshotDue()) {
            put("k" + index);
        }
    }

    private List<String> waitFor(long revision) {
        CompactionWaiter waiter = Objects.requireNonNull(maintenance.newCompactionWaiter(Runnable::run));
        List<String> results = new ArrayList<>();
        waiter.await(revision, error -> results.add(error == null ? "done" : error.name()));
        return results;
    }

    private void overwriteMany() {
        for (int i = 0; i < 20_000; i++) {
            put("k" + i % 10_000);
        }
    }

    @Test
    void waiters_complete_when_the_compaction_has_finished() {
        overwriteMany();
        compact(2000);
        maintenance.scheduleCompaction();
        List<String> first = waitFor(2000);
        List<String> second = waitFor(2000);
        scheduler.advance(0);
        assertThat(store.compaction().indexCompactedRevision()).isLessThan(2000);
        assertThat(first).isEmpty();
        scheduler.advance(10_000);
        assertThat(first).containsExactly("done");
        assertThat(second).containsExactly("done");
        List<String> late = waitFor(1000);
        scheduler.advance(0);
        assertThat(late).containsExactly("done");
    }

    @Test
    void waiters_wait_only_two_seconds_for_a_reader() {
        put("a");
        put("a");
        try (var _ = store.view(2)) {
            compact(3);
            maintenance.scheduleCompaction();
            List<String> results = waitFor(3);
            scheduler.advance(1900);
            assertThat(results).isEmpty();
            scheduler.advance(300);
            assertThat(results).containsExactly("done");
            assertThat(store.compaction().indexCompactedRevision()).isEqualTo(2);
        }
        scheduler.advance(1000);
        assertThat(store.compaction().indexCompactedRevision()).isEqualTo(3);
    }

    @Test
    void close_fails_current_and_future_waiters() {
        overwriteMany();
        compact(2000);
        maintenance.scheduleCompaction();
        List<String> results = waitFor(2000);
        scheduler.advance(0);
        maintenance.close();
        scheduler.advance(10_000);
        assertThat(results).containsExactly("STOPPED");
        List<String> late = waitFor(2000);
        scheduler.advance(0);
        assertThat(late).containsExactly("STOPPED");
        assertThat(scheduler.nextMillis()).isEqualTo(-1);
    }

    @Test
    void failing_the_waiters_does_not_stop_the_compaction() {
        overwriteMany();
        compact(2000);
        maintenance.scheduleCompaction();
        List<String> results = waitFor(2000);
        scheduler.advance(0);
        assertThat(store.compaction().indexCompactedRevision()).isLessThan(2000);
        maintenance.failCompactionWaiters();
        scheduler.advance(0);
        assertThat(results).containsExactly("STOPPED");
        scheduler.advance(10_000);
        assertThat(store.compaction().indexCompactedRevision()).isEqualTo(2000);
    }

    @Test
    void waiters_are_bounded_and_cancelling_releases_one() {
        List<CompactionWaiter> waiters = new ArrayList<>();
        for (int i = 0; i < CompactionWaiters.MAX_WAITERS; i++) {
            waiters.add(Objects.requireNonNull(maintenance.newCompactionWaiter(Runnable::run)));
        }
        assertThat(maintenance.newCompactionWaiter(Runnable::run)).isNull();
        waiters.getFirst().cancel();
        waiters.getFirst().cancel();
        scheduler.advance(0);
        assertThat(maintenance.newCompactionWaiter(Runnable::run)).isNotNull();
        assertThat(maintenance.newCompactionWaiter(Runnable::run)).isNull();
        waiters.get(1).await(5, error -> failures.add(new AssertionError("called back after cancellation")));
        scheduler.advance(0);
        waiters.get(1).cancel();
        scheduler.advance(0);
        for (int i = 0; i < 5; i++) {
            put("k");
        }
        compact(5);
        maintenance.scheduleCompaction();
        scheduler.advance(100);
        assertThat(failures).isEmpty();
    }

    @Test
    void batch_limit_and_sleep_interval_are_honored() {
        maintenance = maintenance(settings(Duration.ofMillis(50), Throttle.DEFAULT_MAX_DELAY), () -> nanos);
        for (int i = 0; i < 2000; i++) {
            put("k" + i % 1000);
        }
        compact(2000);
        maintenance.scheduleCompaction();
        scheduler.advance(0);
        assertThat(scheduler.nextMillis()).isEqualTo(50);
        scheduler.advance(100);
        assertThat(store.compaction().indexCompactedRevision()).isLessThan(2000);
        scheduler.advance(10_000);
        assertThat(store.compaction().indexCompactedRevision()).isEqualTo(2000);
    }

    @ParameterizedTest
    @CsvSource({"1000, 480", "100, 100", "0, 50"})
    void throttle_extends_the_sleep_interval_only_while_clients_write(long maxDelayMillis, long delayMillis) {
        maintenance = maintenance(
                settings(Duration.ofMillis(50), Duration.ofMillis(maxDelayMillis)),
                () -> nanos += TimeUnit.MILLISECONDS.toNanos(40));
        for (int i = 0; i < 2000; i++) {
            put("k" + i % 1000);
        }
        compact(2000);

        maintenance.scheduleCompaction();
        scheduler.advance(0);
        assertThat(scheduler.nextMillis()).isEqualTo(delayMillis);

        scheduler.advance(delayMillis);
        assertThat(scheduler.nextMillis()).as("without new writes").isEqualTo(50);
    }

    @Test
    void much_garbage_or_a_long_backlog_counts_as_falling_behind() {
        long liveBytes = 100_000;
        long maxBytes = MaintenanceThrottle.MAX_THROTTLED_GARBAGE_BYTES + liveBytes + liveBytes / 2;
        long maxNanos = MaintenanceThrottle.MAX_THROTTLED_NANOS;

        assertThat(MaintenanceThrottle.isFallingBehind(maxBytes, liveBytes, maxNanos))
                .isFalse();
        assertThat(MaintenanceThrottle.isFallingBehind(maxBytes + 1, liveBytes, maxNanos))
                .isTrue();
        assertThat(MaintenanceThrottle.isFallingBehind(maxBytes, liveBytes, maxNanos + 1))
                .isTrue();
    }

    @Test
    void merge_all_reclaims_the_active_segment_only_once_it_is_sealed() throws IOException {
        for (int i = 0; i < 2000; i++) {
            put("k" + i);
        }
        for (int i = 0; i < 500; i++) {
            put("k" + i);
        }
        compact(2501);
        maintenance.scheduleCompaction();
        scheduler.advance(1000);
        long before = store.sizeBytes();
        List<String> results = new ArrayList<>();
        maintenance.mergeAll(failure -> results.add("merged " + (failure == null)));
        scheduler.advance(1000);
        assertThat(results).containsExactly("merged true");
        assertThat(store.sizeBytes()).isEqualTo(before);
        store.rollSegment();
        store.sync();
        maintenance.mergeAll(failure -> results.add("merged " + (failure == null)));
        maintenance.mergeAll(failure -> results.add("again " + (failure == null)));
        scheduler.advance(1000);
        assertThat(results).containsExactly("merged true", "merged true", "again true");
        assertThat(store.sizeBytes()).isLessThan(before * 9 / 10);
        assertThat(failures).isEmpty();
    }

    @Test
    void merge_waiters_are_bounded() {
        overwriteMany();
        compact(2000);
        maintenance.scheduleCompaction();
        List<Boolean> results = new ArrayList<>();
        for (int i = 0; i <= MergeJob.MAX_WAITERS; i++) {
            maintenance.mergeAll(failure -> results.add(failure == null));
        }
        scheduler.advance(0);
        assertThat(results).containsExactly(false);
        scheduler.advance(10_000);
        assertThat(results).hasSize(MergeJob.MAX_WAITERS + 1).endsWith(true);
    }
}
