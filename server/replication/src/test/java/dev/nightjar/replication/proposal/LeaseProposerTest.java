/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.proposal;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.replication.testing.TestStore;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.LeaseCommand.LeaseRenewals;
import dev.nightjar.state.apply.Result;
import dev.nightjar.state.lease.LeaseTable;
import dev.nightjar.state.lease.Lessor;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LeaseProposerTest {
    private static final int LEASES = 1000;

    @TempDir
    Path directory;

    private final ArrayDeque<PendingWrite> log = new ArrayDeque<>();
    private final List<Long> terms = new ArrayList<>();
    private CompletableFuture<Boolean> barrier = CompletableFuture.completedFuture(true);
    private long nanos;
    private MvccStore store;
    private Lessor lessor;
    private LeaseProposer proposer;

    @BeforeEach
    void open() throws IOException {
        LeaseTable leases = new LeaseTable();
        store = TestStore.open(directory, leases);
        lessor = new Lessor(store, leases);
        lessor.promote(1, () -> nanos / 1_000_000, 0);
        proposer = new LeaseProposer(lessor, () -> nanos, this::propose, _ -> barrier, Runnable::run);
        for (long id = 1; id <= LEASES; id++) {
            lessor.grant(id, 2, 0);
        }
        lessor.startGranted();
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
    private void advance(long millis) {
        nanos += TimeUnit.MILLISECONDS.toNanos(millis);
        proposer.tick();
    }

    private long expiriesInFlight() {
        return log.stream()
                .filter(write -> write.type() == CommandType.LEASE_EXPIRE)
                .count();
    }

    @Test
    void nothing_is_proposed_before_the_deadline() {
        advance(2000);
        assertThat(log).isEmpty();
        advance(250);
        assertThat(expiriesInFlight()).isPositive();
    }

    @Test
    void leader_without_a_quorum_decides_no_expiry() {
        barrier = new CompletableFuture<>();
        advance(5000);
        barrier.completeExceptionally(new TimeoutException());
        assertThat(log).isEmpty();
        assertThat(lessor.renew(new Lessor.Barrier(1, true), 1)).isEqualTo(2);
    }

    @Test
    void barrier_counts_only_in_its_term() {
        barrier = new CompletableFuture<>();
        advance(5000);
        lessor.promote(4, () -> nanos / 1_000_000, 0);
        barrier.complete(true);
        assertThat(log).isEmpty();
        advance(5000);
        assertThat(terms).containsExactly(4L);
    }

    @Test
    void renewals_that_arrive_during_a_checkpoint_share_the_next_entry() {
        List.copyOf(lessor.all()).forEach(lessor::remove);
        List<Long> ids = List.of(1L, 2L);
        ids.forEach(id -> lessor.grant(id, 3600, 0));
        advance(200_000);
        ids.forEach(id -> lessor.renew(new Lessor.Barrier(1, true), id));
        proposer.wake();
        assertThat(log).extracting(PendingWrite::type).containsExactly(CommandType.LEASE_CLOCK);
        log.remove().finish(new Result.Leased(1, 0));
        assertThat(log.remove().body()).isEqualTo(new LeaseRenewals(new long[] {1, 2}, Lessor.NO_TIME).encode());
    }

    @Test
    void expiries_in_flight_are_bounded() {
        advance(5000);
        assertThat(expiriesInFlight()).isEqualTo(LeaseProposer.MAX_EXPIRIES_IN_FLIGHT);
        advance(1000);
        assertThat(expiriesInFlight()).isEqualTo(LeaseProposer.MAX_EXPIRIES_IN_FLIGHT);
        long expired = 0;
        while (!log.isEmpty()) {
            lessor.remove(Objects.requireNonNull(lessor.find(++expired)));
            log.remove().finish(new Result.Leased(1, 0));
        }
        assertThat(expired).isEqualTo(LEASES);
        assertThat(proposer.expiredCount()).isEqualTo(LEASES);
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
        assertThat(expiriesInFlight()).isEqualTo(LeaseProposer.MAX_EXPIRIES_IN_FLIGHT);
    }
}
