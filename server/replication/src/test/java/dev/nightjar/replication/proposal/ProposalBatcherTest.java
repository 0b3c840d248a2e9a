/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.proposal;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.mvcc.read.ResponseBudget;
import dev.nightjar.replication.TestNodes;
import dev.nightjar.replication.testing.TestStore;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.CommandCodec;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.Result;
import dev.nightjar.state.lease.LeaseTable;
import dev.nightjar.state.lease.Lessor;
import dev.nightjar.wire.testing.Polling;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class ProposalBatcherTest {
    private static final long SECOND = 1_000_000_000L;
    private static final int MAX_BYTES_IN_FLIGHT = 8 << 20;

    @AutoClose
    private final MvccStore store;

    private final ManualEventLoop loop = new ManualEventLoop();
    private final List<ProposalBatch> sent = new ArrayList<>();
    private long nowNanos;
    private final ManualScheduler timer = new ManualScheduler();
    private final FakeSpaceGuard spaceGuard = new FakeSpaceGuard();
    private final PendingProposals proposals = newProposals();
    private final ProposalBatcher batcher = new ProposalBatcher(
            proposals, sent::add, () -> nowNanos, timer, spaceGuard, MAX_BYTES_IN_FLIGHT, Duration.ofSeconds(1));
    private final List<Result> outcomes = new ArrayList<>();

    ProposalBatcherTest(@TempDir Path directory) throws IOException {
        store = TestStore.open(directory);
    }

    private static PendingProposals newProposals() {
        return new PendingProposals(new MemberId(1), 0, new ResponseBudget(0));
    }

    private void submit(int bodyBytes, Executor eventLoop) {
        batcher.submit(new PendingWrite(CommandType.PUT, new byte[bodyBytes], eventLoop) {
            @Override
            protected void complete(Result result) {
                outcomes.add(result);
            }
        });
    }

    private void submit(int count) {
        for (int i = 0; i < count; i++) {
            submit(10, loop);
        }
        loop.run();
    }

    private static Result failed(ApiError error) {
        return new Result.Failed(error);
    }

    @Test
    void writes_of_one_event_loop_iteration_share_an_entry() {
        submit(3);
        assertThat(sent).hasSize(1);
        assertThat(sent.getFirst().writes()).hasSize(3);
    }

    @Test
    void writes_that_arrive_while_an_entry_is_in_flight_share_the_next() {
        submit(1);
        submit(2);
        submit(3);
        assertThat(sent).hasSize(1);
        sent.removeFirst().release();
        assertThat(sent.removeFirst().writes()).hasSize(5);
    }

    @Test
    void entry_holds_at_most_two_hundred_writes() {
        submit(ProposalBatcher.MAX_BATCH_WRITES + 1);
        assertThat(sent.getFirst().writes()).hasSize(ProposalBatcher.MAX_BATCH_WRITES);
    }

    @Test
    void entry_holds_at_most_64_kibibytes_unless_one_write_is_larger() {
        submit(ProposalBatcher.MAX_BATCH_BYTES * 2, loop);
        submit(40_000, loop);
        submit(40_000, loop);
        loop.run();
        ProposalBatch small = sent.removeFirst();
        assertThat(small.writes()).hasSize(1);
        ProposalBatch large = sent.removeFirst();
        assertThat(large.writes()).hasSize(1);
        assertThat(ManualProposer.encode(large).remaining())
                .isEqualTo(CommandCodec.ENTRY_HEADER_BYTES
                        + CommandCodec.COMMAND_HEADER_BYTES
                        + ProposalBatcher.MAX_BATCH_BYTES * 2);
        small.release();
        large.release();
        assertThat(sent.removeFirst().writes()).hasSize(1);
    }

    @Test
    void write_lingers_a_few_milliseconds_but_does_not_wait_for_the_entry_in_flight() {
        for (int entries = 1; entries <= 10; entries++) {
            submit(1);
            submit(1);
            nowNanos += Duration.ofMillis(4).toNanos();
            timer.advance(4);
            assertThat(sent.stream().mapToInt(batch -> batch.writes().size()).sum())
                    .isEqualTo(2 * entries);
        }
        assertThat(sent).hasSize(11);
    }

    @Test
    void full_entries_do_not_linger() {
        submit(1);
        submit(1);
        submit(ProposalBatcher.MAX_BATCH_WRITES * 10 - 1);
        assertThat(sent).hasSize(11);
    }

    @Test
    void bytes_in_flight_double_per_round_trip_up_to_the_limit() {
        for (int i = 0; i < 31; i++) {
            submit(1 << 20, loop);
        }
        loop.run();
        List<Integer> inFlight = new ArrayList<>();
        for (int round = 0; round < 5; round++) {
            List<ProposalBatch> inWindow = List.copyOf(sent);
            sent.clear();
            inFlight.add(inWindow.size());
            inWindow.forEach(ProposalBatch::release);
        }
        assertThat(inFlight).containsExactly(1, 2, 4, 8, 8);
    }

    @Test
    void less_is_in_flight_when_the_disk_is_nearly_full() {
        spaceGuard.maxBytesInFlight = 100_000;
        for (int i = 0; i < 10; i++) {
            submit(ProposalBatcher.MAX_BATCH_BYTES, loop);
        }
        loop.run();
        assertThat(sent).hasSize(2);
    }

    @Test
    void small_and_large_writes_alternate() {
        for (int i = 0; i < 10; i++) {
            submit(1 << 20, loop);
        }
        loop.run();
        submit(ProposalBatcher.MAX_BATCH_WRITES * 2);
        for (int i = 0; i < 3; i++) {
            sent.get(i).release();
        }
        assertThat(sent).extracting(batch -> batch.writes().size()).startsWith(1, 200, 1, 200, 1);
    }

    @Test
    void flood_of_one_class_neither_delays_nor_rejects_the_others() {
        Proposer proposer = new Proposer(
                proposals,
                new LogModel(Runnable::run).member(0),
                new Lessor(store, new LeaseTable()),
                ManualProposer.clock(),
                TestNodes.noNetwork(),
                Runnable::run,
                timer,
                new Proposer.Timeouts(Duration.ofSeconds(1), Duration.ofSeconds(7)),
                128 << 20,
                spaceGuard);
        byte[] body = new byte[40_000];
        for (CommandType type : List.of(CommandType.LEASE_GRANT, CommandType.PUT, CommandType.ALARM)) {
            outcomes.clear();
            proposer.submit(PendingWrite.of(type, body, loop, outcomes::add));
            loop.run();
            assertThat(proposals.batches())
                    .as("%s is proposed at once", type)
                    .filteredOn(batch -> batch.writes().getFirst().type() == type)
                    .hasSize(1);
            for (int i = 0; i < 2000; i++) { // more than may be in flight
                proposer.submit(PendingWrite.of(type, body, loop, outcomes::add));
                loop.run();
            }
            assertThat(outcomes).isEmpty();
        }
    }

    @Test
    void queued_writes_that_do_not_fit_on_the_disk_are_rejected() {
        submit(1);
        submit(10, loop);
        submit(20, loop);
        submit(10, loop);
        loop.run();
        spaceGuard.minRejectedBytes = 20;
        sent.removeFirst().release();
        loop.run();
        assertThat(outcomes).containsExactly(failed(ApiError.NO_SPACE));
        assertThat(sent.removeFirst().writes()).hasSize(2);
        assertThat(batcher.pendingWrites()).isEqualTo(2);
    }

    @Test
    void writes_beyond_the_window_wait_until_they_time_out() {
        for (int i = 0; i < 100; i++) {
            submit(1 << 20, loop);
        }
        submit(10_000);
        assertThat(outcomes).isEmpty();

        nowNanos += 7 * SECOND;
        batcher.expire(SECOND);
        loop.run();

        assertThat(outcomes).containsOnly(failed(ApiError.TIMEOUT));
        assertThat(batcher.pendingWrites()).isEqualTo(10_100 - outcomes.size());
    }

    @Test
    void largest_write_is_accepted_when_nothing_is_pending() {
        submit(ProposalBatcher.MAX_WRITE_BYTES - CommandCodec.COMMAND_HEADER_BYTES, loop);
        loop.run();
        assertThat(outcomes).isEmpty();
        assertThat(sent).hasSize(1);
    }

    @Test
    void entry_in_doubt_does_not_block_the_next() {
        submit(2);
        submit(1);
        ProposalBatch inDoubt = sent.removeFirst();
        inDoubt.leaveWindow();
        assertThat(sent).hasSize(1);
        assertThat(batcher.pendingWrites()).isEqualTo(3);
        submit(1);
        inDoubt.release();
        assertThat(sent).as("it has already left the window").hasSize(1);
        assertThat(batcher.pendingWrites()).isEqualTo(2);
    }

    @Test
    void write_is_completed_only_once() {
        submit(1);
        ProposalBatch slow = sent.removeFirst();
        slow.fail(ApiError.TIMEOUT);
        slow.fail(ApiError.TIMEOUT);
        loop.run();
        assertThat(outcomes).containsExactly(failed(ApiError.TIMEOUT));
        proposals.addResult(slow.writes().getFirst(), new Result.Put(2, null));
        proposals.dispatchResults();
        slow.release();
        loop.run();
        assertThat(outcomes).hasSize(1);
        assertThat(batcher.pendingWrites()).isZero();
    }

    @Test
    void close_rejects_queued_and_future_writes() {
        submit(1);
        submit(1);
        batcher.close();
        loop.run();
        assertThat(outcomes).containsExactly(failed(ApiError.STOPPED));
        submit(1);
        assertThat(outcomes).hasSize(2);
    }

    @Test
    void results_are_dispatched_in_one_task_per_event_loop() {
        ManualEventLoop other = new ManualEventLoop();
        submit(10, loop);
        submit(10, other);
        submit(10, loop);
        loop.run();
        other.run();
        for (PendingWrite write : sent.removeFirst().writes()) {
            proposals.addResult(write, new Result.Put(2, null));
        }
        proposals.dispatchResults();
        assertThat(loop.tasks()).isEqualTo(1);
        assertThat(other.tasks()).isEqualTo(1);
        loop.run();
        assertThat(outcomes).hasSize(2);
    }

    @Test
    void write_queued_behind_a_stuck_entry_times_out() {
        submit(1);
        submit(1);
        nowNanos += 3 * SECOND;
        submit(1);
        nowNanos += 4 * SECOND + 1;
        batcher.expire(7 * SECOND);
        loop.run();
        assertThat(outcomes).containsExactly(failed(ApiError.TIMEOUT));
        sent.removeFirst().release();
        assertThat(sent.removeFirst().writes()).hasSize(1);
        assertThat(batcher.pendingWrites()).isEqualTo(1);
    }

    @Test
    void write_larger_than_a_log_entry_is_rejected() {
        submit(ProposalBatcher.MAX_WRITE_BYTES + 1, loop);
        loop.run();
        assertThat(outcomes).containsExactly(failed(ApiError.REQUEST_TOO_LARGE));
        assertThat(batcher.pendingWrites()).isZero();
    }

    @Test
    void callback_that_throws_does_not_affect_other_writes() {
        batcher.submit(new PendingWrite(CommandType.PUT, new byte[1], loop) {
            @Override
            protected void complete(Result result) {
                throw new IllegalStateException("cannot be encoded");
            }
        });
        submit(1);
        sent.removeFirst().fail(ApiError.STOPPED);
        loop.run();
        assertThat(outcomes).containsExactly(failed(ApiError.STOPPED));
    }

    /** Several threads submit, another applies, and the batcher is closed halfway. */
    @Test
    void every_write_completes_exactly_once_under_concurrency() throws Exception {
        ExecutorService log = Executors.newSingleThreadExecutor();
        ProposalBatcher shared = new ProposalBatcher(
                proposals,
                batch -> log.execute(() -> apply(batch)),
                System::nanoTime,
                new ScheduledThreadPoolExecutor(0),
                spaceGuard,
                MAX_BYTES_IN_FLIGHT,
                Duration.ofSeconds(1));
        int writers = 3;
        int writes = 3000;
        AtomicInteger completions = new AtomicInteger();
        List<ExecutorService> loops = new ArrayList<>();
        CountDownLatch submitted = new CountDownLatch(writers);
        CountDownLatch halfway = new CountDownLatch(writers);
        for (int i = 0; i < writers; i++) {
            ExecutorService eventLoop = Executors.newSingleThreadExecutor();
            loops.add(eventLoop);
            for (int j = 0; j < writes; j++) {
                int number = j;
                eventLoop.execute(() -> {
                    shared.submit(new PendingWrite(CommandType.PUT, new byte[100], eventLoop) {
                        @Override
                        protected void complete(Result result) {
                            completions.incrementAndGet();
                        }
                    });
                    if (number == writes / 2) {
                        halfway.countDown();
                    } else if (number == writes - 1) {
                        submitted.countDown();
                    }
                });
            }
        }
        halfway.await();
        shared.expire(0);
        shared.close();
        submitted.await();
        Polling.await().until(() -> shared.pendingWrites() <= 0);
        log.shutdown();
        assertThat(log.awaitTermination(60, TimeUnit.SECONDS)).isTrue();
        for (ExecutorService eventLoop : loops) {
            eventLoop.shutdown();
            assertThat(eventLoop.awaitTermination(60, TimeUnit.SECONDS)).isTrue();
        }
        assertThat(completions).hasValue(writers * writes);
    }

    private void apply(ProposalBatch batch) {
        batch.writes().forEach(write -> proposals.addResult(write, new Result.Put(2, null)));
        proposals.dispatchResults();
        batch.release();
    }
}
