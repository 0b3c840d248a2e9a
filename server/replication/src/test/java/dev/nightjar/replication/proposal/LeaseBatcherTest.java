/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.proposal;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.state.lease.Lessor;
import io.netty.channel.embedded.EmbeddedChannel;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

class LeaseBatcherTest {
    private static final MemberId ONE = new MemberId(1);
    private static final MemberId TWO = new MemberId(2);

    /** Supplies an event loop with a manual clock. */
    @AutoClose
    private final EmbeddedChannel channel = new EmbeddedChannel();

    private final ArrayDeque<Sent> sent = new ArrayDeque<>();
    private final List<String> outcomes = new ArrayList<>();
    private MemberId leader = ONE;
    private final LeaseBatcher batcher = new LeaseBatcher(
            this::send,
            overdue -> overdue ? List.of(ONE, TWO) : List.of(leader),
            channel.eventLoop(),
            new Proposer.Timeouts(Duration.ofSeconds(1), Duration.ofSeconds(7)));

    private record Sent(MemberId member, long[] leases, CompletableFuture<long[]> response) {}

    LeaseBatcherTest() {
        channel.freezeTime();
    }

    private CompletableFuture<long[]> send(MemberId member, long[] leases) {
        sent.add(new Sent(member, leases, new CompletableFuture<>()));
        return sent.getLast().response;
    }

    private void submit(long... leases) {
        for (long lease : leases) {
            batcher.submit(lease, (ttl, error) -> outcomes.add(lease + ": " + (error == null ? ttl : error.name())));
        }
        channel.runPendingTasks();
    }

    private Sent next(MemberId member, long... leases) {
        assertThat(sent.element().member).isEqualTo(member);
        assertThat(sent.element().leases).containsExactly(leases);
        return sent.remove();
    }

    private void respond(Sent request, long... results) {
        request.response.complete(results);
        channel.runPendingTasks();
    }

    private void pass(long millis) {
        for (int i = 0; i < millis; i++) {
            channel.advanceTimeBy(1, TimeUnit.MILLISECONDS);
            channel.runScheduledPendingTasks();
            channel.runPendingTasks();
        }
    }

    @Test
    void requests_that_arrive_during_a_batch_follow_on_its_response_or_after_an_interval() {
        submit(1, 2);
        submit(3);
        submit(4);
        respond(next(ONE, 1, 2), 10, Lessor.NOT_FOUND);
        var _ = next(ONE, 3, 4);
        submit(5);
        assertThat(sent).isEmpty();
        pass(LeaseBatcher.INTERVAL_MILLIS);
        respond(next(ONE, 5), 50);
        assertThat(outcomes).containsExactly("1: 10", "2: -1", "5: 50");
    }

    @Test
    void request_that_must_be_repeated_delays_no_other() {
        submit(1, 2);
        respond(next(ONE, 1, 2), Lessor.RETRY, 20);
        assertThat(sent).isEmpty();
        pass(1);
        respond(next(ONE, 1), 10);
        assertThat(outcomes).containsExactly("2: 20", "1: 10");
    }

    @Test
    void refused_batch_is_repeated_after_an_interval() {
        submit(1);
        respond(next(ONE, 1));
        assertThat(sent).isEmpty();
        pass(LeaseBatcher.INTERVAL_MILLIS);
        respond(next(ONE, 1), 10);
        assertThat(outcomes).containsExactly("1: 10");
    }

    @Test
    void batch_goes_to_a_new_leader_while_the_old_one_is_silent() {
        submit(1);
        Sent first = next(ONE, 1);
        leader = TWO;
        pass(LeaseBatcher.INTERVAL_MILLIS);
        respond(next(TWO, 1), 10);
        respond(first, 10);
        assertThat(outcomes).containsExactly("1: 10");
    }

    @Test
    void overdue_batch_goes_to_all_voters_and_a_late_response_counts() {
        submit(1);
        Sent first = next(ONE, 1);
        pass(1000);
        respond(next(TWO, 1));
        respond(first, 10);
        assertThat(outcomes).containsExactly("1: 10");
    }

    @Test
    void batches_in_flight_are_limited_and_each_request_has_its_own_timeout() {
        int count = LeaseBatcher.MAX_BATCHES * LeaseBatcher.MAX_BATCH_LEASES + 1;
        submit(new long[count]);
        assertThat(sent).hasSize(LeaseBatcher.MAX_BATCHES);
        pass(3000);
        submit(1);
        pass(5000);
        assertThat(outcomes).hasSize(count).containsOnly("0: TIMEOUT");
        respond(sent.getLast(), 10);
        assertThat(outcomes.getLast()).isEqualTo("1: 10");
    }
}
