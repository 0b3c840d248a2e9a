/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import dev.nightjar.base.Supervisor;
import dev.nightjar.bootstrap.datadir.Corruption;
import dev.nightjar.bootstrap.handshake.MemberLostException;
import dev.nightjar.bootstrap.handshake.PeerIdentities.TermStart;
import dev.nightjar.consensus.ConsensusStatus;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.replication.maintenance.SnapshotTrigger;
import dev.nightjar.replication.maintenance.StoreMaintenance;
import dev.nightjar.state.lease.Lessor;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reacts to the state machine's events: it tracks leadership, promotes and demotes the lessor, triggers maintenance
 * and stops the member after a failure. Events arrive on the apply thread; the getters are thread-safe.
 */
final class NodeEvents implements NodeStateMachine.Listener {
    private static final Logger LOG = LoggerFactory.getLogger(NodeEvents.class);

    private final MemberId self;
    private final Lessor lessor;
    private final LongConsumer promoteLessor;
    private final StoreMaintenance maintenance;
    private final Consumer<TermStart> termListener;
    private final CompletableFuture<Throwable> stopped;
    private final CompletableFuture<Void> firstLeader = new CompletableFuture<>();
    private final AtomicLong leaderChanges = new AtomicLong();
    private volatile ConsensusStatus leadership = new ConsensusStatus(0, null, false, false, 0, 0, 0);
    private volatile @Nullable SnapshotTrigger snapshotTrigger;

    NodeEvents(
            MemberId self,
            Lessor lessor,
            LongConsumer promoteLessor,
            StoreMaintenance maintenance,
            Consumer<TermStart> termListener,
            CompletableFuture<Throwable> stopped) {
        this.self = self;
        this.lessor = lessor;
        this.promoteLessor = promoteLessor;
        this.maintenance = maintenance;
        this.termListener = termListener;
        this.stopped = stopped;
    }

    /** Enables automatic snapshots. The trigger can be created only after Raft has started. */
    void setSnapshotTrigger(SnapshotTrigger trigger) {
        snapshotTrigger = trigger;
    }

    @Override
    public void onTermStarted(TermStart start) {
        termListener.accept(start);
    }

    @Override
    public void onApplied(long index, long bytes, boolean allowsSnapshot) {
        maintenance.onApplied();
        SnapshotTrigger trigger = snapshotTrigger;
        if (trigger != null && allowsSnapshot) {
            trigger.onApplied(index, bytes);
        }
    }

    @Override
    public void onLeaderChange(ConsensusStatus status) {
        MemberId previous = leadership.leader();
        MemberId leader = status.leader();
        if (leader != null && !leader.equals(previous)) {
            leaderChanges.incrementAndGet();
        }
        // The lessor keeps its state within a term, which continues if a leadership transfer fails.
        if (lessor.leaderTerm() != status.term()) {
            if (status.isLeader()) {
                promoteLessor.accept(status.term());
            } else {
                lessor.demote();
            }
        }
        // These are etcd's messages, which tools search for.
        if (leader == null && previous != null) {
            LOG.info("raft.node: {} lost leader {} at term {}", self, previous, status.term());
        } else if (leader != null && previous == null) {
            LOG.info("raft.node: {} elected leader {} at term {}", self, leader, status.term());
        } else if (leader != null && !leader.equals(previous)) {
            LOG.info("raft.node: {} changed leader from {} to {} at term {}", self, previous, leader, status.term());
        }
        leadership = status;
        if (leader != null) {
            firstLeader.complete(null);
        }
    }

    @Override
    public void onError(Throwable failure) {
        Supervisor.reportIfError(failure);
        if (!stopped.isDone()) {
            Throwable cause = MemberLostException.wrapIfDataLoss(failure);
            // Log first, because the process may exit as soon as the future completes.
            try {
                LOG.atError()
                        .setCause(cause)
                        .addKeyValue("error", Corruption.describe(cause))
                        .log("stopping member after a fatal error");
            } finally {
                stopped.complete(cause);
            }
        }
    }

    @Nullable
    MemberId leader() {
        return leadership.leader();
    }

    boolean isLeader() {
        return leadership.isLeader();
    }

    long term() {
        return leadership.term();
    }

    long leaderChanges() {
        return leaderChanges.get();
    }

    /** Completes when a leader is known for the first time. */
    CompletableFuture<Void> firstLeader() {
        return firstLeader;
    }
}
