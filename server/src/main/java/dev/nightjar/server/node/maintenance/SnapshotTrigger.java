/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.maintenance;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Asks for a snapshot whenever enough entries, or enough bytes of them, were applied since the last one, also if that
 * is of an earlier run, so that the log stays short and a start has little of it to read. Owned by the apply thread;
 * only one snapshot is under way at a time.
 */
public final class SnapshotTrigger {
    private static final Logger LOG = LoggerFactory.getLogger(SnapshotTrigger.class);

    /** Bytes of entries between snapshots: a start reads so much in a tenth of a second. */
    static final long BYTES = 64L << 20;

    /** Bytes of entries after which nobody is waited for: a start reads so much in two seconds. */
    static final long MOST_BYTES = 1L << 30;

    private final long entries;
    private final BooleanSupplier logNeeded;
    private final Supplier<CompletableFuture<Long>> snapshot;
    private final AtomicBoolean running = new AtomicBoolean();
    private long lastIndex;
    private long bytesSince;

    /**
     * @param entries entries between snapshots
     * @param snapshotIndex where the newest snapshot ends, 0 if there is none
     * @param logNeeded whether another member still needs entries that a snapshot would remove
     */
    public SnapshotTrigger(
            long entries, long snapshotIndex, BooleanSupplier logNeeded, Supplier<CompletableFuture<Long>> snapshot) {
        this.entries = entries;
        this.logNeeded = logNeeded;
        this.lastIndex = snapshotIndex;
        this.snapshot = snapshot;
    }

    @SuppressWarnings("FutureReturnValueIgnored") // the callback is the whole reaction
    public void applied(long index, long bytes) {
        bytesSince += bytes;
        boolean due = index - lastIndex >= entries || bytesSince >= BYTES;
        if (!due || running.get() || (bytesSince < MOST_BYTES && logNeeded.getAsBoolean())) {
            return;
        }
        running.set(true);
        lastIndex = index;
        bytesSince = 0;
        snapshot.get().whenComplete((snapshotIndex, failure) -> {
            running.set(false);
            if (failure != null) {
                LOG.atWarn().addKeyValue("error", failure.toString()).log("failed to save snapshot");
            } else {
                LOG.atInfo().addKeyValue("snapshot-index", snapshotIndex).log("saved snapshot");
            }
        });
    }
}
