/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import dev.nightjar.bootstrap.handshake.PeerIdentities;
import dev.nightjar.consensus.ConsensusStatus;
import dev.nightjar.consensus.LostStateException;
import dev.nightjar.consensus.StateMachine;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.FileWindow;
import dev.nightjar.mvcc.StoreWriter;
import dev.nightjar.mvcc.storage.FrameInfo;
import dev.nightjar.mvcc.storage.RecordStore.PendingCheckpoint;
import dev.nightjar.mvcc.storage.engine.Checkpoint;
import dev.nightjar.mvcc.storage.engine.LogCheck;
import dev.nightjar.replication.maintenance.MaintenanceObserver;
import dev.nightjar.replication.proposal.PendingProposals;
import dev.nightjar.state.apply.Applier;
import dev.nightjar.state.apply.Result;
import java.io.IOException;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The apply loop, like etcd's {@code applyAll}: passes committed entries to the {@link Applier}, commits them to the
 * store in frames of bounded size, and delivers the results. It also saves and installs Raft snapshots. Confined to the
 * apply thread.
 */
final class NodeStateMachine implements StateMachine {
    private static final Logger LOG = LoggerFactory.getLogger(NodeStateMachine.class);

    /**
     * A frame is committed once it reaches this size, which amortizes the write without delaying results noticeably.
     */
    private static final long FRAME_BYTES = 1 << 20;

    /** Receives the events of the state machine on the apply thread. */
    interface Listener {
        /**
         * Entries up to {@code index} are committed to the store.
         *
         * @param bytes the size of the entries applied since the last call that allowed a snapshot
         */
        void onApplied(long index, long bytes, boolean allowsSnapshot);

        /** The first command of a term is about to be applied. */
        default void onTermStarted(PeerIdentities.TermStart start) {}

        void onLeaderChange(ConsensusStatus status);

        /** Raft or the state machine has failed, and the member must stop. */
        void onError(Throwable cause);
    }

    private final StoreWriter store;
    private final Applier applier;

    private final PendingProposals proposals;

    private final Listener listener;
    private final Executor maintenance;
    private final MaintenanceObserver observer;
    private long entryBytes;
    private volatile long snapshotCopyBytes;
    private volatile Applied lastApplied;
    private volatile boolean stopping;

    // Written by the thread that downloads a snapshot.
    private volatile FileWindow downloadWindow = new FileWindow(ByteOrder.LITTLE_ENDIAN);
    private volatile @Nullable FrameInfo verifiedSnapshot;

    /** @param maintenance completes snapshots in the background, so that writes do not wait for them */
    NodeStateMachine(
            StoreWriter store,
            Applier applier,
            PendingProposals proposals,
            Listener listener,
            Executor maintenance,
            MaintenanceObserver observer) {
        this.store = store;
        this.applier = applier;
        this.proposals = proposals;
        this.listener = listener;
        this.maintenance = maintenance;
        this.observer = observer;
        this.lastApplied = new Applied(store.appliedIndex(), store.appliedTerm());
    }

    @Override
    public void apply(Entries entries) {
        try {
            applyAll(entries);
        } catch (RuntimeException | Error e) {
            proposals.failClaimed();
            throw e;
        }
    }

    private void applyAll(Entries entries) {
        long index = 0;
        long term = lastApplied.term();
        while (entries.next()) {
            entryBytes += entries.command().remaining();
            Consumer<Result> results = proposals.claim(entries.command(), entries.proposal());
            if (entries.index() <= store.appliedIndex()) {
                if (results != null) {
                    throw new IllegalStateException("entry " + entries.index()
                            + " is new, but the store has already applied entry " + store.appliedIndex());
                }
                continue; // replay of an entry that the store already contains
            }
            if (entries.term() != term) {
                CRC32C checksum = new CRC32C();
                checksum.update(entries.command().duplicate());
                listener.onTermStarted(
                        new PeerIdentities.TermStart(entries.term(), entries.index(), (int) checksum.getValue()));
            }
            index = entries.index();
            term = entries.term();
            applier.beginEntry(index, term, entries.command());
            if (results == null) {
                applier.apply(index, entries.command());
            } else {
                applier.apply(index, entries.command(), results);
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

    private void commit(long index, long term) {
        long startNanos = System.nanoTime();
        applier.commit(index, term);
        lastApplied = new Applied(index, term);
        observer.onCommit(System.nanoTime() - startNanos);
        proposals.dispatchResults();
        applier.wakeWatches();
        proposals.releaseClaimed();
        boolean staging = applier.isStaging();
        listener.onApplied(index, entryBytes, !staging);
        entryBytes = staging ? entryBytes : 0;
    }

    @Override
    public CompletableFuture<Void> saveSnapshot(Path directory) throws IOException {
        if (applier.isStaging()) {
            throw new IOException("cannot save a snapshot while the standby is loading a large change from its source");
        }
        PendingCheckpoint checkpoint = store.beginCheckpoint(directory);
        long startNanos = System.nanoTime();
        snapshotCopyBytes = checkpoint.bytesToCopy();
        CompletableFuture<Void> saved = new CompletableFuture<>();
        scheduleStep(checkpoint, saved);
        return saved.whenComplete((_, failure) -> {
            checkpoint.close();
            if (failure == null) {
                observer.onSnapshotSaved(System.nanoTime() - startNanos);
            }
        });
    }

    /** Each step is a task of its own, so that other maintenance continues while the store is being copied. */
    private void scheduleStep(PendingCheckpoint checkpoint, CompletableFuture<Void> saved) {
        try {
            maintenance.execute(() -> runStep(checkpoint, saved));
        } catch (RejectedExecutionException e) {
            saved.completeExceptionally(e);
        }
    }

    private void runStep(PendingCheckpoint checkpoint, CompletableFuture<Void> saved) {
        try {
            if (!checkpoint.step()) {
                saved.complete(null);
            } else if (stopping) {
                saved.completeExceptionally(new CancellationException("the member is stopping"));
            } else {
                scheduleStep(checkpoint, saved);
            }
        } catch (IOException | RuntimeException | Error e) {
            saved.completeExceptionally(e);
        }
    }

    /** Returns the number of bytes that the last snapshot had to copy for lack of hard links. Thread-safe. */
    long snapshotCopyBytes() {
        return snapshotCopyBytes;
    }

    /** Fails a snapshot that is still copying, because JRaft's shutdown would wait for it. Thread-safe. */
    void abortSnapshots() {
        stopping = true;
    }

    @Override
    public void checkSnapshotFile(String name, Path file) throws IOException {
        LogCheck.checkCheckpointFile(FileSystem.real(), name, file, downloadWindow);
    }

    @Override
    public void checkSnapshot(Path directory) throws IOException {
        downloadWindow = new FileWindow(ByteOrder.LITTLE_ENDIAN); // drops the buffer
        Checkpoint.checkStructure(FileSystem.real(), directory);
        verifiedSnapshot = Checkpoint.endOf(FileSystem.real(), directory);
    }

    @Override
    public void loadSnapshot(Path directory, long lastIncludedIndex) throws IOException {
        // Compare the snapshot's applied index, not lastIncludedIndex, which also covers JRaft's internal entries.
        FrameInfo end = Checkpoint.endOf(FileSystem.real(), directory);
        requireSameHistory(end, directory);
        long snapshotEnd = end.appliedIndex();
        if (snapshotEnd <= store.appliedIndex()) {
            return;
        }
        long startNanos = System.nanoTime();
        observer.onSnapshotInstallStarted();
        try {
            if (!end.equals(verifiedSnapshot)) {
                Checkpoint.check(FileSystem.real(), directory); // it is from before this start
            }
            applier.install(directory);
        } finally {
            observer.onSnapshotInstallFinished(System.nanoTime() - startNanos);
        }
        lastApplied = new Applied(store.appliedIndex(), store.appliedTerm());
        proposals.onSnapshotInstalled();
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
    public void onLeaderChange(ConsensusStatus status) {
        listener.onLeaderChange(status);
    }

    @Override
    public void onError(Throwable cause) {
        listener.onError(cause);
    }
}
