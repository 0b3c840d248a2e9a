/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import dev.nightjar.core.mvcc.rows.Row;
import dev.nightjar.core.mvcc.rows.RowTable;
import dev.nightjar.core.mvcc.rows.RowTypes;
import dev.nightjar.core.mvcc.rows.Rows;
import dev.nightjar.core.storage.CorruptStoreException;
import dev.nightjar.core.storage.RecordStore;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The keys and their history. The apply thread writes; any thread reads, at the published revision; one maintenance
 * thread compacts.
 *
 * <pre>
 *   apply thread      begin … put, delete … end      any number of transactions: index and frame under construction
 *                     commit                         one write: all of it is on disk, nobody sees it yet
 *                     publish                        readers see it
 *
 *   currentRevision   moves with end
 *   publishedRevision, compactedRevision, appliedIndex, keyCount   move with publish, together
 * </pre>
 *
 * The index is ahead of what readers may see. They do not notice, because they read at a revision: an entry with a
 * newer change leads them to the older one.
 */
public final class MvccStore implements AutoCloseable {

    /** For those who open a store with no thread beside their own. */
    public static final Executor NO_HELPER = task -> {};

    private final BatchGate gate;
    private final StoreChanges changes = new StoreChanges(this);
    private final ReplacedStates replaced;

    /** What readers see. Always the same one, unless a snapshot comes from another member. */
    private volatile StoreState state;

    /**
     * What is written to: a later one than readers see only from {@link #install} to {@link #publish}. Apply thread.
     */
    private StoreState written;

    private MvccStore(StoreState state, BatchGate gate, Executor background) {
        this.replaced = new ReplacedStates(background);
        this.gate = gate;
        this.state = state;
        this.written = state;
    }

    /**
     * Opens the store over its records, which it owns from now on, and rebuilds the index: from its image as far as
     * that goes, and from the records behind.
     *
     * @param tables empty ones that keep the rows of their type; other rows are kept as they are
     * @throws IOException if they cannot be read, or not be given back after a failure
     */
    public static MvccStore open(RecordStore records, RowTable... tables) throws IOException {
        BatchGate gate = new BatchGate();
        return new MvccStore(StoreState.open(records, gate, NO_HELPER, tables), gate, Runnable::run);
    }

    /**
     * The same with some help.
     *
     * @param helper runs short tasks beside the caller, late if it has to
     */
    public static MvccStore open(RecordStore records, Executor helper, RowTable... tables) throws IOException {
        BatchGate gate = new BatchGate();
        return new MvccStore(StoreState.open(records, gate, helper, tables), gate, helper);
    }

    // ---- any thread

    /** The newest revision that can be read. */
    public long publishedRevision() {
        return state.publishedRevision();
    }

    /** Revisions below this one cannot be read any more; -1 if there was no compaction. */
    public long compactedRevision() {
        return state.compactedRevision();
    }

    /** Log index of the newest command whose effects are published. */
    public long appliedIndex() {
        return state.visible().appliedIndex();
    }

    /** Log term of that command. */
    public long appliedTerm() {
        return state.visible().appliedTerm();
    }

    /** Number of keys that exist at the published revision. */
    public long keyCount() {
        return state.keyCount();
    }

    /** Bytes of the keys that are too long for the off-heap index and are kept on the heap. */
    public long heapBytes() {
        return state.index().pages().longKeys().bytes();
    }

    /** Bytes of all records on disk. */
    public long sizeBytes() {
        return state.records().sizeBytes();
    }

    /** Bytes of files that have been deleted, but whose room comes back only when nobody can read them any more. */
    public long removedBytes() {
        return state.records().removedBytes() + replaced.diskBytes();
    }

    /** Bytes of the records that a reader can still reach. */
    public long sizeInUseBytes() {
        return state.sizeInUseBytes();
    }

    /**
     * Reads a small range and copies the result to the heap.
     *
     * @throws RevisionCompactedException if the asked revision is below the compacted one
     * @throws FutureRevisionException if the asked revision is above the published one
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
            return reader.apply(new RangeReader(scope.state(), new PublishedSource(scope), query).read());
        }
    }

    /** Whether the number of keys in a range is known at once at the published revision; if not, it takes a walk. */
    public boolean countsQuickly() {
        return !state.unpublished().isLost();
    }

    /**
     * Finds and measures the answer to a range of any length; to be closed.
     *
     * @param budget for what an answer takes that is not in the order of keys
     * @throws RevisionCompactedException as {@link #range}
     * @throws FutureRevisionException as {@link #range}
     * @throws ReadTooLargeException if the budget has no room
     */
    public RangeCursor cursor(RangeQuery query, ResponseBudget budget) {
        return cursor(query).measure(budget);
    }

    /**
     * Keeps a revision from compaction, also one that is written but not published yet; to be closed.
     *
     * @param revision 0 for the published one
     * @throws RevisionCompactedException if the revision is below the compacted one
     */
    public ReadView view(long revision) {
        try (ReadScope scope = openScope()) {
            return scope.state().view(revision);
        }
    }

    /**
     * Looks at the store while all that has been written is published, so that keys, rows and revision belong together.
     * Writes wait for the end of it, and this for that of a batch. Not on the apply thread.
     *
     * @throws StoreBusyException if a batch does not end
     */
    public <T> T betweenBatches(Supplier<T> look) {
        return gate.between(look);
    }

    /**
     * {@link #cursor} for an answer that takes a look at few keys only; null if it takes more than {@code mostKeys}, or
     * if that is not known at once. Finding that out is cheap.
     */
    public @Nullable RangeCursor shortCursor(RangeQuery query, long mostKeys, ResponseBudget budget) {
        RangeCursor cursor = cursor(query).lookingAtMost(mostKeys).measure(budget);
        if (cursor.gaveUp()) {
            cursor.close();
            return null;
        }
        return cursor;
    }

    /**
     * Finds and measures the first keys of a range, in key order; to be closed.
     *
     * @param query without filter, with a limit up to {@link RangeCursor#KEPT_PLACES}
     * @param targetBytes where the piece ends, with the key that brings it there
     * @param counts whether the count of the whole range is wanted
     * @throws RevisionCompactedException as {@link #range}
     * @throws FutureRevisionException as {@link #range}
     */
    public RangeCursor piece(RangeQuery query, long targetBytes, boolean counts) {
        return cursor(query).measurePiece(targetBytes, counts);
    }

    private RangeCursor cursor(RangeQuery query) {
        ReadScope scope = openScope();
        return new RangeCursor(scope, new PublishedSource(scope), query);
    }

    /**
     * Digests the keys and their history up to a revision; up to one below 0 there is none. Of the ten newest
     * compactions the hash is known, and covers what each of them took away. Otherwise everything up to the revision is
     * read.
     *
     * @param revision 0 for the published one, which is read even if it has been compacted to
     * @param canceled looked at every few milliseconds: whether nobody wants the hash any more
     * @throws RevisionCompactedException as {@link #range}
     * @throws FutureRevisionException as {@link #range}
     * @throws java.util.concurrent.CancellationException if nobody wanted it any more
     */
    public KvHash hash(long revision, BooleanSupplier canceled) {
        try (ReadScope scope = openScope()) {
            return scope.state().hash(revision, canceled);
        }
    }

    /** The same without what is known of compactions: from equal histories, compacted to one revision, equal hashes. */
    public KvHash computeHash(long revision, BooleanSupplier canceled) {
        try (ReadScope scope = openScope()) {
            return scope.state().computeHash(revision, canceled);
        }
    }

    /**
     * Makes everything written so far durable.
     *
     * @return the applied index that survives a power loss from now on
     */
    public long sync() throws IOException {
        return state.records().sync();
    }

    /**
     * The physical side of compaction, and the image of the index: in steps of the maintenance thread. To be asked for
     * anew at each step, as a snapshot brings another one.
     */
    public Compaction compaction() {
        return state.compaction();
    }

    /** Completes with the first corruption found in the files; see {@link RecordStore#corruption}. */
    public CompletableFuture<CorruptStoreException> corruption() {
        return state.records().corruption();
    }

    /** What watchers read of the history. */
    public ChangeSource changes() {
        return changes;
    }

    /** Revisions that running reads keep from compaction. */
    public int pinnedRevisions() {
        return state.pins().count();
    }

    /**
     * Puts a durable copy of the store into an existing empty directory on the same file system, by hard links: all
     * that was written before the last {@link #cut}, and perhaps some of what followed. For one thread at a time, the
     * one of the steps.
     */
    public void checkpoint(Path directory) throws IOException {
        state.records().checkpoint(directory);
    }

    // ---- apply thread

    /** The newest revision written, published or not. */
    public long currentRevision() {
        return written.batch().current().revision();
    }

    /** Begins a write transaction; the one before must have ended. */
    public WriteTxn begin() {
        return written.batch().begin(written);
    }

    /** Adds or replaces a row of small state; part of the frame that the next commit writes. */
    public void putRow(int type, byte[] id, byte[] body) {
        if (type < 0 || type > Rows.MAX_TYPE) {
            throw new IllegalArgumentException("row type " + type);
        }
        written.batch().putRow(type, id, body);
    }

    /** Removes a row; no effect if there is none. */
    public void removeRow(int type, byte[] id) {
        written.batch().removeRow(type, id);
    }

    /** Records the revision that a restore raised the store to; see {@link Rows#raisedRevision}. */
    public void putRaisedRevision(long revision) {
        putRow(
                RowTypes.RAISED_REVISION,
                new byte[0],
                ByteBuffer.allocate(Long.BYTES).putLong(revision).array());
    }

    /** A copy of all rows of a type, ascending by id (unsigned bytes) unless a table with another order keeps them. */
    public List<Row> rows(int type) {
        return written.rows().all(type);
    }

    /** Shows the keys that are attached to a lease, with its id, in order. Between batches. */
    public void showLeased(LeasedKeys.Visitor visitor) {
        written.showLeased(visitor);
    }

    /** The compacted revision including what was asked for since the last commit. */
    public long currentCompactedRevision() {
        return written.batch().current().compactedRevision();
    }

    /**
     * Moves the compacted revision. Takes effect for readers with the next {@link #publish}; space comes back through
     * {@link Compaction#forgetStep}.
     *
     * @throws RevisionCompactedException if {@code revision} is not above the one compacted before
     * @throws FutureRevisionException if {@code revision} is above {@link #currentRevision}
     */
    public void compact(long revision) {
        written.compact(revision);
    }

    /** Bytes that the next {@link #commit} will write; 0 if nothing was written since the last. */
    public long uncommittedBytes() {
        return written.batch().uncommittedBytes();
    }

    /**
     * Writes everything since the last commit as one frame in one write. If nothing was written the applied index is
     * only remembered and gets recorded by a later frame, {@link #checkpoint} or {@link #close}.
     *
     * @return the changes in order; not visible to readers before {@link #publish}. Of a very large batch those up to
     *     some revision may be left out, see {@link Change#isOmission}
     */
    public List<Change> commit(long appliedIndex, long appliedTerm) {
        return written.batch().commit(appliedIndex, appliedTerm);
    }

    /**
     * Takes over all that a checkpoint holds, keys, history and rows, as one batch would that brings it all at once:
     * when this returns it is on disk, and readers see it from the next {@link #publish} on. Those who have begun to
     * read before end with what there was. Between batches; nobody waits for it but the next one.
     *
     * <p>A crash before it returns leaves one state or the other.
     *
     * @param checkpoint of a later state, on the same file system
     * @param tables as for {@link #open}: empty ones, not those of now
     * @throws IOException if the checkpoint is damaged or of no later state; nothing has changed then
     */
    public void install(Path checkpoint, RowTable... tables) throws IOException {
        StoreState later = written.openLater(checkpoint, gate, tables);
        boolean switched = false;
        try {
            written.compaction().end(later);
            switched = true;
        } finally {
            if (!switched) {
                later.discard(); // not close: its files may already be the ones that the next start finds
            }
        }
        gate.enter();
        if (written != state) {
            replaced.add(written); // installed, but never published
        }
        written = later;
    }

    /** Lets readers see everything that was committed or installed. */
    public void publish() {
        StoreState newest = written;
        newest.publish();
        StoreState before = state;
        if (before != newest) {
            state = newest;
            replaced.add(before);
        }
        gate.leave();
    }

    /** Draws a line behind everything committed, for a {@link #checkpoint}. Between commit and begin. */
    public void cut() {
        written.batch().requireCommitted();
        written.batch().recordAppliedIndex();
        written.records().cut();
    }

    /** Begins a {@link #checkpoint} of exactly what is committed now. Between commit and begin. */
    public RecordStore.PendingCheckpoint beginCheckpoint(Path directory) throws IOException {
        cut();
        return written.records().beginCheckpoint(directory);
    }

    /**
     * Makes everything committed durable and gives the files back; what was not committed is forgotten. No write may be
     * running or follow; reads fail from now on.
     */
    @Override
    public void close() throws IOException {
        if (written != state) {
            StoreState before = state;
            state = written;
            replaced.add(before);
        }
        try (replaced) {
            written.close();
        }
    }

    /** Opens a read of the state that readers see now. */
    ReadScope openScope() {
        ReadScope scope = ReadScope.tryOpen(state);
        while (scope == null) {
            scope = ReadScope.tryOpen(state);
        }
        return scope;
    }

    /** What readers see now, without a reference: its index and records need {@link #openScope}. */
    StoreState state() {
        return state;
    }
}
