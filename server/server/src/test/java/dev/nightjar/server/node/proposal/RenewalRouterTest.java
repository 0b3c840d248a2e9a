/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.proposal;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.Result;
import dev.nightjar.server.peer.PeerException;
import dev.nightjar.server.peer.PeerException.Reason;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class RenewalRouterTest {
    private final ManualEventLoop loop = new ManualEventLoop();
    private final ArrayDeque<Batch> inFlight = new ArrayDeque<>();
    private final List<String> outcomes = new ArrayList<>();
    private final RenewalRouter.Batcher batcher =
            new RenewalRouter.Batcher((leases, callback) -> inFlight.add(new Batch(leases, callback)), loop);

    private record Batch(long[] leases, Consumer<Result> callback) {
        /** Each lease has a TTL of ten times its id. */
        void succeed() {
            callback.accept(
                    new Result.Renewed(LongStream.of(leases).map(id -> 10 * id).toArray()));
        }
    }

    private void renew(long... leases) {
        for (long lease : leases) {
            batcher.renew(lease, (ttl, error) -> outcomes.add(lease + ": " + (error == null ? ttl : error)));
        }
    }

    /** Returns the only batch in flight, after checking its leases. */
    private Batch sent(long... leases) {
        loop.run();
        assertThat(inFlight).hasSize(1);
        assertThat(inFlight.element().leases()).containsExactly(leases);
        return inFlight.remove();
    }

    @Test
    void renewals_that_arrive_while_a_batch_is_in_flight_form_the_next() {
        renew(1, 2);
        Batch first = sent(1, 2);
        renew(3);
        renew(4, 1);
        loop.run();
        assertThat(inFlight).isEmpty();
        assertThat(outcomes).isEmpty();
        first.succeed();
        assertThat(outcomes).containsExactly("1: 10", "2: 20");
        sent(3, 4, 1).succeed();
        assertThat(outcomes).endsWith("3: 30", "4: 40", "1: 10");
        loop.run();
        assertThat(inFlight).isEmpty();
        renew(5);
        sent(5).succeed();
    }

    @Test
    void batch_is_bounded() {
        int max = RenewalRouter.MAX_BATCH_LEASES;
        renew(LongStream.range(0, max + 2).toArray());
        sent(LongStream.range(0, max).toArray()).succeed();
        assertThat(outcomes).hasSize(max);
        sent(max, max + 1).succeed();
        assertThat(outcomes).hasSize(max + 2);
    }

    @Test
    void failure_affects_only_its_own_batch() {
        renew(1);
        Batch first = sent(1);
        renew(2);
        first.callback().accept(new Result.Failed(ApiError.TOO_MANY_REQUESTS));
        sent(2).succeed();
        assertThat(outcomes).containsExactly("1: " + ApiError.TOO_MANY_REQUESTS, "2: 20");
    }

    @Test
    void callback_that_throws_does_not_affect_the_others() {
        batcher.renew(1, (_, _) -> {
            throw new IllegalStateException("thrown on purpose");
        });
        renew(2);
        sent(1, 2).succeed();
        assertThat(outcomes).containsExactly("2: 20");
    }

    @Test
    void late_response_completes_a_renewal_once_although_the_fallback_has_started() {
        List<RenewalRouter.LeaseRenewer.Callback> fallbacks = new ArrayList<>();
        RenewalRouter.hedge(batcher, (_, callback) -> fallbacks.add(callback))
                .renew(1, (ttl, _) -> outcomes.add("1: " + ttl));
        Batch slow = sent(1);
        slow.callback().accept(new Result.Failed(ApiError.NO_LEADER));
        assertThat(outcomes).isEmpty();
        slow.succeed();
        fallbacks.getFirst().onComplete(99, null);
        assertThat(outcomes).containsExactly("1: 10");
    }

    @Test
    void request_is_resent_once_and_only_if_it_was_lost() {
        assertThat(sendAfterFailures(Reason.LOST)).isCompleted();
        assertThat(sendAfterFailures(Reason.LOST, Reason.LOST)).isCompletedExceptionally();
        assertThat(sendAfterFailures(Reason.REFUSED)).isCompletedExceptionally();
        assertThat(sendAfterFailures(Reason.UNREACHABLE)).isCompletedExceptionally();
    }

    private static CompletableFuture<ByteBuffer> sendAfterFailures(Reason... reasons) {
        var failures = new ArrayDeque<>(List.of(reasons));
        return RenewalRouter.resendIfLost(
                () -> failures.isEmpty()
                        ? CompletableFuture.completedFuture(ByteBuffer.allocate(0))
                        : CompletableFuture.failedFuture(new PeerException(failures.remove(), "no response", null)),
                Runnable::run);
    }
}
