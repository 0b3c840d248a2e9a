/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.mvcc.index.ChangeWord;
import dev.nightjar.mvcc.index.IndexScan;
import dev.nightjar.mvcc.index.KeyIndex;
import dev.nightjar.mvcc.read.FutureRevisionException;
import dev.nightjar.mvcc.read.KvView;
import dev.nightjar.mvcc.read.RangeReader;
import dev.nightjar.mvcc.read.ReadScope;
import dev.nightjar.mvcc.read.RevisionCompactedException;
import dev.nightjar.mvcc.rows.Row;
import dev.nightjar.mvcc.rows.RowTable;
import dev.nightjar.mvcc.rows.RowTypes;
import dev.nightjar.mvcc.rows.Rows;
import dev.nightjar.mvcc.stamp.Author;
import dev.nightjar.mvcc.stamp.Stamp;
import dev.nightjar.mvcc.storage.RecordAddress;
import dev.nightjar.mvcc.storage.RecordStore;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.Executor;
import java.util.function.IntPredicate;
import java.util.function.LongConsumer;
import java.util.function.ObjLongConsumer;
import java.util.stream.IntStream;

/**
 * The part of an {@link MvccStore} that changes keys and rows. Only the apply thread may call the methods declared here.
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
public abstract sealed class StoreWriter extends StoreReader permits MvccStore {

    /** The state that is written to; differs from the state that readers use only between install and publish. */
    private StoreState writeState;

    StoreWriter(StoreState initial, BatchPermit batchPermit, Executor background) {
        super(initial, batchPermit, background);
        writeState = initial;
    }

    /** Returns the newest revision written, whether or not it is published. */
    public long currentRevision() {
        return writeState.batch.current().revision();
    }

    /** Returns the {@code HistoryDigest} of all writes, whether or not they are published. */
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
    public void copyRows(StoreWriter source, IntPredicate types) {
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
     * Advances the compacted revision. Readers see it after the next {@link #publish}; {@code Compaction} reclaims the
     * space later.
     *
     * @throws RevisionCompactedException if {@code revision} is not above the current compacted revision
     * @throws FutureRevisionException if {@code revision} is above {@link #currentRevision}
     */
    public void compact(long revision) {
        writeState.compact(revision);
    }

    /** Lowers the size of the changes that {@link #commit} returns, until the next call. The others are not copied. */
    public void limitListedBytes(long bytes) {
        writeState.batch.limitListedBytes(bytes);
    }

    /** Returns the size of the pending frame, or 0 if there is nothing to commit. */
    public long uncommittedBytes() {
        return writeState.batch.uncommittedBytes();
    }

    /**
     * Appends the current batch to the log as one frame. If the batch is empty, the applied index is kept in memory
     * until the next frame, {@link #rollSegment} or {@link MvccStore#close}.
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
     * @param tables new, empty tables, as for {@link MvccStore#open}
     * @throws IOException if the checkpoint is corrupt or not newer, in which case the store is unchanged
     */
    public void install(Path checkpoint, RowTable... tables) throws IOException {
        StoreState installed = writeState.openSuccessor(checkpoint, batchPermit::beginBatch, tables);
        boolean switched = false;
        try {
            writeState.compaction.replaceWith(installed.compaction);
            switched = true;
        } finally {
            if (!switched) {
                installed.discard(); // not close(): the next startup may already depend on its files
            }
        }
        batchPermit.beginBatch();
        if (writeState != state()) {
            retire(writeState); // installed but never published
        }
        writeState = installed;
    }

    /** Makes all committed batches and installed snapshots visible to readers. */
    public void publish() {
        writeState.publish();
        switchTo(writeState);
        batchPermit.endBatch();
    }

    /** Starts a new segment so that a {@link MvccStore#checkpoint} includes everything committed. Call between batches. */
    public void rollSegment() {
        writeState.batch.requireCommitted();
        writeState.batch.recordAppliedIndex();
        writeState.records.rollSegment();
    }

    /** Begins a {@link MvccStore#checkpoint} of exactly the committed state. Call between batches. */
    public RecordStore.PendingCheckpoint beginCheckpoint(Path directory) throws IOException {
        rollSegment();
        return writeState.records.beginCheckpoint(directory);
    }

    StoreState writeState() {
        return writeState;
    }

    private static final class LeasedKeyScan extends IndexScan {

        /**
         * Offsets take half as much heap as addresses would, and sorting copies the offsets of only one file at a time.
         */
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
