/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.proposal;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.common.TaskRunner;
import dev.nightjar.common.ThreadTracker;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.Result;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class RenewalRouterTest {
    @AutoClose
    private final TaskRunner tasks = new TaskRunner(new ThreadTracker(), "test");

    private final BlockingQueue<Runnable> loop = new LinkedBlockingQueue<>();
    private final ArrayDeque<Batch> direct = new ArrayDeque<>();
    private final ArrayDeque<Batch> proposed = new ArrayDeque<>();
    private final List<String> outcomes = new ArrayList<>();
    private RenewalRouter.LeaseRenewer renewer = newRenewer(Duration.ofMinutes(10));

    private final class Batch {
        final long[] leases;
        final CompletableFuture<Result> result = new CompletableFuture<>();

        Batch(long[] leases, ArrayDeque<Batch> route) {
            this.leases = leases;
            route.add(this);
        }

        /** Each lease has a TTL of ten times its ID. */
        void succeed() {
            result.complete(
                    new Result.Renewed(LongStream.of(leases).map(id -> 10 * id).toArray()));
            runReadyTasks();
        }

        void fail(ApiError error) {
            result.complete(new Result.Failed(error));
            runReadyTasks();
        }
    }

    private RenewalRouter.LeaseRenewer newRenewer(Duration timeout) {
        return new RenewalRouter.Renewer(
                leases -> new Batch(leases, direct).result,
                leases -> new Batch(leases, proposed).result,
                loop::add,
                tasks,
                timeout,
                timeout);
    }

    private void runReadyTasks() {
        for (Runnable task = loop.poll(); task != null; task = loop.poll()) {
            task.run();
        }
    }

    private void renew(long... leases) {
        for (long lease : leases) {
            renewer.renew(lease, (ttl, error) -> outcomes.add(lease + ": " + (error == null ? ttl : error)));
        }
    }

    /** Waits for the next batch on a route, and checks its leases. */
    private Batch next(ArrayDeque<Batch> route, long... leases) throws InterruptedException {
        while (route.isEmpty()) {
            loop.take().run();
        }
        assertThat(route.element().leases).containsExactly(leases);
        return route.remove();
    }

    @Test
    void renewals_that_arrive_while_a_batch_is_in_flight_form_the_next() throws Exception {
        renew(1, 2);
        Batch first = next(direct, 1, 2);
        renew(3, 4, 1);
        runReadyTasks();
        assertThat(direct).isEmpty();
        first.succeed();
        assertThat(outcomes).containsExactly("1: 10", "2: 20");
        next(direct, 3, 4, 1).succeed();
        assertThat(outcomes).endsWith("3: 30", "4: 40", "1: 10");
        renew(5);
        next(direct, 5).succeed();
        assertThat(proposed).isEmpty();
    }

    @Test
    void batch_is_bounded() throws Exception {
        int max = RenewalRouter.MAX_BATCH_LEASES;
        renew(LongStream.range(0, max + 2).toArray());
        next(direct, LongStream.range(0, max).toArray()).succeed();
        assertThat(outcomes).hasSize(max);
        next(direct, max, max + 1).succeed();
        assertThat(outcomes).hasSize(max + 2);
    }

    @Test
    void callback_that_throws_does_not_affect_the_others() throws Exception {
        renewer.renew(1, (_, _) -> {
            throw new IllegalStateException("thrown on purpose");
        });
        renew(2);
        next(direct, 1, 2).succeed();
        assertThat(outcomes).containsExactly("2: 20");
    }

    @Test
    void first_route_is_repeated_while_the_proposal_is_in_doubt() throws Exception {
        renew(1);
        for (int i = 0; i < 3; i++) {
            next(direct, 1).fail(ApiError.NO_LEADER);
        }
        Batch inDoubt = next(proposed, 1);
        next(direct, 1).succeed();
        inDoubt.fail(ApiError.TIMEOUT);
        assertThat(outcomes).containsExactly("1: 10");
        assertThat(proposed).isEmpty();
    }

    @Test
    void failure_of_the_proposal_ends_only_its_own_renewals() throws Exception {
        renew(1);
        next(direct, 1).fail(ApiError.NO_LEADER);
        Batch repeated = next(direct, 1);
        renew(2);
        next(proposed, 1).fail(ApiError.TIMEOUT);
        repeated.fail(ApiError.NO_LEADER);
        next(direct, 2).succeed();
        assertThat(outcomes).containsExactly("1: " + ApiError.TIMEOUT, "2: 20");
    }

    @Test
    void batch_without_a_response_holds_up_neither_route_and_may_still_succeed() throws Exception {
        renewer = newRenewer(Duration.ofMillis(10));
        renew(1);
        Batch slow = next(direct, 1);
        Batch inDoubt = next(proposed, 1);
        renew(2);
        var _ = next(direct, 2);
        next(proposed, 2).succeed();
        slow.succeed();
        inDoubt.succeed();
        assertThat(outcomes).containsExactly("2: 20", "1: 10");
    }
}
