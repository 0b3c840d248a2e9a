/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node;

import dev.nightjar.consensus.ConsensusStatus;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.core.lease.Lessor;
import dev.nightjar.core.mvcc.MvccStore;
import dev.nightjar.server.node.datadir.Corruption;
import dev.nightjar.server.node.datadir.MemberLostException;
import dev.nightjar.server.node.datadir.PeerHello;
import dev.nightjar.server.node.maintenance.SnapshotTrigger;
import dev.nightjar.server.node.maintenance.StoreMaintenance;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What happens to a member besides its entries: leaders come and go, snapshots and compactions fall due, it fails. The
 * apply thread reports, any thread asks.
 */
public final class NodeEvents implements NodeStateMachine.Listener {
    private static final Logger LOG = LoggerFactory.getLogger(NodeEvents.class);

    private final MemberId self;
    private final MvccStore store;
    private final Lessor lessor;
    private final StoreMaintenance maintenance;
    private final CompletableFuture<Void> led = new CompletableFuture<>();
    private final CompletableFuture<Throwable> stopped;
    private long compactedRevision;
    private volatile long leaderChanges;
    private volatile ConsensusStatus leadership = new ConsensusStatus(0, null, false, false, 0, 0, 0);
    private volatile @Nullable SnapshotTrigger snapshots;
    private volatile Consumer<PeerHello.TermStart> termListener = _ -> {};
    private final Queue<CompletableFuture<Void>> sealing = new ConcurrentLinkedQueue<>();

    /** @param stopped is completed with the reason when the member cannot go on */
    NodeEvents(
            MemberId self,
            MvccStore store,
            Lessor lessor,
            StoreMaintenance maintenance,
            CompletableFuture<Throwable> stopped) {
        this.self = self;
        this.store = store;
        this.lessor = lessor;
        this.maintenance = maintenance;
        this.stopped = stopped;
        this.compactedRevision = store.compactedRevision();
    }

    /** Sets the receiver of {@link #termStarted}. */
    void onTermStarted(Consumer<PeerHello.TermStart> listener) {
        termListener = listener;
    }

    @Override
    public void termStarted(PeerHello.TermStart start) {
        termListener.accept(start);
    }

    /** From now on snapshots are taken. */
    void takeSnapshots(SnapshotTrigger trigger) {
        snapshots = trigger;
    }

    /**
     * The store's files are to end at the next entry, so that all of what they hold can be packed. Any thread; whoever
     * asks has an entry on its way, which also bounds how many ask.
     *
     * @return completes, on the apply thread, when they do
     */
    public CompletableFuture<Void> sealAtNextEntry() {
        CompletableFuture<Void> sealed = new CompletableFuture<>();
        sealing.add(sealed);
        return sealed;
    }

    @Override
    public void applied(long index, long bytes) {
        sealIfAsked();
        SnapshotTrigger trigger = snapshots;
        if (trigger != null) {
            trigger.applied(index, bytes);
        }
        if (store.compactedRevision() != compactedRevision) {
            compactedRevision = store.compactedRevision();
            maintenance.scheduleCompaction();
        }
    }

    private void sealIfAsked() {
        CompletableFuture<Void> first = sealing.poll();
        if (first != null) {
            store.cut();
            for (CompletableFuture<Void> sealed = first; sealed != null; sealed = sealing.poll()) {
                sealed.complete(null);
            }
        }
    }

    @Override
    public void leaderChanged(ConsensusStatus status) {
        if (status.leader() != null && !status.leader().equals(leadership.leader())) {
            // One writer; in between there may have been none, and then the same one counts again.
            long before = leaderChanges;
            leaderChanges = before + 1;
        }
        if (status.leading() && lessor.leaderTerm() != status.term()) {
            lessor.lead(status.term(), System::nanoTime);
        } else if (!status.leading()) {
            lessor.follow();
        }
        tellLeader(leadership.leader(), status);
        leadership = status;
        if (status.leader() != null) {
            led.complete(null);
        }
    }

    /** In etcd's words, which tools look for. */
    private void tellLeader(@Nullable MemberId before, ConsensusStatus status) {
        MemberId leader = status.leader();
        if (leader == null && before != null) {
            LOG.info("raft.node: {} lost leader {} at term {}", self, before, status.term());
        } else if (leader != null && before == null) {
            LOG.info("raft.node: {} elected leader {} at term {}", self, leader, status.term());
        } else if (leader != null && !leader.equals(before)) {
            LOG.info("raft.node: {} changed leader from {} to {} at term {}", self, before, leader, status.term());
        }
    }

    @Override
    public void failed(Throwable failure) {
        if (!stopped.isDone()) {
            Throwable cause = MemberLostException.explain(failure);
            // Log first, as the process may end at once.
            LOG.atError()
                    .setCause(cause)
                    .addKeyValue("error", Corruption.describe(cause))
                    .log("the member cannot go on");
            stopped.complete(cause);
        }
    }

    /** The newest change of leader or term. */
    public ConsensusStatus leadership() {
        return leadership;
    }

    /** How often a leader has appeared, the first one included. */
    long leaderChanges() {
        return leaderChanges;
    }

    /** Completes when a leader is known. */
    CompletableFuture<Void> led() {
        return led;
    }

    /** Completes when the member cannot go on. */
    CompletableFuture<Throwable> stopped() {
        return stopped;
    }
}
