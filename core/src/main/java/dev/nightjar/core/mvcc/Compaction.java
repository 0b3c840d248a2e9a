/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import dev.nightjar.core.storage.RecordStore;
import dev.nightjar.core.storage.StoreFailedException;
import dev.nightjar.core.storage.StoredRecord;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The physical side of compaction: drops superseded changes from the index, merges segments to reclaim their space, and
 * writes index snapshots. The maintenance thread drives each of these in short steps.
 *
 * <p>{@link MvccStore#compact} only advances the compacted revision. This class may lag far behind it, may stop at any
 * point, and resumes after a restart; only disk usage is affected.
 *
 * <p>The monitor excludes other maintenance threads and is never taken by reads or writes. It covers index compaction,
 * merges and snapshots together, because dropped addresses must reach a segment before that segment is replaced, and a
 * snapshot must not see either half done. It is held for one step: {@link #PAGES_PER_STEP} index pages or one file
 * operation, at worst the fsync of a merged segment.
 */
public final class Compaction implements RecordStore.Owner {

    private static final Logger LOG = LoggerFactory.getLogger(Compaction.class);

    /** The write lock is released after each page. */
    static final int PAGES_PER_STEP = 16;

    /** A snapshot is written on close only if startup would otherwise replay at least this much. */
    static final long MIN_REPLAY_BYTES_FOR_FINAL_SNAPSHOT = 1 << 20;

    private final StoreState store;
    private final RecordStore records;
    private final AtomicLong bytesInUse;
    private final CompactionHashes hashes;
    private @Nullable IndexCompaction indexCompaction;
    private @Nullable IndexImage snapshot;

    /** Whether a snapshot has been requested but must wait until all dropped addresses are released. */
    private boolean snapshotPending;

    private boolean thorough;

    /** Whether an installed Raft snapshot has replaced this state. */
    private boolean replaced;

    private volatile long forgottenRevision = -1;
    private final AtomicLong droppedRecords = new AtomicLong();

    Compaction(StoreState store, RecordStore records, AtomicLong bytesInUse, CompactionHashes hashes) {
        this.store = store;
        this.records = records;
        this.bytesInUse = bytesInUse;
        this.hashes = hashes;
    }

    /** Returns the number of changes dropped since startup. Thread-safe. */
    public long forgottenRecords() {
        return droppedRecords.get();
    }

    /** Returns the hash of a recent compaction, or null if there is none. Thread-safe. */
    public @Nullable KvHash hash(long revision) {
        return hashes.find(revision);
    }

    /** Returns the hashes of recent compactions, newest first. Thread-safe. */
    public List<KvHash> hashes() {
        return hashes.all();
    }

    /**
     * Compacts the index up to the compacted revision in one go. Called at startup, before the store is shared.
     *
     * @param loadedRevision the revision up to which the loaded index is already compacted
     */
    synchronized void compactIndexAtStartup(long loadedRevision) {
        if (loadedRevision >= store.compactedRevision()) {
            forgottenRevision = loadedRevision;
            return;
        }
        IndexCompaction all = new IndexCompaction(store.index(), store.compactedRevision());
        while (!all.isDone()) {
            all.step();
            release(all.dropped());
        }
        forgottenRevision = all.revision();
    }

    /**
     * Drops some superseded changes at or below the compacted revision from the index, except those that a read has
     * pinned.
     *
     * @param maxRecords soft limit on the number of records processed
     * @return whether there is more work to do now; if not, and {@link #forgottenRevision} is still below the compacted
     *     revision, long reads are blocking compaction
     */
    public synchronized boolean forgetStep(long maxRecords) {
        if (replaced) {
            return false;
        }
        if (snapshot != null || snapshotPending) {
            return true;
        }
        IndexCompaction current = indexCompaction;
        if (current == null) {
            if (hashes.step(forgottenRevision, maxRecords)) {
                return true;
            }
            current = beginIndexCompaction();
            if (current == null) {
                return false;
            }
            indexCompaction = current;
        }
        long dropped = 0;
        for (int i = 0; i < PAGES_PER_STEP && dropped < maxRecords && !current.isDone(); i++) {
            dropped += compactPage(current);
        }
        if (current.isDone()) {
            forgottenRevision = current.revision();
            indexCompaction = null;
        }
        return indexCompaction != null || forgottenRevision < store.pins().lowest(store.compactedRevision());
    }

    /** Runs one step under the write lock, releases the dropped records and returns their number. */
    private int compactPage(IndexCompaction compaction) {
        long stamp = store.lock().writeLock();
        try {
            compaction.step();
        } finally {
            store.lock().unlockWrite(stamp);
        }
        long[] dropped = compaction.dropped();
        release(dropped);
        droppedRecords.addAndGet(dropped.length);
        return dropped.length;
    }

    /** Releases more records of a detached history list and returns whether any remain. */
    private boolean releaseDetached() {
        if (indexCompaction != null && indexCompaction.hasDetachedList()) {
            compactPage(indexCompaction);
            return indexCompaction.hasDetachedList();
        }
        return false;
    }

    private @Nullable IndexCompaction beginIndexCompaction() {
        long target;
        long stamp = store.lock().writeLock();
        try {
            // The write lock ensures that no read is between choosing its revision and pinning it.
            target = store.pins().lowest(store.compactedRevision());
        } finally {
            store.lock().unlockWrite(stamp);
        }
        if (target <= forgottenRevision) {
            return null;
        }
        // Dropped records may be deleted from disk, so the records that supersede them must be durable first.
        try {
            records.sync();
        } catch (IOException e) {
            throw new StoreFailedException("sync", e);
        }
        return new IndexCompaction(store.index(), target);
    }

    private void release(long[] addresses) {
        for (long address : addresses) {
            bytesInUse.addAndGet(-records.release(address));
        }
    }

    /**
     * Runs one step of a segment merge, which reclaims the disk space of dropped records.
     *
     * @param thorough whether to rewrite segments even for a small gain, not only those that are half garbage
     * @return whether there is more work to do
     * @throws java.io.UncheckedIOException if a source segment is corrupt
     * @throws IOException if a new segment cannot be written; no data is lost and the step can be retried
     */
    public synchronized boolean packStep(boolean thorough) throws IOException {
        this.thorough = thorough;
        return !replaced && (snapshot != null || snapshotPending || releaseDetached() || records.packStep(this));
    }

    /** See {@link RecordStore#scrubStep}. The monitor keeps merges and snapshot installs from deleting the file. */
    public synchronized int scrubStep() throws IOException {
        return replaced ? 0 : records.scrubStep();
    }

    // ---- index snapshots

    /** Returns whether the log has grown enough to justify a new index snapshot. */
    public boolean isImageDue() {
        return records.isImageDue();
    }

    /**
     * Writes the next chunk of an index snapshot. Index compaction and merges pause until it is complete, so that its
     * addresses and compaction revision are consistent.
     *
     * @return whether there is more work to do; also false if a merge in progress prevents the snapshot from starting
     * @throws IOException if the file cannot be written; no data is lost and the snapshot can be retried
     */
    public synchronized boolean imageStep() throws IOException {
        IndexImage current = snapshot;
        if (current == null) {
            if (replaced || records.isPacking()) {
                return false;
            }
            snapshotPending = releaseDetached();
            if (snapshotPending) {
                return true;
            }
            snapshot = new IndexImage(store, records.beginImage(forgottenRevision));
            return true;
        }
        boolean more = false;
        boolean failed = true;
        try {
            more = current.step();
            failed = false;
        } finally {
            if (failed) {
                abortSnapshot();
            } else if (!more) {
                snapshot = null;
            }
        }
        return more;
    }

    /**
     * Writes a snapshot if that shortens the next startup enough. Called on close, when the store is no longer shared.
     */
    synchronized void writeFinalSnapshot() throws IOException {
        abortSnapshot();
        if (records.bytesBehindImage() >= MIN_REPLAY_BYTES_FOR_FINAL_SNAPSHOT) {
            try {
                records.settle(this);
                boolean more = imageStep();
                while (more) {
                    more = imageStep();
                }
            } catch (IOException e) {
                LOG.warn("the index image could not be written, so the next start takes longer: {}", e.getMessage());
            }
        }
    }

    synchronized void abortSnapshot() throws IOException {
        IndexImage current = snapshot;
        snapshot = null;
        snapshotPending = false;
        if (current != null) {
            current.abort();
        }
    }

    /**
     * Atomically makes the successor's files the ones that the next startup opens, and stops all work on this state.
     */
    synchronized void replaceWith(StoreState successor) throws IOException {
        abortSnapshot();
        records.replaceBy(successor.records());
        replaced = true;
        hashes.endHash();
        successor.compaction().droppedRecords.addAndGet(droppedRecords.get()); // the counter is monotonic
    }

    // ---- segment merge callbacks

    /** Returns the revision up to which the index has been compacted, or -1. Thread-safe. */
    @Override
    public long forgottenRevision() {
        return forgottenRevision;
    }

    @Override
    public boolean isThorough() {
        return thorough;
    }

    @Override
    public boolean isReachable(long address, StoredRecord change) {
        if (change.revision() > forgottenRevision) {
            return true;
        }
        byte[] key = change.key();
        long stamp = store.lock().readLock();
        try {
            return store.index().contains(key, change.revision(), address);
        } finally {
            store.lock().unlockRead(stamp);
        }
    }

    @Override
    public boolean moved(long oldAddress, long newAddress, StoredRecord change) {
        byte[] key = change.key();
        long stamp = store.lock().writeLock();
        try {
            return store.index().relocate(key, change.revision(), oldAddress, newAddress);
        } finally {
            store.lock().unlockWrite(stamp);
        }
    }
}
