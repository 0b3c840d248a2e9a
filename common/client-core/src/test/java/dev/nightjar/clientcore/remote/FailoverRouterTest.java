/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.remote;

import static dev.nightjar.clientcore.SimulatedScheduler.SEED;
import static dev.nightjar.clientcore.remote.FakeCluster.FAILOVER_TIMEOUT;
import static dev.nightjar.clientcore.remote.FakeCluster.REQUEST_TIMEOUT;
import static dev.nightjar.clientcore.remote.FakeCluster.TICK;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.Op;
import dev.nightjar.OutcomeUnknownException;
import dev.nightjar.Store;
import dev.nightjar.UnavailableException;
import dev.nightjar.clientcore.SimulatedScheduler;
import dev.nightjar.clientcore.remote.FakeMember.State;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The choice of a member, and what happens to requests when it changes. */
class FailoverRouterTest {
    private final FakeCluster cluster = new FakeCluster(SEED);
    private final SimulatedScheduler clock = cluster.clock;
    private final FakeHistory history = cluster.history;
    private final FakeMember first = cluster.members.get(0);
    private final FakeMember second = cluster.members.get(1);
    private final Store store = cluster.store;

    @AfterEach
    void close() {
        cluster.close();
    }

    @Test
    void healthy_member_is_kept_and_no_other_is_contacted() {
        clock.advance(ofMinutes(1));
        assertThat(cluster.members).map(member -> member.openedChannels).containsExactly(1, 0, 0);
        assertThat(cluster.connectionStates).containsExactly(true);
    }

    @ParameterizedTest
    @EnumSource(names = {"DEAD", "SILENT", "LEADERLESS"})
    void bad_endpoints_neither_block_the_start_nor_fail_a_write(State fault) {
        first.state = fault;
        second.state = fault;
        var _ = store.put("key", "value");
        assertThat(clock.elapsed()).isLessThan(ofSeconds(1));
        assertThat(history.keys()).containsExactly("key");
    }

    @ParameterizedTest
    @CsvSource({"DEAD, 200", "LEADERLESS, 400", "SILENT, 3300"})
    void failed_member_is_replaced_and_its_read_is_repeated(State fault, long withinMillis) {
        connect();
        first.state = fault;
        var read = store.async().get("key");
        clock.advance(ofMillis(withinMillis));
        assertThat(cluster.router.endpoint()).contains(second.endpoint);

        clock.advance(ofSeconds(1));
        assertThat(read).isCompleted();
        assertThat(cluster.connectionStates).containsExactly(true, false, true);
        assertThat(cluster.members).map(FakeMember::openChannels).containsExactly(0L, 1L, 0L);
    }

    @ParameterizedTest
    @EnumSource(names = {"DEAD", "SILENT"})
    void write_whose_response_is_lost_is_not_sent_to_the_next_member(State fault) {
        connect();
        var write = store.async().put("key", "value");
        clock.advance(TICK);
        first.state = fault;
        clock.advance(REQUEST_TIMEOUT.dividedBy(2));
        assertThat(write.exceptionNow()).isInstanceOf(OutcomeUnknownException.class);
        assertThat(history.keys()).containsExactly("key");
    }

    @ParameterizedTest
    @EnumSource(names = {"DEAD", "LEADERLESS"})
    void write_that_had_no_effect_is_sent_to_the_next_member(State fault) {
        connect();
        first.state = fault;
        var _ = store.put("key", "value");
        assertThat(history.keys()).containsExactly("key");
    }

    @Test
    void upload_continues_on_the_member_that_was_left() {
        connect();
        first.state = State.SILENT;
        var upload = store.async().put("key", "x".repeat(16 << 10));
        clock.advance(REQUEST_TIMEOUT.minusSeconds(1));
        assertThat(cluster.router.endpoint()).contains(second.endpoint);

        first.state = State.HEALTHY;
        clock.advance(ofSeconds(1));
        assertThat(upload).isCompleted();
        assertThat(first.openChannels()).isZero();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void late_health_check_is_excused_by_writes_but_not_by_serializable_reads(boolean writes) {
        connect();
        first.holdsHealthChecks = true;
        for (int i = 0; i < 20; i++) {
            if (writes) {
                var _ = store.put("key", "value");
            } else {
                var _ = store.range(Op.get("key").withSerializable());
            }
            clock.advance(FAILOVER_TIMEOUT.dividedBy(2));
        }
        assertThat(cluster.router.endpoint()).contains(writes ? first.endpoint : second.endpoint);
    }

    @Test
    void silent_member_is_not_left_while_no_other_works() {
        connect();
        cluster.setAll(State.SILENT);
        var write = store.async().put("key", "value");
        clock.advance(ofSeconds(6));
        assertThat(cluster.router.endpoint()).isEmpty();

        first.state = State.HEALTHY;
        clock.advance(ofSeconds(1));
        assertThat(write).isCompleted();
        assertThat(cluster.connectionStates).containsExactly(true, false, true);
    }

    @ParameterizedTest
    @EnumSource(names = {"DEAD", "SILENT"})
    void serializable_read_fails_over_without_a_quorum(State fault) {
        history.put("key");
        cluster.setAll(State.LEADERLESS);
        assertThatThrownBy(() -> store.get("key")).hasMessageContaining("no leader");
        first.state = fault;
        assertThat(store.range(Op.get("key").withSerializable()).entries()).hasSize(1);
        assertThat(cluster.connectionStates).isEmpty();
    }

    @Test
    void request_that_was_forwarded_to_an_old_leader_is_repeated() {
        connect();
        var read = store.async().get("key");
        first.silenceCalls();
        history.term++;
        clock.advance(FAILOVER_TIMEOUT);
        assertThat(read).isCompleted();
        assertThat(cluster.connectionStates).containsExactly(true);
    }

    @Test
    void dead_cluster_is_reported_and_tried_with_backoff_until_it_starts() {
        cluster.setAll(State.DEAD);
        assertThatThrownBy(() -> store.put("early", "value"))
                .isExactlyInstanceOf(UnavailableException.class)
                .hasMessageContainingAll(first.endpoint.toString(), second.endpoint.toString());
        assertThat(first.openedChannels).isBetween(10, 25);

        second.state = State.HEALTHY;
        var _ = store.withTimeout(ofSeconds(2)).put("late", "value");
        assertThat(history.keys()).containsExactly("late");
    }

    @ParameterizedTest
    @CsvSource({"true, 1, true", "true, 2, false", "false, 1, false"})
    void advertised_member_is_used_only_with_discovery_and_in_the_same_cluster(
            boolean discovery, long clusterId, boolean used) {
        try (var other = new FakeCluster(SEED, 1, discovery)) {
            other.members.subList(1, 3).forEach(member -> member.clusterId = clusterId);
            other.clock.advance(ofSeconds(1));
            other.members.getFirst().state = State.DEAD;
            other.clock.advance(ofSeconds(5));
            assertThat(other.router.isConnected()).isEqualTo(used);
        }
    }

    @Test
    void closing_ends_the_search_and_fails_open_calls() {
        connect();
        cluster.setAll(State.SILENT);
        var read = store.async().get("key");
        var write = store.async().put("key", "value");
        clock.advance(ofSeconds(5));
        cluster.close();
        assertThat(read.exceptionNow()).hasMessage("the client is closed");
        assertThat(write.exceptionNow()).isInstanceOf(OutcomeUnknownException.class);
    }

    /** Returns between two health checks, and between two ticks. */
    private void connect() {
        clock.advance(ofMillis(1502));
        assertThat(cluster.router.endpoint()).contains(first.endpoint);
    }
}
