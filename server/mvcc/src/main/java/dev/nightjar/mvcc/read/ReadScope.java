/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.read;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.mvcc.index.KeyIndex;
import dev.nightjar.mvcc.rows.Rows;
import dev.nightjar.mvcc.stamp.StampCorrection;
import dev.nightjar.mvcc.storage.Backlog;
import dev.nightjar.mvcc.storage.RecordStore;
import dev.nightjar.mvcc.storage.RefCount;
import dev.nightjar.mvcc.storage.StoredRecord;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The references that one read holds, comparable to a read transaction in etcd. An open scope keeps the index
 * allocated, even after a snapshot install, until {@link #releaseIndex}. It keeps mapped every segment that it has read
 * from. Records read through it are valid until it is closed. Thread-safe.
 */
public final class ReadScope implements RangeReader.Source, AutoCloseable {

    /** The pinned revision of a read that holds only files. */
    public static final long NO_PIN = Long.MAX_VALUE;

    private final Factory factory;

    /** Usually one; more if the set of segments has changed during the read. */
    @GuardedBy("this")
    private final List<RecordStore.Snapshot> snapshots = new ArrayList<>(1);

    @GuardedBy("this")
    private boolean closed;

    @GuardedBy("this")
    private boolean holdsIndex;

    private ReadScope(Factory factory, boolean holdsIndex) {
        this.holdsIndex = holdsIndex;
        this.factory = factory;
    }

    /** Returns the scope's factory, which also identifies the files that record addresses point into. */
    public Factory factory() {
        return factory;
    }

    public KeyIndex index() {
        return Objects.requireNonNull(factory.index, "the index has been freed");
    }

    /** Releases the index but keeps the files, so that a snapshot install can free the index. Idempotent. */
    public synchronized void releaseIndex() {
        if (holdsIndex) {
            holdsIndex = false;
            factory.releaseIndex();
        }
    }

    public PublishedState published() {
        return factory.published;
    }

    /** See {@link Rows#raisedRevision}. */
    public long raisedRevision() {
        return factory.rows.raisedRevision();
    }

    /** Returns a reader of the published state. */
    public RangeReader newReader(RangeQuery query) {
        return new RangeReader(index(), factory.published, this, query);
    }

    @Override
    public RecordStore.RecordReader records() {
        return log();
    }

    @Override
    public long newestRevision() {
        return factory.published.revision();
    }

    @Override
    public int countNewest(byte[] from, byte @Nullable [] end) {
        return factory.published.count(index(), from, end);
    }

    /** Returns the records that are readable now. The scope closes the snapshot. */
    @Override
    @SuppressWarnings("ReferenceEquality") // an unchanged snapshot is the same object
    public synchronized RecordStore.Snapshot log() {
        if (closed) {
            throw new IllegalStateException("the read is closed");
        }
        RecordStore.Snapshot current = factory.records.snapshot();
        if (!snapshots.isEmpty() && snapshots.getLast() == current) {
            current.close();
        } else {
            snapshots.add(current);
        }
        return current;
    }

    /**
     * Returns the record of a key at a revision, or null if there is none or it has been compacted.
     *
     * @param hint the record's last known address, or 0; the index is consulted if a merge has moved the record
     */
    public @Nullable StoredRecord find(byte[] key, long revision, long hint) {
        StoredRecord record = hint == 0 ? null : log().read(hint);
        if (record != null) {
            return record;
        }
        return read(locate(key, revision));
    }

    /**
     * Returns the address of a key's record at a revision, which the scope can {@link #read} until it is closed. Returns
     * 0 if there is none, or if the index has been freed.
     */
    public long locate(byte[] key, long revision) {
        if (!factory.indexReferences.tryRetain()) {
            return 0;
        }
        long stamp = index().lock().readLock();
        try {
            long address = index().find(key, revision);
            if (address != 0) {
                var _ = log();
            }
            return address;
        } finally {
            index().lock().unlockRead(stamp);
            factory.releaseIndex();
        }
    }

    /** Returns the record at an address from {@link #locate}, even if it has been moved or compacted since. */
    public @Nullable StoredRecord read(long address) {
        if (address == 0) {
            return null;
        }
        List<RecordStore.Snapshot> held;
        synchronized (this) {
            held = List.copyOf(snapshots); // the read may wait for the disk
        }
        for (RecordStore.Snapshot snapshot : held.reversed()) {
            StoredRecord record = snapshot.read(address);
            if (record != null) {
                return record;
            }
        }
        return null;
    }

    /** Opens another scope with the same references; returns null if this one is closed. */
    public synchronized @Nullable ReadScope tryShare() {
        if (closed) {
            return null;
        }
        ReadScope shared = holdsIndex ? factory.open() : factory.newScope(false);
        for (RecordStore.Snapshot snapshot : snapshots) {
            snapshot.retain();
        }
        synchronized (shared) {
            shared.snapshots.addAll(snapshots);
        }
        return shared;
    }

    /**
     * Returns what the read retains.
     *
     * @param pinnedRevision the revision that the read has pinned, or {@link #NO_PIN}
     * @param readRevision the revision that it reads; only later history makes the store grow
     */
    public synchronized Retention retention(long pinnedRevision, long readRevision) {
        if (closed) {
            return Retention.NONE;
        }
        // Snapshots share files, so their sum is an upper bound.
        long deletedBytes = Math.min(
                factory.records.deletedBytes(),
                snapshots.stream().mapToLong(RecordStore.Snapshot::deletedBytes).sum());
        if (factory.published.isReplaced()) {
            long indexBytes = holdsIndex ? index().nativeBytes() + index().heapBytes() : 0;
            long spilledBytes = holdsIndex ? index().spilledBytes() : 0;
            return new Retention(0, deletedBytes + factory.records.sizeBytes() + spilledBytes, indexBytes);
        }
        long compacted = factory.published.compactedRevision();
        long historyBytes = compacted > pinnedRevision
                ? Math.max(1, factory.records.bytesBetween(readRevision + 1, compacted + 1))
                : 0;
        return new Retention(historyBytes, deletedBytes);
    }

    public synchronized boolean isClosed() {
        return closed;
    }

    /** Releases all references. Idempotent. */
    @Override
    public synchronized void close() {
        if (!closed) {
            closed = true;
            for (int i = 0; i < snapshots.size(); i++) {
                snapshots.get(i).close();
            }
            snapshots.clear();
            releaseIndex();
            factory.releaseFiles();
        }
    }

    /** Opens and counts the scopes of one set of files, so that they and their index are freed after their last readers. */
    public static final class Factory {

        private final RecordStore records;
        private final Rows rows;
        private final PublishedState published;
        private final StampCorrection times;

        /**
         * Null once the last reference to the index is released, so that the remaining readers do not keep its nodes on
         * the heap.
         */
        private volatile @Nullable KeyIndex index;

        /** One per scope that holds the index, plus the store's own until {@link #retire}. */
        private final RefCount indexReferences = new RefCount();

        /** One per open scope, plus one while the index has references. */
        private final RefCount fileReferences = new RefCount();

        private volatile Consumer<KeyIndex> onIndexUnused = _ -> {};
        private volatile Runnable onFilesUnused = () -> {};

        public Factory(
                RecordStore records, KeyIndex index, Rows rows, PublishedState published, StampCorrection times) {
            this.times = times;
            this.records = records;
            this.index = index;
            this.rows = rows;
            this.published = published;
        }

        public Backlog backlog() {
            return records.backlog();
        }

        public StampCorrection times() {
            return times;
        }

        /** Opens a scope; returns null if the factory has been retired and its index freed. */
        public @Nullable ReadScope tryOpen() {
            return indexReferences.tryRetain() ? newScope(true) : null;
        }

        /** Opens a scope. The caller must hold the index, or otherwise exclude a concurrent {@link #retire}. */
        public ReadScope open() {
            indexReferences.retain();
            return newScope(true);
        }

        private ReadScope newScope(boolean holdsIndex) {
            fileReferences.retain();
            return new ReadScope(this, holdsIndex);
        }

        /** Releases the store's references. Each action runs on the thread that releases the last one. */
        public void retire(Consumer<KeyIndex> freeIndex, Runnable freeFiles) {
            published.markReplaced();
            onIndexUnused = freeIndex;
            onFilesUnused = freeFiles;
            releaseIndex();
        }

        private void releaseIndex() {
            if (indexReferences.release()) {
                KeyIndex unused = Objects.requireNonNull(index);
                index = null;
                onIndexUnused.accept(unused);
                releaseFiles();
            }
        }

        private void releaseFiles() {
            if (fileReferences.release()) {
                onFilesUnused.run();
            }
        }
    }
}
