/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.wire.RequestBudget.Account;
import dev.nightjar.wire.RequestBudget.Reservation;
import io.netty.channel.embedded.EmbeddedChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class RequestBudgetTest {
    private static final int MIB = 1 << 20;

    private final EmbeddedChannel loop = new EmbeddedChannel();
    private final List<String> evicted = new ArrayList<>();
    private long nowNanos;

    /** Each pool has 16 MiB for authenticated connections, and 4 MiB for the others. */
    private final RequestBudget budget = new RequestBudget(
            new RequestBudget.Limits(18 * MIB, 24 * MIB, MIB),
            new RequestBudget.Limits(9 * MIB / 2, 6 * MIB, MIB),
            () -> nowNanos);

    @BeforeEach
    void freezeTime() {
        loop.freezeTime();
    }

    private void advance(long millis) {
        nowNanos += TimeUnit.MILLISECONDS.toNanos(millis);
        loop.advanceTimeBy(millis, TimeUnit.MILLISECONDS);
        loop.runPendingTasks();
    }

    private Account anonymous(String name) {
        return budget.open(loop.eventLoop(), name, () -> evicted.add(name));
    }

    private Account user(String name) {
        Account account = anonymous(name);
        account.markAuthenticated("");
        return account;
    }

    private Reservation hold(Account account, String name, int bytes) {
        Reservation reservation = account.reserve(() -> evicted.add(name));
        assertThat(reservation.tryResize(bytes)).as(name).isTrue();
        return reservation;
    }

    @Test
    void one_connection_is_limited_to_half_of_a_pool_without_eviction() {
        Account greedy = user("greedy");
        assertThat(greedy.tryOpenCall(8 * MIB)).isTrue();
        assertThat(greedy.tryOpenCall(1)).isFalse();
        Reservation requests = hold(greedy, "requests", 8 * MIB);
        assertThat(greedy.reserve(() -> {}).tryResize(1)).isFalse();
        assertThat(user("other").tryOpenCall(MIB)).isTrue();
        advance(1);
        assertThat(evicted).isEmpty();
        assertThat(budget.rejections()).isEqualTo(2);

        requests.release();
        greedy.close();
        assertThat(budget.usedBytes()).isEqualTo(MIB);
    }

    @Test
    void flood_of_one_user_does_not_evict_the_quiet_connection_of_another() {
        Account quiet = anonymous("quiet");
        quiet.markAuthenticated("root");
        assertThat(quiet.tryOpenCall(20 << 10)).isTrue();
        advance(60_000);
        for (int i = 0; i < 1030; i++) {
            assertThat(user("flood").tryOpenCall(16 << 10)).isTrue();
            advance(1);
        }
        assertThat(evicted).containsOnly("flood");
    }

    @Test
    void stalled_requests_are_evicted_for_a_new_one() {
        for (int i = 0; i < 32; i++) {
            var _ = hold(user("u"), "stalled " + i, MIB / 2);
            advance(100);
        }
        var _ = hold(user("new"), "new", MIB);
        advance(1);
        assertThat(evicted)
                .containsExactly("stalled 0", "stalled 1", "stalled 2", "stalled 3", "stalled 4", "stalled 5");
    }

    @Test
    void victim_that_makes_progress_is_not_evicted() {
        Reservation first = hold(anonymous("a"), "first", MIB);
        for (int i = 0; i < 4; i++) {
            advance(100);
            var _ = hold(anonymous("a"), "later " + i, MIB);
        }
        first.markProgress();
        advance(1);
        assertThat(evicted).containsExactly("later 0");
    }

    @Test
    void idle_connections_are_evicted_before_a_larger_busy_one() {
        Account busy = user("busy");
        assertThat(busy.tryOpenCall(4 * MIB)).isTrue();
        for (int i = 0; i < 200; i++) {
            assertThat(user("idle").tryOpenCall(64 << 10)).isTrue();
            advance(10);
            busy.closeCall(0);
        }
        assertThat(evicted).containsOnly("idle");
    }

    @Test
    void unauthenticated_connections_cannot_displace_authenticated_ones() {
        Account user = user("user");
        var _ = hold(user, "user's request", 4 * MIB);
        advance(5000);
        for (int i = 0; i < 100; i++) {
            var _ = anonymous("a").reserve(() -> evicted.add("anonymous")).tryResize(MIB);
            advance(10);
        }
        assertThat(evicted).containsOnly("anonymous");
        var _ = hold(user, "another", 4 * MIB);
    }

    @Test
    void only_small_requests_are_admitted_above_the_hard_limit() {
        for (int i = 0; i < 5; i++) {
            var _ = hold(anonymous("a"), "large", MIB);
        }
        assertThat(anonymous("a").reserve(() -> {}).tryResize(MIB)).isFalse();
        var _ = hold(anonymous("a"), "smaller", 650_000);
        var _ = hold(anonymous("a"), "smaller still", 250_000);
        assertThat(anonymous("a").reserve(() -> {}).tryResize(100_000)).isFalse();
        var _ = hold(anonymous("a"), "small", 1000);
    }

    @Test
    void in_flight_writes_are_exempt_from_eviction_and_do_not_evict_others() {
        var _ = hold(user("u"), "bystander", 1000);
        for (int i = 0; i < 20; i++) {
            assertThat(user("u").reserve(() -> evicted.add("write")).tryRetain(MIB))
                    .isTrue();
            advance(100);
        }
        assertThat(evicted).isEmpty();

        advance(10_000);
        var _ = hold(user("u"), "new", 1000);
        advance(1);
        assertThat(evicted).containsOnly("write");
    }

    @Test
    void cancelled_request_stays_charged_while_it_may_be_queued() {
        Reservation request = user("u").reserve(() -> {});
        assertThat(request.tryRetain(MIB)).isTrue();
        request.releaseWhenProcessed();
        advance(9_999);
        assertThat(budget.usedBytes()).isEqualTo(MIB);
        advance(1);
        assertThat(budget.usedBytes()).isZero();
    }

    @Test
    void one_request_fits_regardless_of_heap_size() {
        var limits = new RequestBudget.Limits(1000, 1000, MIB);
        RequestBudget tiny = new RequestBudget(limits, limits, () -> 0);
        assertThat(tiny.open(loop.eventLoop(), "a", () -> {}).reserve(() -> {}).tryResize(MIB))
                .isTrue();
    }
}
