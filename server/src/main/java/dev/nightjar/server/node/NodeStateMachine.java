/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node;

import dev.nightjar.common.fs.FileSystem;
import dev.nightjar.consensus.ConsensusStatus;
import dev.nightjar.consensus.LostStateException;
import dev.nightjar.consensus.StateMachine;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.Applier;
import dev.nightjar.core.apply.Result;
import dev.nightjar.core.mvcc.MvccStore;
import dev.nightjar.core.storage.FrameInfo;
import dev.nightjar.core.storage.RecordStore.PendingCheckpoint;
import dev.nightjar.core.storage.log.Checkpoint;
import dev.nightjar.server.node.datadir.PeerHello;
import dev.nightjar.server.node.maintenance.MaintenanceObserver;
import dev.nightjar.server.node.proposal.Completions;
import dev.nightjar.server.node.proposal.ForwardedEntry;
import dev.nightjar.server.node.proposal.LeaderProposals;
import dev.nightjar.server.node.proposal.OwnEntries;
import dev.nightjar.server.node.proposal.PendingWrite;
import dev.nightjar.server.node.proposal.ProposalBatch;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.zip.CRC32C;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What the log drives: feeds entries to the {@link Applier}, commits them in frames of bounded size and sends the
 * results back to the loops. Owned by the apply thread.
 *
 * <p>Next on a write's way: {@link Applier}.
 */
final class NodeStateMachine implements StateMachine {
    private static final Logger LOG = LoggerFactory.getLogger(NodeStateMachine.class);

    /**
     * From how many bytes on a frame of the store is written: enough to share its costs, small enough not to wait for.
     */
    private static final long FRAME_BYTES = 1 << 20;

    /** Hears of what the log reports besides entries; on the apply thread. */
    interface Listener {
        /** Entries up to {@code index} are applied, the last ones of so many bytes in one go. */
        void applied(long index, long bytes);

        /** The first command of a term is about to be applied. */
        default void termStarted(PeerHello.TermStart start) {}

        void leaderChanged(ConsensusStatus status);

        /** The member cannot go on. */
        void failed(Throwable cause);
    }

    private final MvccStore store;
    private final Applier applier;
    private final Listener listener;
    private final Completions completions;
    private final Executor maintenance;
    private final MaintenanceObserver observer;
    private final OwnEntries own;
    private final List<ProposalBatch> ended = new ArrayList<>();
    private long entryBytes;
    private volatile Applied lastApplied;

    /**
     * @param own tells who waits for an entry
     * @param maintenance makes the copies for snapshots, so that writes do not wait for them
     */
    NodeStateMachine(
            MvccStore store,
            Applier applier,
            OwnEntries own,
            Listener listener,
            Executor maintenance,
            MaintenanceObserver observer) {
        this.own = own;
        this.store = store;
        this.applier = applier;
        this.listener = listener;
        this.maintenance = maintenance;
        this.observer = observer;
        this.completions = new Completions(applier.answers());
        this.lastApplied = new Applied(store.appliedIndex(), store.appliedTerm());
    }

    @Override
    public void apply(Entries entries) {
        try {
            applyAll(entries);
        } catch (RuntimeException | Error e) {
            // The member stops here. Nobody else knows these proposals any more; what became of them is open.
            for (ProposalBatch batch : ended) {
                batch.fail(ApiError.STOPPED);
                batch.end();
            }
            ended.clear();
            throw e;
        }
    }

    private void applyAll(Entries entries) {
        long index = 0;
        long term = lastApplied.term();
        while (entries.next()) {
            entryBytes += entries.command().remaining();
            if (entries.proposal() instanceof ForwardedEntry forwarded) {
                forwarded.committed();
            }
            ProposalBatch batch = own.applied(entries.command());
            if (batch != null) {
                ended.add(batch);
            }
            if (entries.index() <= store.appliedIndex()) {
                if (batch != null) {
                    throw new IllegalStateException("entry " + entries.index()
                            + " is new, though the store is at entry " + store.appliedIndex() + " already");
                }
                // The store is ahead of the log's replay: this entry is in it already.
                continue;
            }
            if (entries.term() != term) {
                CRC32C checksum = new CRC32C();
                checksum.update(entries.command().duplicate());
                listener.termStarted(
                        new PeerHello.TermStart(entries.term(), entries.index(), (int) checksum.getValue()));
            }
            index = entries.index();
            term = entries.term();
            if (entries.proposal() instanceof LeaderProposals.Entry(List<PendingWrite> writes)) {
                applier.apply(index, entries.command(), collector(writes));
            } else if (batch == null) {
                applier.apply(index, entries.command());
            } else {
                applier.apply(index, entries.command(), collector(batch.writes()));
            }
            if (store.uncommittedBytes() >= FRAME_BYTES) {
                commit(index, term);
                index = 0;
            }
        }
        if (index != 0) {
            commit(index, term);
        }
    }

    private Consumer<Result> collector(List<PendingWrite> pending) {
        Iterator<PendingWrite> writes = pending.iterator();
        long turnNanos = System.nanoTime();
        return result -> {
            PendingWrite write = writes.next();
            write.applied(turnNanos);
            completions.add(write, result);
        };
    }

    private void commit(long index, long term) {
        long startNanos = System.nanoTime();
        applier.commit(index, term);
        lastApplied = new Applied(index, term);
        observer.committed(System.nanoTime() - startNanos);
        completions.dispatch();
        applier.wakeWatches();
        ended.forEach(ProposalBatch::end);
        ended.clear();
        listener.applied(index, entryBytes);
        entryBytes = 0;
    }

    @Override
    public CompletableFuture<Void> saveSnapshot(Path directory) throws IOException {
        PendingCheckpoint checkpoint = store.beginCheckpoint(directory);
        return CompletableFuture.runAsync(
                () -> {
                    long startNanos = System.nanoTime();
                    try {
                        checkpoint.complete();
                        observer.snapshotSaved(System.nanoTime() - startNanos);
                    } catch (IOException e) {
                        throw new UncheckedIOException(e);
                    }
                },
                maintenance);
    }

    @Override
    public void checkSnapshot(Path directory) throws IOException {
        Checkpoint.check(FileSystem.real(), directory);
    }

    @Override
    public void loadSnapshot(Path directory, long lastIncludedIndex) throws IOException {
        // Not the engine's index: what lies between the two are entries of its own, which the store never sees.
        FrameInfo end = Checkpoint.endOf(FileSystem.real(), directory);
        requireSameHistory(end, directory);
        long snapshotEnd = end.appliedIndex();
        if (snapshotEnd <= store.appliedIndex()) {
            return;
        }
        long startNanos = System.nanoTime();
        observer.installing();
        try {
            applier.install(directory);
        } finally {
            observer.installed(System.nanoTime() - startNanos);
        }
        lastApplied = new Applied(store.appliedIndex(), store.appliedTerm());
        own.passedOver();
        applier.wakeWatches();
        LOG.atInfo()
                .addKeyValue("snapshot-index", snapshotEnd)
                .addKeyValue("revision", store.publishedRevision())
                .addKeyValue("took", Duration.ofNanos(System.nanoTime() - startNanos))
                .log("applied snapshot");
    }

    /** Within one history, terms and revisions never decrease as the index grows. */
    private void requireSameHistory(FrameInfo snapshot, Path directory) throws LostStateException {
        Applied applied = lastApplied;
        long revision = store.publishedRevision();
        boolean revisionsConflict = snapshot.appliedIndex() > applied.index()
                ? snapshot.revision() < revision
                : snapshot.revision() > revision;
        if (revisionsConflict || applied.conflictsWith(snapshot.appliedIndex(), snapshot.appliedTerm())) {
            throw new LostStateException("the store is at entry " + applied.index() + " (term " + applied.term()
                    + ", revision " + revision + "), but " + directory + " is at entry " + snapshot.appliedIndex()
                    + " (term " + snapshot.appliedTerm() + ", revision " + snapshot.revision()
                    + "): they have different histories");
        }
    }

    @Override
    public Applied lastApplied() {
        return lastApplied;
    }

    @Override
    public void leaderChanged(ConsensusStatus status) {
        listener.leaderChanged(status);
    }

    @Override
    public void failed(Throwable cause) {
        listener.failed(cause);
    }
}
