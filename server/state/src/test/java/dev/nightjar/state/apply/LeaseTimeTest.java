/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.apply;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.state.apply.LeaseCommand.LeaseRenewals;
import dev.nightjar.state.apply.LeaseSimulation.Mutation;
import dev.nightjar.state.lease.Lessor;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Use {@code -Dnightjar.seeds=1000} for more simulations, which start at {@code nightjar.seed}. */
class LeaseTimeTest {
    private static final int DEFAULT_SEEDS = 60;
    private static final long HOUR = 3600;

    @TempDir
    Path directory;

    @AutoClose
    private TestStateMachine state;

    private long nowSeconds;
    private long term;

    @BeforeEach
    void open() throws IOException {
        state = new TestStateMachine(directory.resolve("store"));
        state.lessor.promote(++term, () -> 1000 * nowSeconds, 0);
    }

    @Test
    @Tag("full")
    @Tag("heavy")
    void no_simulated_lease_ends_early_or_lives_for_ever() throws IOException {
        long first = Long.getLong("nightjar.seed", 0);
        int seeds = Integer.getInteger("nightjar.seeds", Boolean.getBoolean("nightjar.fullSize") ? DEFAULT_SEEDS : 15);
        long renewals = 0;
        for (long seed = first; seed < first + seeds; seed++) {
            try (LeaseSimulation simulation = new LeaseSimulation(seed, Mutation.NONE, directory)) {
                assertThat(simulation.run()).as("-Dnightjar.seed=%d", seed).isEmpty();
                assertThat(simulation.remainingLeases())
                        .as("-Dnightjar.seed=%d", seed)
                        .isZero();
                renewals += simulation.renewals();
            }
        }
        assertThat(renewals).isGreaterThan(20L * seeds);
    }

    @ParameterizedTest
    @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "NONE")
    @Tag("fuzz")
    void simulation_finds_a_violation_if_a_rule_is_removed(Mutation mutation) throws IOException {
        List<String> violations = List.of();
        for (long seed = 0; seed < DEFAULT_SEEDS && violations.isEmpty(); seed++) {
            try (LeaseSimulation simulation = new LeaseSimulation(seed, mutation, directory)) {
                violations = simulation.run();
            }
        }
        assertThat(violations).isNotEmpty();
    }

    @ParameterizedTest
    @CsvSource({
        "10, 9, 10",
        "300, 299, 300",
        "301, 300, 151",
        "3600, 100, 3600",
        "3600, 1500, 2250",
        "3600, 1649, 2250",
        "3600, 3599, 300",
        "3600, 3600, 150"
    })
    void restart_leaves_a_short_lease_its_ttl_and_adds_at_most_five_minutes_to_a_long_one(
            long ttl, long elapsed, long remaining) throws IOException {
        grant(1, ttl);
        grant(2, 10 * HOUR); // keeps the checkpoints going
        pass(elapsed);
        restart();
        assertThat(timeToLive(1)).isEqualTo(remaining);
    }

    @Test
    void long_lease_at_its_deadline_has_time_left_for_a_reconnect() throws IOException {
        grant(1, HOUR);
        nowSeconds += 149;
        assertThat(renew(1)).isEqualTo(HOUR);
        pass(HOUR - 1);
        grant(2, 10); // logs the current time
        restart();
        assertThat(timeToLive(1)).isEqualTo(60);
    }

    @ParameterizedTest
    @ValueSource(longs = {10, 59, 200, 1000})
    void long_lease_ends_despite_regular_elections(long termSeconds) {
        grant(1, HOUR);
        while (timeToLive(1) > 0) {
            assertThat(nowSeconds).isLessThan((HOUR + 300) * 5 / 4);
            state.lessor.promote(++term, () -> 1000 * nowSeconds, 0);
            pass(termSeconds);
        }
    }

    @Test
    void short_leases_cause_no_entries() {
        grant(1, 300);
        grant(2, HOUR);
        var _ = state.apply(
                CommandType.LEASE_REVOKE,
                LeaseRevokeRequest.newBuilder().setID(2).build());
        long index = state.index();
        while (nowSeconds < HOUR) {
            pass(299);
            assertThat(renew(1)).isEqualTo(300);
        }
        assertThat(state.index()).isEqualTo(index);
    }

    @Test
    void checkpoints_do_not_grow_with_the_number_of_leases() {
        for (long id = 1; id <= 100_000; id++) {
            state.lessor.grant(id, HOUR, 0);
        }
        grant(-1, HOUR);
        long index = state.index();
        long bytes = state.store.sizeBytes();
        pass(HOUR);
        assertThat(state.index() - index).isEqualTo(24);
        assertThat(state.store.sizeBytes() - bytes).isBetween(1L, 4096L);
    }

    @Test
    void renewal_of_a_long_lease_is_logged_only_if_its_last_entry_does_not_cover_it() {
        grant(1, HOUR);
        pass(150);
        assertThat(renew(1)).isEqualTo(HOUR);
        assertThat(state.lessor.takeUnrecorded()).isEmpty();
        pass(1);
        assertThat(renew(1)).isEqualTo(Lessor.RETRY);
        long[] ids = state.lessor.takeUnrecorded();
        assertThat(renew(1)).isEqualTo(Lessor.RETRY);
        var _ = state.apply(new LeaseRenewals(ids, state.lessor.millis()));
        assertThat(renew(1)).isEqualTo(HOUR);
        assertThat(state.lessor.takeUnrecorded()).isEmpty();
    }

    @Test
    void renewal_waits_only_for_entries_that_may_have_granted_or_revoked_its_lease() {
        grant(1, 10);
        grant(2, 10);
        var _ = state.lessor.beginAppend(term, new Lessor.Changes(List.of(1L, 3L), List.of(2L)));
        assertThat(List.of(renew(1), renew(2), renew(3), renew(4)))
                .containsExactly(10L, Lessor.RETRY, Lessor.RETRY, Lessor.NOT_FOUND);
        assertThat(state.lessor.renew(new Lessor.Barrier(term, true), 2))
                .as("not committed")
                .isEqualTo(10);
    }

    @Test
    void grant_that_is_published_late_has_its_whole_ttl() {
        var _ = state.applyWithoutCommit(CommandType.LEASE_GRANT, new LeaseCommand(1, 5, 0));
        pass(13);
        assertThat(state.lessor.checkDeadlines()).isNull();
        state.commit();
        assertThat(timeToLive(1)).isEqualTo(5);
    }

    private void restart() throws IOException {
        state.close();
        nowSeconds += 10 * HOUR;
        open();
    }

    private void grant(long id, long ttlSeconds) {
        var _ = state.apply(CommandType.LEASE_GRANT, new LeaseCommand(id, ttlSeconds, state.lessor.millis()));
    }

    private long renew(long id) {
        return state.lessor.renew(new Lessor.Barrier(term, false), id);
    }

    private long timeToLive(long id) {
        return state.lessor.timeToLive(new Lessor.Barrier(term, false), id);
    }

    /** Lets time pass, with the checkpoints that fall due. */
    private void pass(long seconds) {
        for (long i = 0; i < seconds; i++) {
            nowSeconds++;
            if (state.lessor.isCheckpointDue()) {
                var _ = state.apply(CommandType.LEASE_CLOCK, new LeaseCommand(0, 0, state.lessor.millis()));
            }
        }
    }
}
