/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import dev.nightjar.mvcc.index.ChangeWord;
import dev.nightjar.mvcc.index.IndexScan;
import dev.nightjar.mvcc.index.KeyIndex;
import dev.nightjar.mvcc.rows.Row;
import dev.nightjar.mvcc.rows.RowTable;
import dev.nightjar.mvcc.rows.RowTypes;
import dev.nightjar.mvcc.rows.Rows;
import dev.nightjar.mvcc.stamp.Author;
import dev.nightjar.mvcc.stamp.Stamp;
import dev.nightjar.mvcc.storage.Backlog;
import dev.nightjar.mvcc.storage.CorruptStoreException;
import dev.nightjar.mvcc.storage.FrameInfo;
import dev.nightjar.mvcc.storage.RecordAddress;
import dev.nightjar.mvcc.storage.RecordStore;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.IntPredicate;
import java.util.function.LongConsumer;
import java.util.function.ObjLongConsumer;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The multi-version key-value store, equivalent to etcd's {@code mvcc.store}. The apply thread writes, any thread reads
 * at the published revision, and one maintenance thread {@linkplain #compaction compacts}.
 *
 * <p>Writes are batched:
 *
 * <pre>
 *   begin, put, delete, end    any number of transactions update the index and the pending frame;
 *                              end advances currentRevision
 *   commit                     appends the frame to the log in one write
 *   publish                    atomically advances publishedRevision, compactedRevision, appliedIndex and keyCount
 * </pre>
 * The index is thus ahead of the published revision. Readers are unaffected, because they read at a revision and skip
 * newer changes.
 */
public final class MvccStore implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(MvccStore.class);

    /** A batch takes this long only if the disk is full or unresponsive. */
    private static final long BATCH_TIMEOUT_SECONDS = 10;

    /**
     * Held by the apply thread from the first write of a batch until it is published, and by {@link #betweenBatches}.
     */
    private final Semaphore batchPermit = new Semaphore(1, true);

    // The parts of states that a snapshot has replaced but that still have readers.
    private final Set<KeyIndex> retiredIndexes = ConcurrentHashMap.newKeySet();
    private final Set<RecordStore> retiredFiles = ConcurrentHashMap.newKeySet();

    /** Frees retired states, because their last reader may be an event loop. */
    private final Executor background;

    private final StoreChanges changes;

    /** The state that readers see. */
    private volatile StoreState state;

    /**
     * The state that is written to; differs from {@link #state} only between install and publish. Apply thread only.
     */
    private StoreState writeState;

    /** Apply thread only. */
    private boolean holdsBatchPermit;

    private MvccStore(RecordStore records, Executor background, long maxListedBytes, RowTable... tables)
            throws IOException {
        this.background = background;
        writeState = StoreState.open(records, this::acquireBatchPermit, maxListedBytes, tables);
        state = writeState;
        changes = new StoreChanges(
                this::openScope,
                () -> state.published,
                () -> state.batch.current().revision());
    }

    /**
     * Opens a store that takes ownership of the records. Rebuilds the index from its snapshot and the log.
     *
     * @param tables empty tables for the row types that have a representation of their own
     * @throws IOException if the records cannot be read
     */
    public static MvccStore open(RecordStore records, RowTable... tables) throws IOException {
        return new MvccStore(records, Runnable::run, WriteBatch.DEFAULT_LISTED_BYTES, tables);
    }

    /**
     * Like {@link #open(RecordStore, RowTable...)}, with an executor that frees memory in the background.
     *
     * @param maxListedBytes the limit on the changes that a commit returns
     */
    public static MvccStore open(RecordStore records, Executor background, long maxListedBytes, RowTable... tables)
            throws IOException {
        return new MvccStore(records, background, maxListedBytes, tables);
    }

    // ---- any thread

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
     * Returns the off-heap memory of the key index, plus what deleting every key would add,
     * because a full index is recovered by deleting. Compaction lowers it.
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
            if (!batchPermit.tryAcquire(BATCH_TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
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

    /**
     * Returns the compaction of the current state. Fetch it again for each step, because {@link #install} replaces it.
     */
    public Compaction compaction() {
        return state.compaction;
    }

    /** Returns a future that completes with the first corruption found; see {@link RecordStore#corruption}. */
    public CompletableFuture<CorruptStoreException> corruption() {
        return state.records.corruption();
    }

    /** Returns the times of the current state. Fetch them again for each use, because {@link #install} replaces them. */
    public RevisionTimes times() {
        return state.times;
    }

    /** Finds the revision that was current at a time in milliseconds since the Unix epoch. May wait for the disk. */
    public RevisionTimes.Lookup findRevision(long millis) {
        try (ReadScope scope = openScope()) {
            return RevisionTimes.find(scope, millis);
        }
    }

    /** Returns the backlog of the current state. Fetch it again for each use, because {@link #install} replaces it. */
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

    /**
     * Writes a durable copy of the store into an empty directory, with hard links if possible. The copy contains at
     * least everything committed before the last {@link #rollSegment}. Maintenance thread only.
     */
    public void checkpoint(Path directory) throws IOException {
        state.records.checkpoint(directory);
    }

    // ---- apply thread

    /** Returns the newest revision written, whether or not it is published. */
    public long currentRevision() {
        return writeState.batch.current().revision();
    }

    /** Returns the {@link HistoryDigest} of all writes, whether or not they are published. */
    public int currentDigest() {
        return writeState.batch.digest();
    }

    /** Sets the digest that the next changes continue, as part of the current batch. */
    public void setDigest(int digest) {
        writeState.batch.setDigest(digest);
    }

    /** Begins a write transaction that has no time or author of its own. */
    public WriteTxn begin() {
        return begin(Stamp.NONE);
    }

    /**
     * Begins a write transaction. The previous one must have ended.
     *
     * @param stamp ignored before {@link #startTimes}; its time is adjusted as {@link RevisionTimes} describes
     */
    public WriteTxn begin(Stamp stamp) {
        return new WriteTxn(writeState.batch, writeState.index, writeState.published, writeState.times, stamp);
    }

    /** Gives the current revision a time, and all later ones a stamp. Has no effect the second time. */
    public void startTimes(long millis) {
        writeState.times.start(writeState.batch, millis);
    }

    /**
     * Gives a time to the rows that one command changes, until {@link #clearRowTime}. A backup tells them from renewals
     * and rewrites by it. Has no effect before {@link #startTimes}.
     */
    public void setRowTime(long millis) {
        writeState.batch.stampRows(writeState.times.next(new Stamp(millis, Author.UNKNOWN)));
    }

    public void clearRowTime() {
        writeState.batch.stampRows(Stamp.NONE);
    }

    /** Adds or replaces a metadata row as part of the current batch. */
    public void putRow(int type, byte[] id, byte[] body) {
        if (type < 0 || type > Rows.MAX_TYPE) {
            throw new IllegalArgumentException("row type " + type);
        }
        writeState.batch.putRow(type, id, body);
    }

    /** Adds another store's rows of some types to the current batch. */
    public void copyRows(MvccStore source, IntPredicate types) {
        source.rows().forEachRemaining(row -> {
            if (types.test(row.type())) {
                putRow(row.type(), row.id(), row.body());
            }
        });
    }

    /** Removes a metadata row, if it exists, as part of the current batch. */
    public void removeRow(int type, byte[] id) {
        writeState.batch.removeRow(type, id);
    }

    /** Records the revision that a restore raised the store to; see {@link Rows#raisedRevision}. */
    public void putRaisedRevision(long revision) {
        putRow(
                RowTypes.RAISED_REVISION,
                new byte[0],
                ByteBuffer.allocate(Long.BYTES).putLong(revision).array());
    }

    /** Skips to a higher revision as part of the current batch. The caller must compact the earlier ones. */
    public void raise(long revision) {
        putRaisedRevision(revision);
        writeState.times.onRaise(writeState.batch, revision);
        writeState.batch.raise(revision);
    }

    /** Iterates over the rows of all types. */
    public Iterator<Row> rows() {
        return writeState.rows.all();
    }

    /** Returns all rows of a type, ordered by id unless the type's {@link RowTable} has another order. */
    public List<Row> rows(int type) {
        return writeState.rows.all(type);
    }

    /** Visits the keys that are attached to a lease, with the lease's id, in file order. Call between batches. */
    public void forEachLeasedKey(ObjLongConsumer<byte[]> visitor) {
        writeState.batch.requireCommitted();
        KeyIndex index = writeState.index;
        LeasedKeyScan scan = new LeasedKeyScan(index);
        try (ReadScope scope = writeState.scopes.open()) {
            while (!scan.isDone()) {
                long stamp = index.lock().readLock();
                try {
                    var _ = scope.log(); // retains the files that this chunk points into
                    scan.readChunk();
                } finally {
                    index.lock().unlockRead(stamp);
                }
            }
            scan.drainInFileOrder(address -> {
                KvView leased = new KvView(RangeReader.read(scope::read, address));
                visitor.accept(leased.key(), leased.lease());
            });
        }
    }

    /** Returns the compacted revision, including unpublished compactions. */
    public long currentCompactedRevision() {
        return writeState.batch.current().compactedRevision();
    }

    /**
     * Advances the compacted revision. Readers see it after the next {@link #publish}; {@link Compaction} reclaims the
     * space later.
     *
     * @throws RevisionCompactedException if {@code revision} is not above the current compacted revision
     * @throws FutureRevisionException if {@code revision} is above {@link #currentRevision}
     */
    public void compact(long revision) {
        writeState.compact(revision);
    }

    /** Returns the size of the pending frame, or 0 if there is nothing to commit. */
    public long uncommittedBytes() {
        return writeState.batch.uncommittedBytes();
    }

    /**
     * Appends the current batch to the log as one frame. If the batch is empty, the applied index is kept in memory
     * until the next frame, {@link #rollSegment} or {@link #close}.
     *
     * @return the batch's changes in order, which readers see after {@link #publish}; for a very large batch the list
     *     starts with a {@linkplain Change#isGap gap marker}
     */
    public List<Change> commit(long appliedIndex, long appliedTerm) {
        return writeState.batch.commit(appliedIndex, appliedTerm);
    }

    /**
     * Replaces the store's keys, history and rows with those of a checkpoint received as a Raft snapshot. Must be
     * called between batches. The new state is durable on return and visible after the next {@link #publish}; reads in
     * progress complete on the old state. A crash leaves either the old or the new state.
     *
     * @param checkpoint a newer state on the same file system, whose frames the caller has verified
     * @param tables new, empty tables, as for {@link #open}
     * @throws IOException if the checkpoint is corrupt or not newer, in which case the store is unchanged
     */
    public void install(Path checkpoint, RowTable... tables) throws IOException {
        StoreState installed = writeState.openSuccessor(checkpoint, this::acquireBatchPermit, tables);
        boolean switched = false;
        try {
            writeState.compaction.replaceWith(installed.compaction);
            switched = true;
        } finally {
            if (!switched) {
                installed.discard(); // not close(): the next startup may already depend on its files
            }
        }
        acquireBatchPermit();
        if (writeState != state) {
            retire(writeState); // installed but never published
        }
        writeState = installed;
    }

    /** Makes all committed batches and installed snapshots visible to readers. */
    public void publish() {
        writeState.publish();
        switchToWriteState();
        if (holdsBatchPermit) {
            holdsBatchPermit = false;
            batchPermit.release();
        }
    }

    /** Starts a new segment so that a {@link #checkpoint} includes everything committed. Call between batches. */
    public void rollSegment() {
        writeState.batch.requireCommitted();
        writeState.batch.recordAppliedIndex();
        writeState.records.rollSegment();
    }

    /** Begins a {@link #checkpoint} of exactly the committed state. Call between batches. */
    public RecordStore.PendingCheckpoint beginCheckpoint(Path directory) throws IOException {
        rollSegment();
        return writeState.records.beginCheckpoint(directory);
    }

    /**
     * Makes committed batches durable, discards uncommitted writes and closes the files. Must not run concurrently with
     * a write. Later reads fail.
     */
    @Override
    public void close() throws IOException {
        switchToWriteState();
        try {
            retiredIndexes.forEach(this::freeIndex);
            retiredFiles.forEach(this::freeFiles); // while the directory is still locked
        } finally {
            writeState.close();
        }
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

    private void acquireBatchPermit() {
        if (!holdsBatchPermit) {
            batchPermit.acquireUninterruptibly();
            holdsBatchPermit = true;
        }
    }

    private void switchToWriteState() {
        StoreState previous = state;
        if (previous != writeState) {
            state = writeState;
            retire(previous);
        }
    }

    /** Frees each part of a state that new reads can no longer reach, once its last reader has finished. */
    private void retire(StoreState old) {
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
            super("the store has been writing one batch for too long");
        }
    }

    private static final class LeasedKeyScan extends IndexScan {

        /** Offsets take half the heap of addresses, and sorting copies only those of one file. */
        private final NavigableMap<Integer, IntStream.Builder> offsetsByFile = new TreeMap<>();

        LeasedKeyScan(KeyIndex index) {
            super(index, new byte[0], null);
        }

        @Override
        protected void visit(Entry entry) {
            if (!ChangeWord.isTombstone(entry.word()) && ChangeWord.isLeased(entry.word())) {
                offsetsByFile
                        .computeIfAbsent(RecordAddress.fileId(entry.address()), _ -> IntStream.builder())
                        .add((int) RecordAddress.offset(entry.address()));
            }
        }

        void drainInFileOrder(LongConsumer addresses) {
            while (!offsetsByFile.isEmpty()) {
                Map.Entry<Integer, IntStream.Builder> file = offsetsByFile.pollFirstEntry();
                file.getValue()
                        .build()
                        .sorted()
                        .mapToLong(offset -> RecordAddress.of(file.getKey(), Integer.toUnsignedLong(offset)))
                        .forEachOrdered(addresses);
            }
        }
    }
}
