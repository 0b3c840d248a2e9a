/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.proposal;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.CommandType;
import dev.nightjar.core.apply.Result;
import dev.nightjar.core.lease.LeaseTable;
import dev.nightjar.core.lease.Lessor;
import dev.nightjar.core.mvcc.MvccStore;
import dev.nightjar.server.TestStore;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LeaseExpirerTest {
    private static final int LEASES = 1000;

    @TempDir
    Path directory;

    private final ArrayDeque<PendingWrite> log = new ArrayDeque<>();
    private final List<Long> terms = new ArrayList<>();
    private long nanos;
    private MvccStore store;
    private Lessor lessor;
    private LeaseExpirer expirer;

    @BeforeEach
    void open() throws IOException {
        LeaseTable leases = new LeaseTable();
        store = TestStore.open(directory, leases);
        lessor = new Lessor(store, leases);
        lessor.promote(1, () -> nanos);
        expirer = new LeaseExpirer(lessor, () -> nanos, this::propose, Runnable::run);
        for (long id = 1; id <= LEASES; id++) {
            lessor.grant(id, 2, 0);
        }
    }

    @AfterEach
    void close() throws IOException {
        store.commit(1, 1);
        store.close();
    }

    private void propose(long term, List<PendingWrite> writes) {
        terms.add(term);
        log.addAll(writes);
    }

    /** Advances the clock without applying anything. */
    private void stall(long millis) {
        nanos += TimeUnit.MILLISECONDS.toNanos(millis);
        expirer.tick();
    }

    /** Advances the clock and applies the resulting clock command. */
    private void advance(long millis) {
        stall(millis);
        applyClock(lessor.millis());
    }

    private void applyClock(long timestamp) {
        for (PendingWrite write : List.copyOf(log)) {
            if (write.type() == CommandType.LEASE_CLOCK) {
                log.remove(write);
                lessor.applyTimestamp(timestamp);
                write.finish(new Result.Leased(1, 0));
            }
        }
    }

    private long expiriesInFlight() {
        return log.stream()
                .filter(write -> write.type() == CommandType.LEASE_EXPIRE)
                .count();
    }

    @Test
    void timestamps_are_proposed_while_leases_exist() {
        stall(400);
        assertThat(log).isEmpty();
        stall(200);
        stall(200);
        assertThat(log).extracting(PendingWrite::type).containsExactly(CommandType.LEASE_CLOCK);
    }

    @Test
    void deadline_does_not_wait_for_the_next_regular_clock_command() {
        advance(2000);
        assertThat(expiriesInFlight()).isZero();
        advance(250);
        assertThat(expiriesInFlight()).isPositive();
    }

    @Test
    void nothing_expires_until_a_timestamp_after_the_deadline_is_applied() {
        stall(600);
        stall(13_000);
        applyClock(600);
        assertThat(expiriesInFlight()).isZero();
        advance(100);
        assertThat(expiriesInFlight()).isPositive();
    }

    @Test
    void grant_that_is_applied_late_has_its_whole_ttl() {
        stall(13_000);
        lessor.grant(-1, 5, 0);
        assertThat(lessor.remainingMillis(Objects.requireNonNull(lessor.find(-1))))
                .isEqualTo(5000);
    }

    @Test
    void commands_carry_the_term_in_which_they_were_decided() {
        advance(600);
        lessor.demote();
        advance(5000);
        lessor.promote(4, () -> nanos);
        advance(5000);
        assertThat(terms).containsExactly(1L, 4L, 4L);
    }

    @Test
    void expiries_in_flight_are_bounded() {
        advance(5000);
        assertThat(expiriesInFlight()).isEqualTo(LeaseExpirer.MAX_EXPIRIES_IN_FLIGHT);
        advance(1000);
        assertThat(expiriesInFlight()).isEqualTo(LeaseExpirer.MAX_EXPIRIES_IN_FLIGHT);
        long expired = 0;
        while (!log.isEmpty()) {
            lessor.remove(Objects.requireNonNull(lessor.find(++expired)));
            log.remove().finish(new Result.Leased(1, 0));
        }
        assertThat(expired).isEqualTo(LEASES);
        assertThat(expirer.expiredCount()).isEqualTo(LEASES);
    }

    @Test
    void lease_that_was_renewed_after_its_expiry_failed_gets_its_whole_ttl() {
        advance(5000);
        List<PendingWrite> late = List.copyOf(log);
        log.clear();
        lessor.all().forEach(lease -> lessor.recordRenewal(lease, 5000));
        late.forEach(write -> write.fail(ApiError.CORRUPT));
        advance(1500);
        assertThat(expiriesInFlight()).isZero();
        advance(2000);
        assertThat(expiriesInFlight()).isEqualTo(LeaseExpirer.MAX_EXPIRIES_IN_FLIGHT);
    }

    @Test
    void failed_expiries_are_retried_after_a_backoff() {
        advance(5000);
        while (!log.isEmpty()) {
            log.remove().fail(ApiError.CORRUPT);
        }
        advance(500);
        assertThat(expiriesInFlight()).isZero();
        advance(1000);
        assertThat(expiriesInFlight()).isEqualTo(LeaseExpirer.MAX_EXPIRIES_IN_FLIGHT);
    }
}
