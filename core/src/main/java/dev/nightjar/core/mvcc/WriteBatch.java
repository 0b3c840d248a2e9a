/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import dev.nightjar.core.mvcc.rows.Rows;
import dev.nightjar.core.storage.Frame;
import dev.nightjar.core.storage.FrameInfo;
import dev.nightjar.core.storage.RecordStore;
import dev.nightjar.core.storage.StoredRecord;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The writes since the last commit: the pending frame, its changes, and the resulting revisions. A batch holds any
 * number of transactions, row updates and compactions. Confined to the apply thread.
 */
final class WriteBatch {

    /**
     * Limit on the changes that a commit returns. The watch cache holds no more by default, and watchers read the
     * others from the log.
     */
    static final long MAX_LISTED_BYTES = 32L << 20;

    private final RecordStore records;
    private final Rows rows;
    private final BatchGate gate;
    private @Nullable Frame frame;
    private @Nullable WriteTxn transaction;

    /** Keeps the records that the transaction has read mapped; opened on first use. */
    private @Nullable ReadScope scope;

    private List<Change> changes = new ArrayList<>();
    private long listedBytes;
    /** Changes up to this revision are omitted from the list; 0 if none are. */
    private long omittedRevision;

    private FrameInfo current;
    /** Frames begun and written since startup. A frame is counted as begun before it affects the index or rows. */
    private volatile long framesBegun;

    private volatile long framesWritten;

    /** @param gate to be left by whoever publishes */
    WriteBatch(RecordStore records, Rows rows, BatchGate gate) {
        this.gate = gate;
        this.records = records;
        this.rows = rows;
        this.current = records.last();
    }

    long framesBegun() {
        return framesBegun;
    }

    long framesWritten() {
        return framesWritten;
    }

    /** Returns the revisions and applied index that include all writes so far. */
    FrameInfo current() {
        return current;
    }

    WriteTxn begin(StoreState store) {
        if (transaction != null) {
            throw new IllegalStateException("the transaction before has not ended");
        }
        WriteTxn begun = new WriteTxn(store, current.revision());
        transaction = begun;
        return begun;
    }

    void ended(WriteTxn ended) {
        if (transaction != ended) {
            throw new IllegalStateException("not the open transaction");
        }
        transaction = null;
        closeScope();
        current = new FrameInfo(
                current.appliedIndex(), current.appliedTerm(), ended.revision(), current.compactedRevision());
    }

    /** Returns the pending frame, beginning one if necessary. */
    Frame frame() {
        Frame begun = frame;
        if (begun == null) {
            gate.enter();
            begun = records.begin();
            frame = begun;
            framesBegun = framesWritten + 1;
        }
        return begun;
    }

    /** Whether changes of a revision are listed. */
    boolean lists(long revision) {
        return revision > omittedRevision;
    }

    void changed(Change change) {
        listedBytes += change.chargedBytes();
        if (listedBytes > MAX_LISTED_BYTES) {
            omittedRevision = change.revision();
            changes = new ArrayList<>();
            listedBytes = 0;
        } else {
            changes.add(change);
        }
    }

    long uncommittedBytes() {
        return frame == null ? 0 : frame.length();
    }

    void putRow(int type, byte[] id, byte[] body) {
        frame().row(type, id, body);
        rows.put(type, id, body);
    }

    void removeRow(int type, byte[] id) {
        if (rows.get(type, id) != null) {
            frame().row(type, id, null);
            rows.remove(type, id);
        }
    }

    void compact(long revision) {
        if (revision <= current.compactedRevision()) {
            throw new RevisionCompactedException(current.compactedRevision());
        }
        if (revision > current.revision()) {
            throw new FutureRevisionException();
        }
        var _ = frame();
        current = new FrameInfo(current.appliedIndex(), current.appliedTerm(), current.revision(), revision);
    }

    List<Change> commit(long appliedIndex, long appliedTerm) {
        requireBetweenTransactions();
        closeScope();
        current = new FrameInfo(appliedIndex, appliedTerm, current.revision(), current.compactedRevision());
        Frame written = frame;
        if (written == null) {
            return List.of();
        }
        rows.rewrite(written);
        records.append(written, current);
        frame = null;
        framesWritten = framesBegun;
        return takeChanges();
    }

    private List<Change> takeChanges() {
        List<Change> result = changes;
        if (omittedRevision != 0) {
            result.addFirst(Change.omission(omittedRevision));
        }
        changes = new ArrayList<>();
        listedBytes = 0;
        omittedRevision = 0;
        return result;
    }

    /** Appends an empty frame if the log does not have the current applied index yet. */
    void recordAppliedIndex() {
        if (!records.last().equals(current)) {
            records.append(records.begin(), current);
        }
    }

    boolean isCommitted() {
        return transaction == null && frame == null;
    }

    private void requireBetweenTransactions() {
        if (transaction != null) {
            throw new IllegalStateException("a transaction has not ended");
        }
    }

    void requireCommitted() {
        requireBetweenTransactions();
        if (frame != null) {
            throw new IllegalStateException("there are changes that have not been committed");
        }
    }

    /** The scope of the apply thread's reads, closed at the end of each transaction and by each commit. */
    ReadScope scope(StoreState store) {
        if (scope == null) {
            scope = ReadScope.open(store);
        }
        return scope;
    }

    private void closeScope() {
        if (scope != null) {
            scope.close();
            scope = null;
        }
    }

    /** Finds records wherever they are now, also in the frame under construction. */
    RecordStore.Places addresses(StoreState store) {
        Frame open = frame;
        RecordStore.Places written = scope(store).snapshot();
        return open == null ? written : address -> open.contains(address) ? open.read(address) : written.read(address);
    }

    /** The record of a place in the frame under construction, null if it is not there. */
    @Nullable
    StoredRecord uncommitted(long address) {
        Frame open = frame;
        return open != null && open.contains(address) ? open.read(address) : null;
    }
}
