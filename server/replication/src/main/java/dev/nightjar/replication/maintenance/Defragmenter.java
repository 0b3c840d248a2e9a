/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.maintenance;

import dev.nightjar.base.Supervisor;
import dev.nightjar.base.TaskRunner;
import dev.nightjar.bootstrap.datadir.DiskReserve;
import dev.nightjar.bootstrap.datadir.NodeFiles;
import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.ConsensusException;
import dev.nightjar.consensus.Proposal.ProposalFailure;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.replication.proposal.PendingWrite;
import dev.nightjar.replication.proposal.Proposer;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.Result;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reclaims as much disk space as possible while the member keeps serving. Thread-safe.
 *
 * <ol>
 *   <li>A no-op entry makes the apply thread seal the active segment, because only sealed segments can be merged.
 *   <li>The maintenance thread merges every segment that holds garbage.
 *   <li>A new Raft snapshot replaces the previous one, whose hard links keep the old segments on disk.
 * </ol>
 */
public final class Defragmenter {
    private static final Logger LOG = LoggerFactory.getLogger(Defragmenter.class);
    private static final int MAX_SNAPSHOT_ATTEMPTS = 20;
    private static final long SNAPSHOT_RETRY_MILLIS = 500;

    private final NodeFiles files;
    private final StoreMaintenance maintenance;
    private final Consensus consensus;
    private final BooleanSupplier hasLeader;
    private final Proposer proposer;
    private final Executor ticker;
    private final TaskRunner tasks;
    private final MaintenanceObserver observer;

    /** @param hasLeader while false, only the segments that are already sealed are merged and no snapshot is taken */
    public Defragmenter(
            NodeFiles files,
            StoreMaintenance maintenance,
            Consensus consensus,
            BooleanSupplier hasLeader,
            Proposer proposer,
            Executor ticker,
            TaskRunner tasks,
            MaintenanceObserver observer) {
        this.files = files;
        this.maintenance = maintenance;
        this.consensus = consensus;
        this.hasLeader = hasLeader;
        this.proposer = proposer;
        this.ticker = ticker;
        this.tasks = tasks;
        this.observer = observer;
    }

    /**
     * Starts a defragmentation.
     *
     * @param callback receives null or the failure, on one of the node's threads
     */
    public void defragment(Consumer<@Nullable Exception> callback) {
        long startNanos = System.nanoTime();
        long startBytes = files.store().sizeBytes();
        long startBytesInUse = files.store().sizeInUseBytes();
        observer.onDefragmentStarted();
        LOG.atInfo()
                .addKeyValue("path", files.storeDirectory())
                .addKeyValue("current-db-size-bytes", startBytes)
                .addKeyValue("current-db-size-in-use-bytes", startBytesInUse)
                .log("defragmenting");
        Consumer<@Nullable Exception> onFinished = failure -> {
            long tookNanos = System.nanoTime() - startNanos;
            if (failure == null) {
                logFinished(startBytes, startBytesInUse, tookNanos);
            }
            observer.onDefragmentFinished(tookNanos);
            callback.accept(failure);
        };
        if (!hasLeader.getAsBoolean()) {
            maintenance.mergeAll(onFinished);
            return;
        }
        CompletableFuture<Void> sealed = maintenance.sealAfterNextEntry();
        try {
            proposeNoOp(result -> {
                if (result instanceof Result.Failed) {
                    mergeAndSnapshot(onFinished); // the segments that are already sealed can still be merged
                } else {
                    Supervisor.observe(
                            sealed.thenRun(() -> mergeAndSnapshot(onFinished))); // the result may precede the sealing
                }
            });
        } catch (RejectedExecutionException e) {
            onFinished.accept(e);
        }
    }

    private void mergeAndSnapshot(Consumer<@Nullable Exception> onFinished) {
        DiskReserve reserve = files.reserve();
        // A snapshot needs some space before it frees any. On a full disk a second snapshot follows, which truncates
        // the log up to the first.
        maintenance.mergeAll(mergeFailure -> {
            Supervisor.observe(forceSnapshot()
                    .exceptionallyCompose(
                            failure -> reserve.lend() ? forceSnapshot() : CompletableFuture.failedFuture(failure))
                    .thenCompose(index ->
                            reserve.isInUse() ? consensus.snapshot() : CompletableFuture.completedFuture(index))
                    .whenComplete((_, failure) -> {
                        if (failure != null) {
                            LOG.atWarn()
                                    .addKeyValue("error", failure.toString())
                                    .log("failed to save snapshot after defragmenting; the Raft log was not truncated");
                        }
                        onFinished.accept(mergeFailure);
                    }));
        });
    }

    /**
     * Takes a Raft snapshot of the current segments and completes with its index. JRaft skips a snapshot if nothing was
     * applied since the last one, so a no-op entry goes first. Waits a bounded time for a snapshot in progress.
     */
    public CompletableFuture<Long> forceSnapshot() {
        CompletableFuture<Result> result = new CompletableFuture<>();
        try {
            proposeNoOp(result::complete);
        } catch (RejectedExecutionException e) {
            return CompletableFuture.failedFuture(e);
        }
        // Even if the no-op failed, other entries may have been applied.
        return result.thenCompose(_ -> snapshot(MAX_SNAPSHOT_ATTEMPTS));
    }

    private CompletableFuture<Long> snapshot(int attemptsLeft) {
        return consensus.snapshot().exceptionallyCompose(failure -> {
            boolean busy = failure instanceof ConsensusException e && e.failure() == ProposalFailure.OVERLOADED;
            if (attemptsLeft == 1 || !busy) {
                return CompletableFuture.failedFuture(failure);
            }
            Executor delayed = task -> tasks.executeAfter(SNAPSHOT_RETRY_MILLIS, task);
            return CompletableFuture.runAsync(() -> {}, delayed).thenCompose(_ -> snapshot(attemptsLeft - 1));
        });
    }

    /** Proposes an alarm listing, which changes nothing. */
    private void proposeNoOp(Consumer<Result> callback) {
        byte[] request = AlarmRequest.getDefaultInstance().toByteArray();
        ticker.execute(() -> proposer.submit(PendingWrite.of(CommandType.ALARM, request, ticker, callback)));
    }

    private void logFinished(long startBytes, long startBytesInUse, long tookNanos) {
        long bytes = files.store().sizeBytes();
        long bytesInUse = files.store().sizeInUseBytes();
        LOG.atInfo()
                .addKeyValue("path", files.storeDirectory())
                .addKeyValue("current-db-size-bytes-diff", bytes - startBytes)
                .addKeyValue("current-db-size-bytes", bytes)
                .addKeyValue("current-db-size-in-use-bytes-diff", bytesInUse - startBytesInUse)
                .addKeyValue("current-db-size-in-use-bytes", bytesInUse)
                .addKeyValue("took", Duration.ofNanos(tookNanos))
                .log("finished defragmenting directory");
    }
}
