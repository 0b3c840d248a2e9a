/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.consensus.ConsensusStatus;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.replication.admission.QuotaUsage;
import dev.nightjar.replication.maintenance.MaintenanceObserver;
import dev.nightjar.replication.maintenance.StoreMaintenance;
import dev.nightjar.replication.proposal.ManualScheduler;
import dev.nightjar.replication.testing.TestStore;
import dev.nightjar.state.lease.LeaseTable;
import dev.nightjar.state.lease.Lessor;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class NodeEventsTest {
    private static final MemberId ONE = new MemberId(1);
    private static final MemberId TWO = new MemberId(2);

    @TempDir
    Path directory;

    private MvccStore store;
    private Lessor lessor;
    private NodeEvents events;

    @BeforeEach
    void open() throws IOException {
        store = TestStore.open(directory);
        StoreMaintenance maintenance = new StoreMaintenance(
                store,
                () -> QuotaUsage.of(store, Long.MAX_VALUE, false),
                new ManualScheduler(),
                TestNodes.DEFAULT_COMPACTION,
                failure -> {},
                e -> false,
                () -> 0,
                MaintenanceObserver.NONE);
        lessor = new Lessor(store, new LeaseTable());
        events = new NodeEvents(
                ONE, lessor, term -> lessor.promote(term, () -> 0, 0), maintenance, _ -> {}, new CompletableFuture<>());
    }

    @AfterEach
    void close() throws IOException {
        store.close();
    }

    private long changesAfter(long term, @Nullable MemberId leader) {
        events.onLeaderChange(new ConsensusStatus(term, leader, ONE.equals(leader), false, 0, 0, 0));
        return events.leaderChanges();
    }

    @Test
    void leader_changes_are_counted_including_the_first_election() {
        assertThat(events.leaderChanges()).isZero();
        assertThat(changesAfter(1, null)).isZero();
        assertThat(changesAfter(1, ONE)).isEqualTo(1);
        assertThat(changesAfter(1, ONE)).isEqualTo(1);
        assertThat(changesAfter(2, TWO)).isEqualTo(2);
        assertThat(changesAfter(2, null)).isEqualTo(2);
        assertThat(changesAfter(3, TWO)).isEqualTo(3);
    }

    @Test
    void lessor_remembers_its_entries_in_flight_after_a_failed_transfer() {
        var _ = changesAfter(1, ONE);
        var _ = lessor.beginAppend(1, new Lessor.Changes(List.of(7L), List.of()));
        var _ = changesAfter(1, null);
        var _ = changesAfter(1, ONE);
        assertThat(lessor.renew(new Lessor.Barrier(1, false), 7)).isEqualTo(Lessor.RETRY);
        var _ = changesAfter(2, TWO);
        assertThat(lessor.leaderTerm()).isZero();
    }
}
