/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.maintenance;

import dev.nightjar.base.Supervisor;
import dev.nightjar.consensus.ConsensusException;
import dev.nightjar.consensus.Proposal.ProposalFailure;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts a Raft snapshot when enough entries or bytes have been applied since the last one, so that the log stays short
 * and a restart has little to read. Only one snapshot runs at a time. Confined to the apply thread.
 */
public final class SnapshotTrigger {
    private static final Logger LOG = LoggerFactory.getLogger(SnapshotTrigger.class);

    static final long INTERVAL_BYTES = 64L << 20;

    /** Beyond this, a snapshot is taken even if it is expensive or a follower still needs the log. */
    static final long MAX_INTERVAL_BYTES = 1L << 30;

    /** A snapshot that copies no more than this is cheap enough for the normal intervals. */
    static final long CHEAP_COPY_BYTES = 16L << 20;

    /** Larger copies are spaced out, so that they write at most this many bytes for each byte that is applied. */
    static final int MAX_WRITE_AMPLIFICATION = 4;

    /**
     * The entries kept for a follower take at most this fraction of the free disk space. The log spans two snapshot
     * intervals, so it grows by at most twice that.
     */
    static final int FREE_SPACE_DIVISOR = 8;

    private final long intervalEntries;
    private final BooleanSupplier isLogNeeded;
    private final LongSupplier usableBytes;
    private final LongSupplier copyBytes;
    private final Supplier<CompletableFuture<Long>> snapshot;
    private volatile boolean running;
    private long lastIndex;
    private long bytesSinceSnapshot;

    /**
     * @param snapshotIndex the index of the latest snapshot, or 0 if there is none
     * @param isLogNeeded whether a follower still needs entries that a snapshot would truncate
     * @param usableBytes the free disk space; must not block
     * @param copyBytes the number of bytes that a snapshot is expected to copy; 0 if it consists of hard links
     */
    public SnapshotTrigger(
            long intervalEntries,
            long snapshotIndex,
            BooleanSupplier isLogNeeded,
            LongSupplier usableBytes,
            LongSupplier copyBytes,
            Supplier<CompletableFuture<Long>> snapshot) {
        this.intervalEntries = intervalEntries;
        this.lastIndex = snapshotIndex;
        this.isLogNeeded = isLogNeeded;
        this.usableBytes = usableBytes;
        this.copyBytes = copyBytes;
        this.snapshot = snapshot;
    }

    /** Records that entries up to the index, of the given total size since the last call, have been applied. */
    public void onApplied(long index, long bytes) {
        bytesSinceSnapshot += bytes;
        boolean due = index - lastIndex >= intervalEntries || bytesSinceSnapshot >= INTERVAL_BYTES;
        if (!due || running || (bytesSinceSnapshot < MAX_INTERVAL_BYTES && shouldDefer())) {
            return;
        }
        running = true;
        lastIndex = index;
        bytesSinceSnapshot = 0;
        Supervisor.observe(snapshot.get().whenComplete((snapshotIndex, failure) -> {
            running = false;
            if (failure instanceof ConsensusException e && e.failure() == ProposalFailure.OVERLOADED) {
                LOG.debug("another snapshot is in progress");
            } else if (failure != null) {
                LOG.atWarn().addKeyValue("error", failure.toString()).log("failed to save snapshot");
            } else {
                LOG.atInfo().addKeyValue("snapshot-index", snapshotIndex).log("saved snapshot");
            }
        }));
    }

    private boolean shouldDefer() {
        return bytesSinceSnapshot * MAX_WRITE_AMPLIFICATION < copyBytes.getAsLong() - CHEAP_COPY_BYTES
                || (bytesSinceSnapshot < usableBytes.getAsLong() / FREE_SPACE_DIVISOR && isLogNeeded.getAsBoolean());
    }
}
