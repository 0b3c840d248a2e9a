/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap.datadir;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.fs.FileErrors;
import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.FileSystem.OpenMode;
import dev.nightjar.state.apply.CommandType;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.SplittableRandom;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A file that reserves disk space, and is truncated step by step when a write that must succeed finds the disk full.
 * Thread-safe.
 *
 * <ul>
 *   <li>While the reserve is intact, all writes are accepted.
 *   <li>Once it is <em>in use</em>, writes that add data are rejected. Deletes, compactions and the member's own
 *       writes continue at its expense.
 *   <li>Below {@link #LOW_BYTES}, deletes and lease commands are rejected too.
 *   <li>When it is empty, writers block until space is freed: a committed entry must be applied, and a process that
 *       exited instead would fail again after its restart.
 * </ul>
 *
 * <p>A segment merge writes a new file before it deletes the old ones. It may borrow everything above {@link
 * #LOW_BYTES}, so the reserve grows with the store. The reserve is refilled when the disk has enough free space.
 */
public final class DiskReserve implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(DiskReserve.class);

    /** Holds the entries that may be in flight when the disk fills, once in the log and once in the store. */
    static final long BASE_BYTES = 16 << 20;

    /** Released per failed write attempt. */
    static final long STEP_BYTES = 256 << 10;

    /** Left free when the reserve is refilled on a disk that is still full. */
    static final long HEADROOM_BYTES = 1 << 20;

    /** Kept for restarts, compactions and alarms. */
    static final long LOW_BYTES = 4 << 20;

    /** The free space required before data is accepted again, so that the disk does not fill up again at once. */
    static final long MARGIN_BYTES = 16 << 20;

    private static final long RETRY_MILLIS = 200;
    private static final long LOG_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(30);

    private final FileSystem files;
    private final Path file;
    private final LongSupplier usableBytes;
    private final LongSupplier logUsableBytes;
    private final CountDownLatch closed = new CountDownLatch(1);
    private volatile long reservedBytes;
    private volatile boolean inUse;
    private volatile long inUseSinceNanos = System.nanoTime();
    private volatile long sampledUsableBytes;
    private volatile boolean exhausted;

    /** Whether the last refill failed although the file system reported enough space, as it does under a quota. */
    private volatile boolean refillFailed;

    /** The earliest time at which blocked writes are logged again. */
    @GuardedBy("this")
    private long nextLogNanos = System.nanoTime();

    /**
     * @param usableBytes the free space on the disk of the data directory
     * @param logUsableBytes the free space on the disk of {@code --wal-dir}, which has no reserve
     */
    public DiskReserve(FileSystem files, Path file, LongSupplier usableBytes, LongSupplier logUsableBytes)
            throws IOException {
        this.files = files;
        this.file = file;
        this.usableBytes = usableBytes;
        this.logUsableBytes = logUsableBytes;
        this.reservedBytes = Files.exists(file) ? Files.size(file) : 0;
        this.inUse = reservedBytes < BASE_BYTES && !canGrowTo(BASE_BYTES);
        if (inUse) {
            LOG.atWarn()
                    .addKeyValue("path", file)
                    .addKeyValue("usable-bytes", usableBytes.getAsLong())
                    .addKeyValue("reserve-bytes", reservedBytes)
                    .log("the disk is full; rejecting writes that add data");
        }
    }

    /** Returns whether the disk has been full and the reserve has not been restored since. */
    public boolean isInUse() {
        return inUse;
    }

    /** Returns whether a write has failed for lack of space, or will once the preallocated files are used up. */
    public boolean isFull() {
        return inUse || exhausted;
    }

    /**
     * Returns whether the disk {@linkplain #isFull is full} and no space has been freed since it was last sampled.
     * Queries the file system.
     */
    public boolean isStillFull() {
        return isFull()
                && (refillFailed
                        || !canGrowTo(Math.max(BASE_BYTES, reservedBytes))
                        || logUsableBytes.getAsLong() < LOW_BYTES);
    }

    /** Samples the free space for {@link #isFull} and {@link #maxBytesInFlight}. Maintenance thread only. */
    public void measure() {
        sampledUsableBytes = Math.min(usableBytes.getAsLong(), logUsableBytes.getAsLong());
        exhausted = sampledUsableBytes < (exhausted ? LOW_BYTES : STEP_BYTES);
    }

    /** Returns the free space at the last {@link #measure}; with {@code --wal-dir}, that of the fuller disk. */
    public long sampledUsableBytes() {
        return sampledUsableBytes;
    }

    /**
     * Returns the bytes of entries that may be in flight. They must be written even if the disk fills meanwhile, so
     * unless it is far from full they must fit into the reserve.
     */
    public long maxBytesInFlight() {
        return Math.max(BASE_BYTES / 4, sampledUsableBytes / 256);
    }

    /**
     * Returns whether a queued write must be rejected to protect the reserve. A write that was admitted after the disk
     * filled has been checked not to add data; an earlier one has not.
     */
    public boolean shouldReject(CommandType type, long submittedNanos) {
        if (!inUse) {
            return false;
        }
        return switch (type) {
            case PUT, TXN, LEASE_GRANT -> reservedBytes < LOW_BYTES || submittedNanos - inUseSinceNanos < 0;
            case DELETE_RANGE, LEASE_REVOKE, LEASE_EXPIRE, LEASE_RENEW, LEASE_CLOCK, STANDBY ->
                reservedBytes < LOW_BYTES;
            case COMPACTION,
                    MEMBER_SET,
                    MEMBER_CHANGE,
                    ALARM,
                    AUTH,
                    DOWNGRADE,
                    CLUSTER_VERSION,
                    REVISION_BUMP,
                    FORCE_NEW_CLUSTER -> false;
        };
    }

    /**
     * Handles the failure of a write that must succeed. If the disk is full, releases a step of the reserve or, if
     * there is none, blocks briefly.
     *
     * @return whether to retry the write
     */
    public boolean reclaimSpace(IOException failure) {
        return isOutOfSpace(failure) && (releaseStep(failure) || awaitSpace());
    }

    /** Lends the reserve to a segment merge that has found the disk full; returns whether space was released. */
    public synchronized boolean lend(Exception failure) {
        if (!(failure instanceof IOException io) || !isOutOfSpace(io)) {
            return false;
        }
        markInUse(io);
        return lend();
    }

    /** Releases everything above {@link #LOW_BYTES} if the reserve is in use; returns whether space was released. */
    public synchronized boolean lend() {
        if (!inUse || reservedBytes <= LOW_BYTES) {
            return false;
        }
        shrinkTo(LOW_BYTES);
        return true;
    }

    /**
     * Restores the reserve as far as the free space allows. On a disk that stays full, this claims the space that a
     * compaction has freed before other processes do.
     *
     * @param mergeBytes the space that a segment merge needs before it frees any
     */
    public synchronized void refill(long mergeBytes) {
        boolean hasSpace = canGrowTo(BASE_BYTES);
        if (!inUse && reservedBytes > BASE_BYTES + mergeBytes) {
            shrinkTo(BASE_BYTES + mergeBytes);
        } else if (canGrowTo(BASE_BYTES + mergeBytes)) {
            growTo(BASE_BYTES + mergeBytes);
        } else if (hasSpace) {
            growTo(BASE_BYTES);
        } else {
            growTo(Math.min(BASE_BYTES, reservedBytes + usableBytes.getAsLong() - HEADROOM_BYTES));
        }
        refillFailed = hasSpace && reservedBytes < BASE_BYTES;
        if (inUse && reservedBytes >= BASE_BYTES && canGrowTo(BASE_BYTES)) {
            inUse = false;
            nextLogNanos = System.nanoTime();
            LOG.atInfo().addKeyValue("reserve-bytes", reservedBytes).log("the disk has free space again");
        }
    }

    private boolean isOutOfSpace(IOException failure) {
        return FileErrors.isOutOfSpace(failure) || usableBytes.getAsLong() < STEP_BYTES;
    }

    private void markInUse(IOException failure) {
        if (!inUse) {
            inUseSinceNanos = System.nanoTime();
            inUse = true;
            LOG.atWarn()
                    .addKeyValue("reserve-bytes", reservedBytes)
                    .addKeyValue("error", failure.getMessage())
                    .log("the disk is full; rejecting writes that add data");
        }
    }

    private synchronized boolean releaseStep(IOException failure) {
        markInUse(failure);
        if (reservedBytes > 0) {
            shrinkTo(Math.max(0, reservedBytes - STEP_BYTES));
            return true;
        }
        long nowNanos = System.nanoTime();
        if (nowNanos - nextLogNanos >= 0) {
            nextLogNanos = nowNanos + LOG_INTERVAL_NANOS;
            LOG.atError()
                    .addKeyValue("error", failure.getMessage())
                    .log("the disk is full and the reserve is exhausted; writes block until space is freed");
        }
        return false;
    }

    private boolean awaitSpace() {
        try {
            return !closed.await(RETRY_MILLIS, TimeUnit.MILLISECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
    }

    private boolean canGrowTo(long bytes) {
        return usableBytes.getAsLong() >= bytes - reservedBytes + MARGIN_BYTES;
    }

    private void shrinkTo(long bytes) {
        try (FileHandle handle = files.open(file, OpenMode.READ_WRITE)) {
            handle.setSize(Math.min(bytes, handle.size()));
            reservedBytes = bytes;
        } catch (IOException e) {
            LOG.atWarn().addKeyValue("error", e.toString()).log("failed to release reserved disk space");
            reservedBytes = 0;
        }
    }

    private void growTo(long bytes) {
        if (reservedBytes >= bytes) {
            return;
        }
        try (FileHandle handle = files.open(file, files.exists(file) ? OpenMode.READ_WRITE : OpenMode.CREATE_NEW);
                Arena arena = Arena.ofConfined()) {
            ByteBuffer chunk = arena.allocate(STEP_BYTES).asByteBuffer();
            // Random bytes, because a compressing file system allocates no space for zeros.
            SplittableRandom random = new SplittableRandom(reservedBytes);
            while (chunk.hasRemaining()) {
                chunk.putLong(random.nextLong());
            }
            while (reservedBytes < bytes) {
                chunk.clear().limit((int) Math.min(STEP_BYTES, bytes - reservedBytes));
                while (chunk.hasRemaining()) {
                    long offset = reservedBytes;
                    reservedBytes = offset + handle.write(chunk, offset);
                }
            }
        } catch (IOException e) {
            LOG.atWarn().addKeyValue("error", e.toString()).log("failed to reserve disk space");
        }
    }

    /** Makes blocked and future calls of {@link #reclaimSpace} give up instead of waiting. */
    @Override
    public void close() {
        closed.countDown();
    }
}
