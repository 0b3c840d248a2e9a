/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import dev.nightjar.core.mvcc.rows.RowTable;
import dev.nightjar.core.mvcc.rows.Rows;
import dev.nightjar.core.storage.CorruptStoreException;
import dev.nightjar.core.storage.FrameInfo;
import dev.nightjar.core.storage.ImageReader;
import dev.nightjar.core.storage.RecordStore;
import dev.nightjar.core.storage.RefCount;
import dev.nightjar.core.storage.StoredRecord;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.StampedLock;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * All that a {@link MvccStore} holds: records, the index that leads to them, rows, and what is published. The apply
 * thread writes, any thread reads, one maintenance thread compacts.
 *
 * <p>A snapshot from another member is opened as a second one beside it, which then takes its place as a whole. Places
 * mean something only together with the files that they were made for, so whoever has begun to read one state ends with
 * it: nothing here changes any more then, and its files and index are freed when its last
 * {@link ReadScope} is closed.
 */
final class StoreState {

    private final RecordStore records;
    private final KeyIndex index;
    /**
     * Guards the index, {@link #unpublished} and the step of all published figures to the next batch. The writer holds
     * it for one key, compaction for one page (tens of microseconds), a reader for {@link KeyScan#CHUNK_ENTRIES}
     * entries or {@link KeyChanges#MOST_CHANGES} changes.
     */
    private final StampedLock lock = new StampedLock();

    private final ReadPins pins = new ReadPins();
    private final UnpublishedCounts unpublished = new UnpublishedCounts();

    private final Compaction compaction;
    private final CompactionHashes compactionHashes;
    /** Bytes of the changes that somebody can still reach. */
    private final AtomicLong bytesInUse = new AtomicLong();

    // Apply thread.
    private final Rows rows;
    private final WriteBatch batch;

    // Moved by publish.
    private volatile FrameInfo visible;
    private volatile long keyCount;

    /** Whether readers who come now see a later one. */
    private volatile boolean isPast;

    /** One for the store, until it replaces this state, and one for each {@link ReadScope}. */
    private final RefCount references = new RefCount();

    private volatile Runnable onRelease = () -> {};

    private StoreState(RecordStore records, KeyIndex index, Rows rows, BatchGate gate) {
        this.records = records;
        this.index = index;
        this.rows = rows;
        this.batch = new WriteBatch(records, rows, gate);
        this.visible = batch.current();

        this.compactionHashes = new CompactionHashes(this, records, CompactionHashes.MAX_STORE_BYTES);
        this.compaction = new Compaction(this, records, bytesInUse, compactionHashes);
    }

    /** See {@link MvccStore#open}; the gate is the store's. */
    static StoreState open(RecordStore records, BatchGate gate, Executor executor, RowTable... tables)
            throws IOException {
        StoreState state = null;
        boolean opened = false;
        try {
            Rows rows = new Rows(tables);
            IndexImageReader.Loaded snapshot = loadImage(records, rows, executor);
            state = new StoreState(records, snapshot == null ? new KeyIndex() : snapshot.index(), rows, gate);
            state.replay(snapshot);
            opened = true;
            return state;
        } finally {
            if (!opened) {
                if (state != null) {
                    state.index.close();
                }
                records.close();
            }
        }
    }

    private static IndexImageReader.@Nullable Loaded loadImage(RecordStore records, Rows rows, Executor executor)
            throws IOException {
        try (ImageReader snapshot = records.image()) {
            return snapshot == null ? null : IndexImageReader.load(snapshot, rows, executor);
        } catch (CorruptStoreException e) {
            records.rejectImage(e);
            rows.retain(row -> false);
            return null;
        }
    }

    private void replay(IndexImageReader.@Nullable Loaded snapshot) {
        StoreReplay replay = new StoreReplay(index, rows);
        records.replay(replay);
        bytesInUse.set(records.changeBytesInUse());
        compaction.compactIndexAtStartup(snapshot == null ? -1 : snapshot.forgottenRevision());
        keyCount = index.count();
    }

    /**
     * Opens a checkpoint as a second state beside this one. Apply thread, between batches.
     *
     * @throws IOException if the checkpoint is damaged, or this state is not one that it could have grown out of
     */
    StoreState openLater(Path checkpoint, BatchGate gate, RowTable... tables) throws IOException {
        batch.requireCommitted();
        RecordStore later = records.openLater(checkpoint);
        FrameInfo now = batch.current();
        FrameInfo then = later.last();
        if (then.appliedIndex() <= now.appliedIndex()
                || then.revision() < now.revision()
                || then.compactedRevision() < now.compactedRevision()) {
            later.close();
            throw new IOException("the snapshot in " + checkpoint + " is not of a later state: it ends with " + then
                    + ", the store with " + now);
        }
        return open(later, gate, MvccStore.NO_HELPER, tables);
    }

    // ---- any thread

    long compactedRevision() {
        return visible.compactedRevision();
    }

    long publishedRevision() {
        return visible.revision();
    }

    /** What the newest published frame says. */
    FrameInfo visible() {
        return visible;
    }

    long keyCount() {
        return keyCount;
    }

    long sizeInUseBytes() {
        return bytesInUse.get() + rows.liveBytes();
    }

    /** Whether a read at a revision keeps from being given back what no new reader can ask for. */
    boolean hasPassed(long revision) {
        return isPast || compactedRevision() > revision;
    }

    /** See {@link MvccStore#view}. The caller holds a reference to the state. */
    ReadView view(long revision) {
        long stamp = lock.readLock();
        try {
            long kept = revision == 0 ? publishedRevision() : revision;
            if (kept < compactedRevision()) {
                throw new RevisionCompactedException(compactedRevision());
            }
            pins.pin(kept);
            return new ReadView(ReadScope.open(this), kept);
        } finally {
            lock.unlockRead(stamp);
        }
    }

    /** See {@link MvccStore#hash}. */
    KvHash hash(long revision, BooleanSupplier canceled) {
        KvHash known = revision == 0 ? null : compactionHashes.find(revision);
        return known == null ? computeHash(revision, canceled) : known;
    }

    /** See {@link MvccStore#computeHash}. */
    KvHash computeHash(long revision, BooleanSupplier canceled) {
        try (ReadScope scope = ReadScope.open(this)) {
            return KvHash.of(this, new PublishedSource(scope), revision, canceled);
        }
    }

    // ---- apply thread

    /** See {@link MvccStore#showLeased}. */
    void showLeased(LeasedKeys.Visitor visitor) {
        batch.requireCommitted();
        LeasedKeys walk = new LeasedKeys();
        while (!walk.isDone()) {
            try (ReadScope scope = ReadScope.open(this)) {
                RecordStore.Snapshot snapshot;
                long stamp = lock.readLock();
                try {
                    snapshot = scope.snapshot();
                    walk.readChunk(index);
                } finally {
                    lock.unlockRead(stamp);
                }
                walk.show(snapshot, visitor);
            }
        }
    }

    /** See {@link MvccStore#compact}. */
    void compact(long revision) {
        long previous = batch.current().compactedRevision();
        batch.compact(revision);
        compactionHashes.asked(previous, revision);
    }

    /** See {@link MvccStore#publish}. */
    void publish() {
        batch.requireCommitted();
        long stamp = lock.writeLock();
        try {
            unpublished.clear();
            keyCount = index.count();
            visible = batch.current();
        } finally {
            lock.unlockWrite(stamp);
        }
    }

    /**
     * Readers see a later state from now on: releases the store's reference.
     *
     * @param whenReleased runs on the thread that releases the last reference
     */
    void past(Runnable whenReleased) {
        isPast = true;
        onRelease = whenReleased;
        release();
    }

    /** Releases one reference. Any thread. */
    void release() {
        if (references.release()) {
            onRelease.run();
        }
    }

    /** Frees the mappings and the index without writing anything. Any thread; once. */
    void discard() throws IOException {
        try {
            records.discard();
        } finally {
            closeIndex();
        }
    }

    /** See {@link MvccStore#close}. */
    void close() throws IOException {
        try (records) {
            if (batch.isCommitted()) {
                batch.recordAppliedIndex();
                compaction.writeFinalSnapshot();
            } else {
                compaction.abortSnapshot();
            }
        } finally {
            closeIndex();
        }
    }

    private void closeIndex() {
        long stamp = lock.writeLock();
        try {
            index.close();
        } finally {
            lock.unlockWrite(stamp);
        }
    }

    // ---- for the transaction

    void written(long recordBytes) {
        bytesInUse.addAndGet(recordBytes);
    }

    /** What a change replaced, given the place that it had then. */
    KvView replaced(byte[] key, long changeRevision, long address) {
        StoredRecord record = batch.uncommitted(address);
        if (record == null) {
            record = ReplacedRecords.find(batch.scope(this), key, changeRevision - 1, address);
        }
        if (record == null) {
            throw new IllegalStateException("the replaced record is gone: " + Long.toHexString(address));
        }
        return new KvView(record);
    }

    // ---- parts

    RecordStore records() {
        return records;
    }

    KeyIndex index() {
        return index;
    }

    StampedLock lock() {
        return lock;
    }

    ReadPins pins() {
        return pins;
    }

    UnpublishedCounts unpublished() {
        return unpublished;
    }

    RefCount references() {
        return references;
    }

    Compaction compaction() {
        return compaction;
    }

    Rows rows() {
        return rows;
    }

    WriteBatch batch() {
        return batch;
    }
}
