/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.mvcc.hash.HistoryDigest;
import dev.nightjar.mvcc.index.IndexSnapshot;
import dev.nightjar.mvcc.read.FutureRevisionException;
import dev.nightjar.mvcc.read.KvView;
import dev.nightjar.mvcc.read.ReadScope;
import dev.nightjar.mvcc.read.RevisionCompactedException;
import dev.nightjar.mvcc.rows.Rows;
import dev.nightjar.mvcc.stamp.Stamp;
import dev.nightjar.mvcc.storage.Frame;
import dev.nightjar.mvcc.storage.Frame.RecordFields;
import dev.nightjar.mvcc.storage.FrameInfo;
import dev.nightjar.mvcc.storage.RecordStore;
import dev.nightjar.mvcc.storage.StoredRecord;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The writes since the last commit: the pending frame, its changes, and the resulting revisions. A batch holds any
 * number of transactions, row updates and compactions. Confined to the apply thread.
 */
final class WriteBatch implements IndexSnapshot.FrameCounter {

    /** The limit for a store that is opened without one. Fits the smallest supported heap. */
    static final long DEFAULT_LISTED_BYTES = 8 << 20;

    /** Limit on the changes that a commit returns. Watchers read the others from the log. */
    private final long maxListedBytes;

    private final RecordStore records;
    private final Rows rows;
    private final ReadScope.Factory scopes;
    private final AtomicLong bytesInUse;
    private final Runnable beforeFirstWrite;
    private @Nullable Frame frame;
    private boolean inTransaction;

    /** Keeps the records that the transaction has read mapped; opened on first use. */
    private @Nullable ReadScope scope;

    private List<Change> changes = new ArrayList<>();
    private long listedBytes;
    private long wantedBytes = Long.MAX_VALUE;
    /** Changes up to this revision are omitted from the list; 0 if none are. */
    private long omittedRevision;

    /** The encoded stamp of the rows that are written now, and the revision when it was set. */
    private byte[] rowStamp = Stamp.NONE.encode();

    private long rowStampRevision;

    private FrameInfo current;

    /** Includes all writes so far, whereas the digest in {@link #current} is updated only by a commit. */
    private int digest;

    private volatile long framesStarted;

    private volatile long framesWritten;

    WriteBatch(
            RecordStore records,
            Rows rows,
            ReadScope.Factory scopes,
            AtomicLong bytesInUse,
            Runnable beforeFirstWrite,
            long maxListedBytes) {
        this.maxListedBytes = maxListedBytes;
        this.records = records;
        this.rows = rows;
        this.scopes = scopes;
        this.bytesInUse = bytesInUse;
        this.beforeFirstWrite = beforeFirstWrite;
        this.current = records.last();
        this.digest = current.digest();
    }

    @Override
    public long framesStarted() {
        return framesStarted;
    }

    @Override
    public long framesWritten() {
        return framesWritten;
    }

    /** Returns the revisions and applied index that include all writes so far. */
    FrameInfo current() {
        return current;
    }

    /** Starts a transaction and returns its base revision. */
    long beginTransaction() {
        requireBetweenTransactions();
        inTransaction = true;
        return current.revision();
    }

    void endTransaction(long revision) {
        inTransaction = false;
        closeScope();
        current = current.withRevisions(revision, current.compactedRevision());
    }

    /** Returns the pending frame, starting one if necessary. */
    Frame frame() {
        if (frame == null) {
            beforeFirstWrite.run();
            frame = records.begin();
            framesStarted = framesWritten + 1;
        }
        return frame;
    }

    /** Accounts for the change that has just been appended to the pending frame at {@code address}. */
    void addChange(RecordFields fields, boolean delete, byte[] key, long address, long previousAddress) {
        long revision = fields.revision;
        Frame pending = frame();
        ByteBuffer body = pending.bodyView(address);
        long bytes = Change.chargedBytes(key, body.remaining(), fields.stamp.length);
        digest = HistoryDigest.afterChange(digest, delete, body);
        if (revision > omittedRevision) {
            listedBytes += bytes;
            if (listedBytes > Math.min(maxListedBytes, wantedBytes)) {
                omittedRevision = revision;
                changes = new ArrayList<>();
                listedBytes = 0;
            } else {
                changes.add(new Change(
                        revision,
                        fields.sub,
                        delete,
                        key,
                        pending.body(address),
                        previousAddress,
                        fields.stamp,
                        scopes));
            }
        }
        bytesInUse.addAndGet(pending.nextAddress() - address);
    }

    void limitListedBytes(long bytes) {
        wantedBytes = bytes;
    }

    long uncommittedBytes() {
        return frame == null ? 0 : frame.length();
    }

    void stampRows(Stamp stamp) {
        rowStamp = stamp.encode();
        rowStampRevision = current.revision();
    }

    private void writeRow(int type, byte[] id, byte @Nullable [] body) {
        boolean endsRevision = rowStamp.length > 0 && current.revision() > rowStampRevision;
        frame().row(type, id, body, rowStamp, endsRevision ? current.revision() : 0);
        if (rowStamp.length > 0) {
            digest = HistoryDigest.afterRow(digest, type, id, body == null ? new byte[0] : body);
        }
    }

    void putRow(int type, byte[] id, byte[] body) {
        writeRow(type, id, body);
        rows.put(type, id, body);
    }

    void removeRow(int type, byte[] id) {
        if (rows.get(type, id) != null) {
            writeRow(type, id, null);
            rows.remove(type, id);
        }
    }

    int digest() {
        return digest;
    }

    void setDigest(int value) {
        var _ = frame();
        digest = value;
    }

    /** Skips to a revision that has no change. */
    void raise(long revision) {
        var _ = frame();
        current = current.withRevisions(revision, current.compactedRevision());
        omittedRevision = revision;
        changes.clear();
    }

    void compact(long revision) {
        if (revision <= current.compactedRevision()) {
            throw new RevisionCompactedException(current.compactedRevision());
        }
        if (revision > current.revision()) {
            throw new FutureRevisionException();
        }
        var _ = frame(); // a compaction needs a frame even if the batch has no records
        current = current.withRevisions(current.revision(), revision);
    }

    List<Change> commit(long appliedIndex, long appliedTerm) {
        requireBetweenTransactions();
        closeScope();
        current = current.withApplied(appliedIndex, appliedTerm).withDigest(digest);
        if (frame == null) {
            return List.of();
        }
        rows.rewrite(frame);
        records.append(frame, current);
        frame = null;
        framesWritten = framesStarted;
        return takeChanges();
    }

    private List<Change> takeChanges() {
        List<Change> result = changes;
        if (omittedRevision != 0) {
            result.addFirst(Change.gap(omittedRevision));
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
        return !inTransaction && frame == null;
    }

    private void requireBetweenTransactions() {
        if (inTransaction) {
            throw new IllegalStateException("a transaction is still open");
        }
    }

    void requireCommitted() {
        requireBetweenTransactions();
        if (frame != null) {
            throw new IllegalStateException("the batch has uncommitted changes");
        }
    }

    /** Returns a lookup for all records, including those in the pending frame. */
    RecordStore.RecordReader records() {
        Frame pending = frame;
        RecordStore.RecordReader log = scope().log();
        return pending == null ? log : address -> pending.contains(address) ? pending.read(address) : log.read(address);
    }

    /** Returns the key-value that a change in this batch replaced, given its address at the time of the change. */
    KvView readPrevious(byte[] key, long changeRevision, long address) {
        StoredRecord record = frame != null && frame.contains(address)
                ? frame.read(address)
                : scope().find(key, changeRevision - 1, address);
        if (record == null) {
            throw new IllegalStateException("no previous record at address " + Long.toHexString(address));
        }
        return new KvView(record);
    }

    /** Returns a scope that is open until the transaction ends. */
    ReadScope scope() {
        if (scope == null) {
            scope = scopes.open();
        }
        return scope;
    }

    private void closeScope() {
        if (scope != null) {
            scope.close();
            scope = null;
        }
    }
}
