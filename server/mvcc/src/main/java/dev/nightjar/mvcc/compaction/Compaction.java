/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.compaction;

import dev.nightjar.mvcc.hash.KvHash;
import dev.nightjar.mvcc.index.IndexCompaction;
import dev.nightjar.mvcc.index.IndexSnapshot;
import dev.nightjar.mvcc.index.KeyIndex;
import dev.nightjar.mvcc.index.ReplayCompaction;
import dev.nightjar.mvcc.read.PublishedState;
import dev.nightjar.mvcc.storage.IndexSnapshotWriter;
import dev.nightjar.mvcc.storage.RecordStore;
import dev.nightjar.mvcc.storage.StoreFailedException;
import dev.nightjar.mvcc.storage.StoredRecord;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The physical side of compaction: drops superseded changes from the index, merges segments to reclaim their space, and
 * writes index snapshots. The maintenance thread drives each of these in short steps.
 *
 * <p>{@code StoreWriter.compact} only advances the compacted revision. This class may lag far behind it, may stop at any
 * point, and resumes after a restart; only disk usage is affected.
 *
 * <p>A compaction first walks the index, which reads nothing from disk. One pass over the log then computes its hash
 * and releases the dropped records, that is, counts their sizes as garbage.
 *
 * <p>The monitor excludes other maintenance threads and is never taken by reads or writes. It covers index compaction,
 * merges and snapshots together, because dropped addresses must reach a segment before that segment is replaced, and a
 * snapshot must not see either half done. It is held for one step: {@link #PAGES_PER_STEP} index pages or one file
 * operation, at worst the fsync of a merged segment.
 */
public final class Compaction implements CompactionStatus, RecordStore.MergeIndex {

    private static final Logger LOG = LoggerFactory.getLogger(Compaction.class);

    /** The write lock is released after each page. */
    public static final int PAGES_PER_STEP = 16;

    private static final int SLABS_PER_STEP = 16;

    /** A snapshot is written on close only if startup would otherwise replay at least this much. */
    static final long MIN_REPLAY_BYTES_FOR_FINAL_SNAPSHOT = 1 << 20;

    private final KeyIndex index;
    private final PublishedState published;
    private final Function<IndexSnapshotWriter, IndexSnapshot.Writer> snapshotWriters;
    private final RecordStore records;
    private final AtomicLong bytesInUse;
    private final CompactionHashes hashes;
    private @Nullable IndexCompaction indexCompaction;
    private IndexSnapshot.@Nullable Writer snapshot;

    /** Whether a snapshot has been requested but must wait until all dropped addresses are released. */
    private boolean snapshotPending;

    /** The number of consecutive compactions that have begun while an index snapshot was due. */
    private int compactionsWhileSnapshotDue;

    /**
     * Whether index compaction is paused because the queue of dropped changes became full. It resumes when the queue is
     * empty.
     */
    private boolean drainingQueue;

    private boolean defragmenting;
    private boolean shortOfSpace;

    /** Whether an installed Raft snapshot has replaced this state. */
    private boolean replaced;

    private volatile long indexCompactedRevision = -1;
    private final AtomicLong droppedRecords = new AtomicLong();
    private final AtomicLong droppedBytes = new AtomicLong();

    public Compaction(
            RecordStore records,
            KeyIndex index,
            PublishedState published,
            AtomicLong bytesInUse,
            CompactionHashes hashes,
            Function<IndexSnapshotWriter, IndexSnapshot.Writer> snapshotWriters) {
        this.index = index;
        this.published = published;
        this.snapshotWriters = snapshotWriters;
        this.records = records;
        this.bytesInUse = bytesInUse;
        this.hashes = hashes;
    }

    @Override
    public long droppedRecords() {
        return droppedRecords.get();
    }

    @Override
    public long droppedBytes() {
        return droppedBytes.get();
    }

    @Override
    public long heapBytes() {
        return records.releaseQueueBytes();
    }

    /** Gives up the hashes of unfinished compactions, each of which reads the whole store before it finishes. */
    public synchronized void skipHashes() {
        hashes.skipPending();
    }

    /** Sets whether merges also rewrite segments that are less than half garbage, those with the most first. */
    public synchronized void setShortOfSpace(boolean shortOfSpace) {
        this.shortOfSpace = shortOfSpace;
    }

    @Override
    public @Nullable KvHash hash(long revision) {
        return hashes.find(revision);
    }

    @Override
    public List<KvHash> hashes() {
        return hashes.all();
    }

    /**
     * Compacts the index up to the compacted revision in one go. Called at startup, before the store is shared.
     *
     * @param loadedRevision the revision up to which the loaded index is already compacted
     */
    public synchronized void compactIndexAtStartup(long loadedRevision) {
        long target = published.compactedRevision();
        if (loadedRevision < target) {
            IndexCompaction.compactAll(index, target, this::dropAtStartup);
            while (releaseStep(Long.MAX_VALUE)) {}
        }
        indexCompactedRevision = Math.max(loadedRevision, target);
    }

    /**
     * Returns a compaction that runs while the index is rebuilt from the log without a snapshot, so that compacted
     * changes do not fill the memory.
     */
    public ReplayCompaction newReplayCompaction() {
        return new ReplayCompaction(index, this::dropAtStartup);
    }

    private synchronized void dropAtStartup(long address) {
        records.drop(address);
        if (records.isReleaseQueueFull()) {
            while (releaseStep(Long.MAX_VALUE)) {}
        }
    }

    /**
     * Drops some superseded changes at or below the compacted revision from the index, except those that a read has
     * pinned.
     *
     * @param maxRecords soft limit on the number of records processed
     * @return whether there is more work to do now; if not, and {@link #indexCompactedRevision} is still below the
     *     compacted revision, long reads are blocking compaction
     */
    public synchronized boolean compactIndexStep(long maxRecords) {
        if (replaced) {
            return false;
        }
        if (isPausedForSnapshot()) {
            return true;
        }
        IndexCompaction current = indexCompaction;
        if (current == null) {
            long target = compactionLimit();
            hashes.startNext(indexCompactedRevision);
            boolean hasWork = target > indexCompactedRevision;
            if ((!hasWork || target > hashes.compactionLimit()) && hashes.step(maxRecords)) {
                return true;
            }
            if (!hasWork) {
                return false;
            }
            current = beginIndexCompaction(target);
            indexCompaction = current;
        }
        drainingQueue = (drainingQueue || records.isReleaseQueueFull()) && releaseStep(Long.MAX_VALUE);
        if (drainingQueue) {
            return true;
        }
        long dropped = 0;
        for (int i = 0; i < PAGES_PER_STEP && dropped < maxRecords && !current.isDone(); i++) {
            dropped += compactPage(current);
        }
        if (current.isDone() && !index.freeMemory(SLABS_PER_STEP) && !logPassStep(maxRecords)) {
            indexCompactedRevision = current.revision();
            indexCompaction = null;
        }
        return indexCompaction != null || indexCompactedRevision < published.compactionLimit();
    }

    /**
     * Advances the hash, and releases the records that it has just brought into the page cache. Returns false when the
     * pass is complete.
     */
    private boolean logPassStep(long maxRecords) {
        return releaseStep(hashes.nextRevision()) || hashes.step(maxRecords) || releaseStep(Long.MAX_VALUE);
    }

    private boolean releaseStep(long endRevision) {
        return records.releaseStep(endRevision, this::onReleased);
    }

    /** Runs one step under the write lock, queues the dropped records and returns their number. */
    private int compactPage(IndexCompaction compaction) {
        long stamp = index.lock().writeLock();
        try {
            compaction.step();
        } finally {
            index.lock().unlockWrite(stamp);
        }
        long[] dropped = compaction.dropped();
        for (long address : dropped) {
            records.drop(address);
        }
        droppedRecords.addAndGet(dropped.length);
        return dropped.length;
    }

    private long compactionLimit() {
        long stamp = index.lock().writeLock();
        try {
            // The write lock ensures that no read is between choosing its revision and pinning it.
            return published.compactionLimit();
        } finally {
            index.lock().unlockWrite(stamp);
        }
    }

    private IndexCompaction beginIndexCompaction(long target) {
        compactionsWhileSnapshotDue = records.isIndexSnapshotDue() ? compactionsWhileSnapshotDue + 1 : 0;
        // Dropped records may be deleted from disk, so the records that supersede them must be durable first.
        try {
            records.sync();
        } catch (IOException e) {
            throw new StoreFailedException("sync", e);
        }
        return new IndexCompaction(index, target);
    }

    @Override
    public void onReleased(long bytes) {
        bytesInUse.addAndGet(-bytes);
        droppedBytes.addAndGet(bytes);
    }

    /**
     * Runs one step of a segment merge, which reclaims the disk space of dropped records.
     *
     * @param defragmenting whether to rewrite segments even for a small gain, not only those that are half garbage
     * @return whether there is more work to do
     * @throws java.io.UncheckedIOException if a source segment is corrupt
     * @throws IOException if a new segment cannot be written; no data is lost and the step can be retried
     */
    public synchronized boolean mergeStep(boolean defragmenting) throws IOException {
        this.defragmenting = defragmenting;
        return !replaced && (isPausedForSnapshot() || records.mergeStep(this));
    }

    /** Runs {@link RecordStore#scrubStep} under the monitor, which keeps merges and installs from deleting the file. */
    public synchronized int scrubStep() throws IOException {
        return replaced ? 0 : records.scrubStep();
    }

    /** Runs {@link RecordStore#unloadIdleFiles}, unless a snapshot has replaced the files. */
    public synchronized void unloadIdleFiles() {
        if (!replaced) {
            records.unloadIdleFiles();
        }
    }

    /** Frees some of the index memory that writes and merges have vacated. */
    public synchronized void freeIndexMemory() {
        index.freeMemory(SLABS_PER_STEP);
    }

    /** Runs an action while no step changes the index. */
    public synchronized void runPaused(Runnable action) {
        action.run();
    }

    // ---- index snapshots

    /**
     * Returns whether the log has changed enough to justify a new index snapshot. A snapshot that interrupts a
     * compaction costs another pass over the log, so it waits until the compaction ends, unless compactions follow each
     * other without a break.
     */
    public synchronized boolean isIndexSnapshotDue() {
        return (indexCompaction == null || compactionsWhileSnapshotDue > 1) && records.isIndexSnapshotDue();
    }

    /**
     * Writes the next chunk of an index snapshot. Index compaction and merges pause until it is complete, so that its
     * addresses and compaction revision are consistent.
     *
     * @return whether there is more work to do; also false if a merge in progress prevents the snapshot from starting
     * @throws IOException if the file cannot be written; no data is lost and the snapshot can be retried
     */
    public synchronized boolean indexSnapshotStep() throws IOException {
        IndexSnapshot.Writer current = snapshot;
        if (current == null) {
            if (replaced || records.isMerging()) {
                return false;
            }
            snapshotPending = releaseStep(Long.MAX_VALUE);
            if (snapshotPending) {
                return true;
            }
            compactionsWhileSnapshotDue = 0;
            snapshot = snapshotWriters.apply(records.beginIndexSnapshot(indexCompactedRevision));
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
    public synchronized void writeFinalSnapshot() throws IOException {
        abortSnapshot();
        // No snapshot is written during a compaction: it would first have to read the dropped records, and the next
        // startup can read them instead.
        if (indexCompaction == null && records.bytesSinceIndexSnapshot() >= MIN_REPLAY_BYTES_FOR_FINAL_SNAPSHOT) {
            try {
                records.finishOrAbortMerge(this);
                boolean more = indexSnapshotStep();
                while (more) {
                    more = indexSnapshotStep();
                }
            } catch (IOException e) {
                LOG.warn("failed to write the index snapshot; the next startup will be slower: {}", e.getMessage());
            }
        }
    }

    public synchronized void abortSnapshot() throws IOException {
        IndexSnapshot.Writer current = snapshot;
        snapshot = null;
        snapshotPending = false;
        if (current != null) {
            current.abort();
        }
    }

    private boolean isPausedForSnapshot() {
        return snapshot != null || snapshotPending;
    }

    /**
     * Atomically makes the successor's files the ones that the next startup opens, and stops all work on this state.
     */
    public synchronized void replaceWith(Compaction successor) throws IOException {
        abortSnapshot();
        records.replaceWith(successor.records);
        replaced = true;
        hashes.endHash();
        successor.droppedRecords.addAndGet(droppedRecords.get()); // the counters are monotonic
        successor.droppedBytes.addAndGet(droppedBytes.get());
    }

    // ---- segment merge callbacks

    /** Returns the revision up to which the index has been compacted, or -1. Thread-safe. */
    @Override
    public long indexCompactedRevision() {
        return indexCompactedRevision;
    }

    @Override
    public boolean isDefragmenting() {
        return defragmenting;
    }

    @Override
    public boolean isShortOfSpace() {
        return shortOfSpace;
    }

    @Override
    public boolean isReachable(long address, StoredRecord change) {
        if (change.revision() > (indexCompaction == null ? indexCompactedRevision : indexCompaction.revision())) {
            return true;
        }
        byte[] key = change.key();
        long revision = change.revision();
        long stamp = index.lock().readLock();
        try {
            return index.contains(key, revision, address);
        } finally {
            index.lock().unlockRead(stamp);
        }
    }

    @Override
    public boolean onMoved(long oldAddress, long newAddress, StoredRecord change) {
        byte[] key = change.key();
        long revision = change.revision();
        long stamp = index.lock().writeLock();
        try {
            return index.relocate(key, revision, oldAddress, newAddress);
        } finally {
            index.lock().unlockWrite(stamp);
        }
    }
}
