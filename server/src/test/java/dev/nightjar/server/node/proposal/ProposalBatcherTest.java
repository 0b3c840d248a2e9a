/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.proposal;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.CommandCodec;
import dev.nightjar.core.apply.CommandType;
import dev.nightjar.core.apply.Result;
import dev.nightjar.core.mvcc.ResponseBudget;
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
import org.junit.jupiter.api.Test;

final class ProposalBatcherTest {
    private static final long SECOND = 1_000_000_000L;
    private static final int MOST_BYTES = 32 << 20;

    private final ManualLoop loop = new ManualLoop();
    private final List<ProposalBatch> held = new ArrayList<>();
    private long nowNanos;
    private long diskLimit = Long.MAX_VALUE;
    private int fullFromBytes = Integer.MAX_VALUE;
    private final ManualSchedule timer = new ManualSchedule();
    private final ProposalBatcher batcher = new ProposalBatcher(
            new OwnEntries(new MemberId(1), 0),
            held::add,
            () -> nowNanos,
            write -> write.body().length >= fullFromBytes,
            MOST_BYTES,
            new ProposalPipeline(MOST_BYTES / 4, () -> diskLimit, Duration.ofSeconds(1), timer));
    private final List<Result> outcomes = new ArrayList<>();

    private void submit(int bodyBytes, Executor where) {
        batcher.submit(new PendingWrite(CommandType.PUT, new byte[bodyBytes], where) {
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

    private static Result refused(ApiError error) {
        return new Result.Failed(error);
    }

    @Test
    void writes_of_one_turn_share_an_entry() {
        submit(3);
        assertThat(held).hasSize(1);
        assertThat(held.getFirst().writes()).hasSize(3);
    }

    @Test
    void writes_that_come_while_an_entry_is_in_flight_leave_together_with_the_next() {
        submit(1);
        submit(2);
        submit(3);
        assertThat(held).hasSize(1);
        held.removeFirst().end();
        assertThat(held.removeFirst().writes()).hasSize(5);
    }

    @Test
    void an_entry_holds_at_most_two_hundred_writes() {
        submit(ProposalBatcher.MAX_BATCH_WRITES + 1);
        assertThat(held.getFirst().writes()).hasSize(ProposalBatcher.MAX_BATCH_WRITES);
    }

    @Test
    void an_entry_holds_at_most_64_kibibytes_unless_one_write_is_larger() {
        submit(ProposalBatcher.MAX_BATCH_BYTES * 2, loop);
        submit(40_000, loop);
        submit(40_000, loop);
        loop.run();
        ProposalBatch small = held.removeFirst();
        assertThat(small.writes()).hasSize(1);
        ProposalBatch large = held.removeFirst();
        assertThat(large.writes()).hasSize(1);
        assertThat(large.encode().remaining())
                .isEqualTo(CommandCodec.ENTRY_HEADER_BYTES
                        + CommandCodec.COMMAND_HEADER_BYTES
                        + ProposalBatcher.MAX_BATCH_BYTES * 2);
        small.end();
        large.end();
        assertThat(held.removeFirst().writes()).hasSize(1);
    }

    @Test
    void a_write_lingers_a_few_milliseconds_but_does_not_wait_for_the_entry_in_flight() {
        for (int entries = 1; entries <= 10; entries++) {
            submit(1);
            submit(1);
            nowNanos += Duration.ofMillis(4).toNanos();
            timer.advance(4);
            assertThat(held.stream().mapToInt(batch -> batch.writes().size()).sum())
                    .isEqualTo(2 * entries);
        }
        assertThat(held).hasSize(11);
    }

    @Test
    void full_entries_do_not_linger() {
        submit(1);
        submit(1);
        submit(ProposalBatcher.MAX_BATCH_WRITES * 10 - 1);
        assertThat(held).hasSize(11);
    }

    @Test
    void the_bytes_in_flight_double_per_round_trip_up_to_the_limit() {
        for (int i = 0; i < 31; i++) {
            submit(1 << 20, loop);
        }
        loop.run();
        List<Integer> inFlight = new ArrayList<>();
        for (int round = 0; round < 5; round++) {
            List<ProposalBatch> sent = List.copyOf(held);
            held.clear();
            inFlight.add(sent.size());
            sent.forEach(ProposalBatch::end);
        }
        assertThat(inFlight).containsExactly(1, 2, 4, 8, 8);
    }

    @Test
    void less_is_in_flight_when_the_disk_is_nearly_full() {
        diskLimit = 100_000;
        for (int i = 0; i < 10; i++) {
            submit(ProposalBatcher.MAX_BATCH_BYTES, loop);
        }
        loop.run();
        assertThat(held).hasSize(2);
    }

    @Test
    void small_writes_do_not_wait_behind_all_large_ones_nor_these_behind_all_small_ones() {
        for (int i = 0; i < 10; i++) {
            submit(1 << 20, loop);
        }
        loop.run();
        submit(ProposalBatcher.MAX_BATCH_WRITES * 2);
        for (int i = 0; i < 3; i++) {
            held.get(i).end();
        }
        assertThat(held).extracting(batch -> batch.writes().size()).startsWith(1, 200, 1, 200, 1);
    }

    @Test
    void a_flood_of_one_class_neither_delays_nor_rejects_the_others() {
        OwnEntries own = new OwnEntries(new MemberId(1), 0);
        ProposalQueues queues = new ProposalQueues(kind -> new ProposalBatcher(
                own,
                held::add,
                () -> nowNanos,
                write -> false,
                kind.maxPendingBytes(256 << 20),
                new ProposalPipeline(MOST_BYTES, () -> diskLimit, Duration.ofSeconds(1), timer)));
        byte[] body = new byte[40_000];
        for (CommandType type :
                List.of(CommandType.LEASE_GRANT, CommandType.PUT, CommandType.ALARM, CommandType.LEASE_RENEW)) {
            outcomes.clear();
            held.clear();
            queues.submit(PendingWrite.of(type, body, loop, outcomes::add));
            loop.run();
            assertThat(held).as("%s is proposed at once", type).hasSize(1);
            while (outcomes.isEmpty()) {
                queues.submit(PendingWrite.of(type, body, loop, outcomes::add));
                loop.run();
            }
            assertThat(outcomes).containsExactly(refused(ApiError.TOO_MANY_REQUESTS));
        }
    }

    @Test
    void what_waits_when_the_disk_fills_is_refused_unless_there_is_room_for_it() {
        submit(1);
        submit(10, loop);
        submit(20, loop);
        submit(10, loop);
        loop.run();
        fullFromBytes = 20;
        held.removeFirst().end();
        loop.run();
        assertThat(outcomes).containsExactly(refused(ApiError.NO_SPACE));
        assertThat(held.removeFirst().writes()).hasSize(2);
        assertThat(batcher.pending()).isEqualTo(2);
    }

    @Test
    void a_full_queue_refuses() {
        submit(ProposalBatcher.MAX_PENDING);
        assertThat(outcomes).isEmpty();
        assertThat(batcher.pending()).isEqualTo(ProposalBatcher.MAX_PENDING);
        submit(1);
        assertThat(outcomes).containsExactly(refused(ApiError.TOO_MANY_REQUESTS));
        held.removeFirst().end();
        submit(1);
        assertThat(outcomes).hasSize(1);
    }

    @Test
    void a_queue_full_of_bytes_refuses_until_they_have_left() {
        int size = (1 << 20) - CommandCodec.COMMAND_HEADER_BYTES;
        int most = MOST_BYTES >> 20;
        for (int i = 0; i < most; i++) {
            submit(size, loop);
        }
        loop.run();
        assertThat(outcomes).isEmpty();
        submit(1, loop);
        assertThat(outcomes).containsExactly(refused(ApiError.TOO_MANY_REQUESTS));
        assertThat(batcher.pending()).isEqualTo(most);
        held.removeFirst().end();
        submit(size, loop);
        assertThat(outcomes).hasSize(1);
        nowNanos += 7 * SECOND;
        batcher.expire(SECOND);
        loop.run();
        submit(size, loop);
        assertThat(outcomes).as("all but those in flight have left").doesNotContain(refused(ApiError.STOPPED));
        assertThat(outcomes.getLast()).isEqualTo(refused(ApiError.TIMEOUT));
    }

    @Test
    void less_may_wait_in_a_small_heap() {
        assertThat(ProposalClass.DATA.maxPendingBytes(256L << 20)).isEqualTo(32L << 20);
        assertThat(ProposalClass.DATA.maxPendingBytes(8L << 30)).isEqualTo(128L << 20);
    }

    @Test
    void the_largest_write_is_taken_when_nothing_waits() {
        submit(ProposalBatcher.MAX_WRITE_BYTES - CommandCodec.COMMAND_HEADER_BYTES, loop);
        loop.run();
        assertThat(outcomes).isEmpty();
        assertThat(held).hasSize(1);
    }

    @Test
    void the_next_entry_does_not_wait_for_one_of_which_nobody_can_tell() {
        submit(2);
        submit(1);
        ProposalBatch open = held.removeFirst();
        open.release();
        assertThat(held).hasSize(1);
        assertThat(batcher.pending()).isEqualTo(3);
        submit(1);
        open.end();
        assertThat(held).as("its place was given away before").hasSize(1);
        assertThat(batcher.pending()).isEqualTo(2);
    }

    @Test
    void a_write_is_answered_once() {
        submit(1);
        ProposalBatch slow = held.removeFirst();
        slow.fail(ApiError.TIMEOUT);
        slow.fail(ApiError.TIMEOUT);
        loop.run();
        assertThat(outcomes).containsExactly(refused(ApiError.TIMEOUT));
        Completions late = new Completions(new ResponseBudget(0));
        late.add(slow.writes().getFirst(), new Result.Put(2, null));
        late.dispatch();
        slow.end();
        loop.run();
        assertThat(outcomes).hasSize(1);
        assertThat(batcher.pending()).isZero();
    }

    @Test
    void closing_refuses_what_waits_and_what_comes() {
        submit(1);
        submit(1);
        batcher.close();
        loop.run();
        assertThat(outcomes).containsExactly(refused(ApiError.STOPPED));
        submit(1);
        assertThat(outcomes).hasSize(2);
    }

    @Test
    void each_loop_gets_one_task_for_a_batch() {
        ManualLoop other = new ManualLoop();
        submit(10, loop);
        submit(10, other);
        submit(10, loop);
        loop.run();
        other.run();
        Completions completions = new Completions(new ResponseBudget(0));
        for (PendingWrite write : held.removeFirst().writes()) {
            completions.add(write, new Result.Put(2, null));
        }
        completions.dispatch();
        assertThat(loop.tasks()).isEqualTo(1);
        assertThat(other.tasks()).isEqualTo(1);
        loop.run();
        assertThat(outcomes).hasSize(2);
    }

    @Test
    void a_write_that_waits_too_long_behind_a_stuck_entry_is_refused() {
        submit(1);
        submit(1);
        nowNanos += 3 * SECOND;
        submit(1);
        nowNanos += 4 * SECOND + 1;
        batcher.expire(7 * SECOND);
        loop.run();
        assertThat(outcomes).containsExactly(refused(ApiError.TIMEOUT));
        held.removeFirst().end();
        assertThat(held.removeFirst().writes()).hasSize(1);
        assertThat(batcher.pending()).isEqualTo(1);
    }

    @Test
    void a_write_that_the_log_cannot_take_is_refused() {
        submit(ProposalBatcher.MAX_WRITE_BYTES + 1, loop);
        loop.run();
        assertThat(outcomes).containsExactly(refused(ApiError.REQUEST_TOO_LARGE));
        assertThat(batcher.pending()).isZero();
    }

    @Test
    void a_write_whose_answer_fails_does_not_cost_the_others_theirs() {
        batcher.submit(new PendingWrite(CommandType.PUT, new byte[1], loop) {
            @Override
            protected void complete(Result result) {
                throw new IllegalStateException("cannot be encoded");
            }
        });
        submit(1);
        held.removeFirst().fail(ApiError.STOPPED);
        loop.run();
        assertThat(outcomes).containsExactly(refused(ApiError.STOPPED));
    }

    /** Writers on several threads, a log that answers on another, and an end in the middle of it. */
    @Test
    void every_write_is_answered_exactly_once_whatever_threads_do() throws Exception {
        ExecutorService log = Executors.newSingleThreadExecutor();
        ProposalBatcher shared = new ProposalBatcher(
                new OwnEntries(new MemberId(1), 0),
                batch -> log.execute(() -> carryOut(batch)),
                System::nanoTime,
                write -> false,
                MOST_BYTES,
                new ProposalPipeline(
                        MOST_BYTES, () -> diskLimit, Duration.ofSeconds(1), new ScheduledThreadPoolExecutor(0)));
        int writers = 3;
        int writes = 3000;
        AtomicInteger answers = new AtomicInteger();
        List<ExecutorService> loops = new ArrayList<>();
        CountDownLatch submitted = new CountDownLatch(writers);
        CountDownLatch halfway = new CountDownLatch(writers);
        for (int i = 0; i < writers; i++) {
            ExecutorService own = Executors.newSingleThreadExecutor();
            loops.add(own);
            for (int j = 0; j < writes; j++) {
                int number = j;
                own.execute(() -> {
                    shared.submit(new PendingWrite(CommandType.PUT, new byte[100], own) {
                        @Override
                        protected void complete(Result result) {
                            answers.incrementAndGet();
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
        while (shared.pending() > 0) {
            Thread.onSpinWait();
        }
        log.shutdown();
        assertThat(log.awaitTermination(60, TimeUnit.SECONDS)).isTrue();
        for (ExecutorService own : loops) {
            own.shutdown();
            assertThat(own.awaitTermination(60, TimeUnit.SECONDS)).isTrue();
        }
        assertThat(answers).hasValue(writers * writes);
    }

    private static void carryOut(ProposalBatch batch) {
        Completions completions = new Completions(new ResponseBudget(0));
        batch.writes().forEach(write -> completions.add(write, new Result.Put(2, null)));
        completions.dispatch();
        batch.end();
    }
}
