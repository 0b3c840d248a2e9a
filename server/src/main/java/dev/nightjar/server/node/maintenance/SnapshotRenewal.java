/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.maintenance;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets go of a snapshot that keeps more than half of the disk space for what the store does not have any more.
 * Snapshots are links to the store's files: what packing removes there lives on in the newest snapshot, and without
 * writes there would be no other. Maintenance thread.
 */
public final class SnapshotRenewal implements Runnable {
    private static final Logger LOG = LoggerFactory.getLogger(SnapshotRenewal.class);

    /** After one that failed. */
    static final int REST_SECONDS = 10;

    /** A snapshot for less is not worth it. */
    static final long WORTH_BYTES = 16 << 20;

    private final BooleanSupplier packing;
    private final LongSupplier storeBytes;
    private final Supplier<CompletableFuture<Long>> snapshot;

    /** What the newest snapshot holds at most. */
    private long heldBytes;

    private @Nullable CompletableFuture<Long> underWay;
    /** Largest size of the store since it was asked for. */
    private long bytesThen;

    private int restSeconds;

    /**
     * @param packing whether more is to be given back presently
     * @param storeBytes size of the store
     * @param snapshot takes one of the files as they are, and then removes the one before
     */
    public SnapshotRenewal(
            BooleanSupplier packing, LongSupplier storeBytes, Supplier<CompletableFuture<Long>> snapshot) {
        this.packing = packing;
        this.storeBytes = storeBytes;
        this.snapshot = snapshot;
        heldBytes = storeBytes.getAsLong();
    }

    @SuppressWarnings("FutureReturnValueIgnored") // ends with the thread
    public void start(ScheduledExecutorService thread) {
        thread.scheduleWithFixedDelay(this, 1, 1, TimeUnit.SECONDS);
    }

    /** Does what is due; once a second. */
    @Override
    public void run() {
        CompletableFuture<Long> last = underWay;
        if (last != null && last.isDone()) {
            underWay = null;
            ended(last);
        }
        long bytes = storeBytes.getAsLong();
        heldBytes = Math.max(heldBytes, bytes);
        bytesThen = Math.max(bytesThen, bytes); // it may hold what comes while it is being taken
        if (restSeconds > 0) {
            restSeconds--;
        } else if (underWay == null && !packing.getAsBoolean() && heldBytes - bytes >= Math.max(bytes, WORTH_BYTES)) {
            bytesThen = bytes;
            underWay = snapshot.get();
        }
    }

    private void ended(CompletableFuture<Long> last) {
        if (last.isCompletedExceptionally()) {
            // Perhaps another one was being taken, which may have links to the same files.
            restSeconds = REST_SECONDS;
            LOG.atWarn()
                    .addKeyValue("error", last.exceptionNow().toString())
                    .log("failed to save snapshot after packing");
        } else {
            LOG.atInfo()
                    .addKeyValue("snapshot-index", last.resultNow())
                    .addKeyValue("given-back-bytes", heldBytes - bytesThen)
                    .log("saved snapshot to give back what the one before held");
            heldBytes = bytesThen;
        }
    }
}
