/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import dev.nightjar.mvcc.changes.ChangeSource;
import dev.nightjar.mvcc.changes.StoreChanges;
import dev.nightjar.mvcc.compaction.CompactionStatus;
import dev.nightjar.mvcc.hash.KvHash;
import dev.nightjar.mvcc.index.KeyIndex;
import dev.nightjar.mvcc.read.FutureRevisionException;
import dev.nightjar.mvcc.read.RangeCursor;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.mvcc.read.RangeReader;
import dev.nightjar.mvcc.read.RangeResult;
import dev.nightjar.mvcc.read.ReadScope;
import dev.nightjar.mvcc.read.ResponseBudget;
import dev.nightjar.mvcc.read.Retention;
import dev.nightjar.mvcc.read.RevisionCompactedException;
import dev.nightjar.mvcc.storage.Backlog;
import dev.nightjar.mvcc.storage.CorruptStoreException;
import dev.nightjar.mvcc.storage.FrameInfo;
import dev.nightjar.mvcc.storage.RecordStore;
import java.io.IOException;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The part of an {@link MvccStore} that any thread may use. It reads at the published revision, and cannot change keys
 * or rows. A state that a Raft snapshot has replaced stays open until its last read has finished.
 */
public abstract sealed class StoreReader permits StoreWriter {

    private static final Logger LOG = LoggerFactory.getLogger(StoreReader.class);

    final BatchPermit batchPermit;

    // The parts of states that a snapshot has replaced but that still have readers.
    private final Set<KeyIndex> retiredIndexes = ConcurrentHashMap.newKeySet();
    private final Set<RecordStore> retiredFiles = ConcurrentHashMap.newKeySet();

    /** Frees retired states, because their last reader may be an event loop. */
    private final Executor background;

    private final StoreChanges changes;

    /** The state that readers see. */
    private volatile StoreState state;

    StoreReader(StoreState initial, BatchPermit batchPermit, Executor background) {
        this.batchPermit = batchPermit;
        this.background = background;
        state = initial;
        changes = new StoreChanges(
                this::openScope,
                () -> state.published,
                () -> state.batch.current().revision());
    }

    /** Returns the newest readable revision. */
    public long publishedRevision() {
        return state.published.revision();
    }

    /** Returns the oldest readable revision, or -1 if the store has never been compacted. */
    public long compactedRevision() {
        return state.published.compactedRevision();
    }

    /** Returns the Raft index of the last published command. */
    public long appliedIndex() {
        return state.published.frame().appliedIndex();
    }

    /** Returns the Raft term of the last published command. */
    public long appliedTerm() {
        return state.published.frame().appliedTerm();
    }

    /** Returns the number of keys at the published revision. */
    public long keyCount() {
        return state.published.keyCount();
    }

    /** Returns the size of the keys that are too long for the off-heap index and are kept on the heap. */
    public long heapBytes() {
        return state.index.heapBytes();
    }

    /**
     * Returns the off-heap memory of the key index, plus what deleting every key would add, because deleting keys is
     * how a store recovers from a full index. Compaction lowers it.
     */
    public long indexBytes() {
        return state.index.offHeapBytes() + keyCount() * KeyIndex.DELETE_BYTES;
    }

    /** Returns the size of the log on disk. */
    public long sizeBytes() {
        return state.records.sizeBytes();
    }

    /** Returns the size of deleted files whose disk space is still held by readers. */
    public long deletedBytes() {
        return state.records.deletedBytes()
                + retiredIndexes.stream().mapToLong(KeyIndex::spilledBytes).sum()
                + retiredFiles.stream()
                        .mapToLong(old -> old.sizeBytes() + old.deletedBytes())
                        .sum();
    }

    /** Returns the heap of the indexes that snapshots have replaced and that readers still hold. */
    public long replacedHeapBytes() {
        return retiredIndexes.stream().mapToLong(KeyIndex::heapBytes).sum();
    }

    /** Like {@link #replacedHeapBytes}, for the memory off the heap. */
    public long replacedOffHeapBytes() {
        return retiredIndexes.stream().mapToLong(KeyIndex::nativeBytes).sum();
    }

    /** Returns the size of the records that are still readable. */
    public long sizeInUseBytes() {
        return state.sizeInUseBytes();
    }

    /**
     * Reads a small range and copies the result to the heap.
     *
     * @throws RevisionCompactedException if the revision has been compacted
     * @throws FutureRevisionException if the revision is above the published revision
     */
    public RangeResult range(RangeQuery query) {
        return range(query, RangeResult::copyToHeap);
    }

    /**
     * Like {@link #range(RangeQuery)} without the copy.
     *
     * @param reader must not keep the key-values or their buffers, which are valid only during the call
     */
    public <T extends @Nullable Object> T range(RangeQuery query, Function<RangeResult, T> reader) {
        try (ReadScope scope = openScope()) {
            return reader.apply(RangeCursor.readAll(scope.newReader(query)));
        }
    }

    /** Returns whether a range can currently be counted at the published revision without scanning it. */
    public boolean canCountWithoutScan() {
        return state.published.canCountWithoutScan();
    }

    /**
     * Opens a cursor over a range of any size. The caller must close it.
     *
     * @param budget charged for the memory needed to sort the result
     * @throws RevisionCompactedException if the revision has been compacted
     * @throws FutureRevisionException if the revision is above the published revision
     * @throws ReadTooLargeException if the budget is exhausted
     */
    public RangeCursor cursor(RangeQuery query, ResponseBudget budget) {
        ReadScope scope = openScope();
        return RangeCursor.open(scope.newReader(query), scope, budget);
    }

    /**
     * Opens a view that protects a revision, which need not be published yet, from compaction. The caller must close
     * it.
     *
     * @param revision 0 for the published revision
     * @throws RevisionCompactedException if the revision has been compacted
     */
    public ReadView view(long revision) {
        try (ReadScope scope = openScope()) {
            return ReadView.open(scope, revision);
        }
    }

    /**
     * Runs an action while no batch is in progress, so that it sees keys, rows and revision in a consistent state.
     * Blocks writes until the action returns. Must not be called on the apply thread.
     *
     * @throws StoreBusyException if the current batch does not finish in time
     */
    public <T> T betweenBatches(Supplier<T> action) {
        try {
            if (!batchPermit.tryAcquire()) {
                throw new StoreBusyException();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new CancellationException("interrupted while waiting for a batch");
        }
        try {
            return action.get();
        } finally {
            batchPermit.release();
        }
    }

    /**
     * Like {@link #cursor}, but returns null without scanning if the query would, or might, visit more than
     * {@code maxKeys} keys.
     */
    public @Nullable RangeCursor trySmallCursor(RangeQuery query, long maxKeys, ResponseBudget budget) {
        ReadScope scope = openScope();
        RangeReader reader = scope.newReader(query).withMaxKeys(maxKeys);
        RangeCursor cursor = RangeCursor.open(reader, scope, budget);
        if (reader.exceededMaxKeys()) {
            cursor.close();
            return null;
        }
        return cursor;
    }

    /**
     * Opens a cursor over the first keys of a range, in key order. The caller must close it.
     *
     * @param query has no filter, and a limit of at most {@link RangeCursor#MAX_BUFFERED_KEYS}
     * @param targetBytes the chunk ends with the key that makes it reach this size
     * @param withCount whether to count the whole range
     * @throws RevisionCompactedException if the revision has been compacted
     * @throws FutureRevisionException if the revision is above the published revision
     */
    public RangeCursor chunkCursor(RangeQuery query, long targetBytes, boolean withCount) {
        ReadScope scope = openScope();
        return RangeCursor.openChunk(scope.newReader(query), scope, targetBytes, withCount);
    }

    /**
     * Returns the hash of the history up to a revision, like etcd's {@code HashByRev}. For the revisions of the last
     * ten compactions this is the stored hash of the history before that compaction. Otherwise it is computed by
     * reading the history.
     *
     * @param revision 0 for the published revision, whose hash is then always computed
     * @param canceled polled every few milliseconds
     * @throws RevisionCompactedException if the revision has been compacted
     * @throws FutureRevisionException if the revision is above the published revision
     * @throws java.util.concurrent.CancellationException if {@code canceled} returned true
     */
    public KvHash hash(long revision, BooleanSupplier canceled) {
        KvHash stored = revision == 0 ? null : state.compaction.hash(revision);
        return stored == null ? computeHash(revision, canceled) : stored;
    }

    /** Like {@link #hash}, but always computed. Stores with the same history and compacted revision agree on it. */
    public KvHash computeHash(long revision, BooleanSupplier canceled) {
        return computeHash(revision, -1, canceled);
    }

    /** Like {@link #computeHash(long, BooleanSupplier)}, as if the store had been compacted to at least a revision. */
    public KvHash computeHash(long revision, long minCompacted, BooleanSupplier canceled) {
        try (ReadScope scope = openScope()) {
            return KvHash.compute(scope, revision, minCompacted, canceled);
        }
    }

    /**
     * Makes all committed batches durable.
     *
     * @return the applied index that now survives a power loss
     */
    public long sync() throws IOException {
        return state.records.sync();
    }

    /** Returns a future that completes with the first corruption found; see {@link RecordStore#corruption}. */
    public CompletableFuture<CorruptStoreException> corruption() {
        return state.records.corruption();
    }

    /** Returns the times of the current state. Fetch them again for each use, because a snapshot replaces them. */
    public RevisionTimes times() {
        return state.times;
    }

    /** Finds the revision that was current at a time in milliseconds since the Unix epoch. May wait for the disk. */
    public RevisionTimes.Lookup findRevision(long millis) {
        while (true) {
            StoreState current = state; // the times and the scope must be of the same state
            try (ReadScope scope = current.scopes.tryOpen()) {
                if (scope != null) {
                    return current.times.find(scope, millis);
                }
            }
        }
    }

    /** Returns the backlog of the current state. Fetch it again for each use, because a snapshot replaces it. */
    public Backlog backlog() {
        return state.records.backlog();
    }

    /** Opens the published frames after a Raft index; see {@link Backlog#open}. The caller must close the result. */
    public Backlog.@Nullable Frames openFrames(long afterIndex) {
        ReadScope scope = openScope();
        scope.releaseIndex();
        Backlog.Frames frames = null;
        try {
            frames =
                    scope.factory().backlog().open(afterIndex, scope.published().frame(), scope::close);
            return frames;
        } finally {
            if (frames == null) {
                scope.close();
            }
        }
    }

    /** Returns the revisions and the Raft position of the published state. */
    public FrameInfo published() {
        return state.published.frame();
    }

    /** Returns the body of a row, or null. It may not be published yet. */
    public byte @Nullable [] row(int type, byte[] id) {
        return state.rows.get(type, id);
    }

    /** Returns the history that watchers read. */
    public ChangeSource changes() {
        return changes;
    }

    /** Returns what a read retains if it has pinned the revision and holds no deleted files. */
    public Retention retentionAt(long revision) {
        try (ReadScope scope = openScope()) {
            return scope.retention(revision, revision);
        }
    }

    /** Returns the number of distinct revisions that reads currently protect from compaction. */
    public int pinnedRevisions() {
        return state.published.pinnedRevisions();
    }

    /** Returns the progress of the current state's compaction. Fetch it again for each use, because a snapshot replaces it. */
    public CompactionStatus compaction() {
        return state.compaction;
    }

    /** Opens a read of the published state, retrying if that state is replaced and freed concurrently. */
    ReadScope openScope() {
        ReadScope scope = state.scopes.tryOpen();
        while (scope == null) {
            scope = state.scopes.tryOpen();
        }
        return scope;
    }

    StoreState state() {
        return state;
    }

    /** Directs new reads to a state. Apply thread only. */
    void switchTo(StoreState next) {
        StoreState previous = state;
        if (previous != next) {
            state = next;
            retire(previous);
        }
    }

    /** Frees the retired states without waiting for their readers. */
    void freeRetired() {
        retiredIndexes.forEach(this::freeIndex);
        retiredFiles.forEach(this::freeFiles);
    }

    /** Frees each part of a state that new reads can no longer reach, once its last reader has finished. */
    void retire(StoreState old) {
        old.rows.releaseTables(); // the heap has room for two sets of leases, and the next snapshot needs it
        RecordStore files = old.records; // the actions must not keep the whole state reachable
        retiredIndexes.add(old.index);
        retiredFiles.add(files);
        old.scopes.retire(index -> freeLater(() -> freeIndex(index)), () -> freeLater(() -> freeFiles(files)));
    }

    private void freeLater(Runnable free) {
        try {
            background.execute(free);
        } catch (RejectedExecutionException e) {
            LOG.debug("executor is shut down; closing the store will free the replaced state");
        }
    }

    private synchronized void freeIndex(KeyIndex old) {
        if (retiredIndexes.remove(old)) {
            old.close();
        }
    }

    private synchronized void freeFiles(RecordStore old) {
        if (retiredFiles.contains(old)) {
            try {
                old.discard();
            } catch (IOException e) {
                LOG.atWarn().setCause(e).log("failed to remove the files of a replaced store");
            }
            retiredFiles.remove(old);
        }
    }

    /** Thrown when {@link #betweenBatches} times out because the disk is full or unresponsive. */
    public static final class StoreBusyException extends RuntimeException {

        private static final long serialVersionUID = 1L;

        private StoreBusyException() {
            super("timed out waiting for the store to finish a write batch");
        }
    }
}
