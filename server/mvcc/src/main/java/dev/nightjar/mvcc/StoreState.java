/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import dev.nightjar.mvcc.compaction.Compaction;
import dev.nightjar.mvcc.compaction.CompactionHashes;
import dev.nightjar.mvcc.index.IndexSnapshot;
import dev.nightjar.mvcc.index.KeyIndex;
import dev.nightjar.mvcc.index.ReplayCompaction;
import dev.nightjar.mvcc.read.PublishedState;
import dev.nightjar.mvcc.read.ReadScope;
import dev.nightjar.mvcc.rows.RowTable;
import dev.nightjar.mvcc.rows.RowTypes;
import dev.nightjar.mvcc.rows.Rows;
import dev.nightjar.mvcc.storage.CorruptStoreException;
import dev.nightjar.mvcc.storage.FrameInfo;
import dev.nightjar.mvcc.storage.IndexSnapshotReader;
import dev.nightjar.mvcc.storage.IndexSnapshotWriter;
import dev.nightjar.mvcc.storage.RecordStore;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicLong;

/**
 * One set of store files together with the in-memory structures built from it. This class wires those parts together
 * and owns their lifecycle; {@link MvccStore} holds it.
 *
 * <p>A store has one state, except while it installs a Raft snapshot: the snapshot is opened as a second state, which
 * then replaces the first as a whole. Record addresses are valid only within one state, so a read completes on the
 * state that it started with.
 */
final class StoreState {

    final RecordStore records;
    final KeyIndex index;
    final Rows rows;
    final PublishedState published;
    final RevisionTimes times = new RevisionTimes();
    final ReadScope.Factory scopes;
    final WriteBatch batch;
    final Compaction compaction;

    private final CompactionHashes hashes;
    private final long maxListedBytes;

    /** Size of the change records that have not been dropped by compaction. */
    private final AtomicLong changeBytesInUse = new AtomicLong();

    private StoreState(RecordStore records, KeyIndex index, Rows rows, Runnable beforeFirstWrite, long maxListedBytes) {
        this.maxListedBytes = maxListedBytes;
        this.records = records;
        this.index = index;
        this.rows = rows;
        published = new PublishedState(records.last());
        scopes = new ReadScope.Factory(records, index, rows, published, times);
        batch = new WriteBatch(records, rows, scopes, changeBytesInUse, beforeFirstWrite, maxListedBytes);
        hashes = new CompactionHashes(scopes, published, records, CompactionHashes.MAX_STORE_BYTES);
        compaction = new Compaction(records, index, published, changeBytesInUse, hashes, this::newSnapshotWriter);
    }

    /**
     * Loads the index snapshot, if there is a valid one, and replays the log. Closes the records on failure.
     *
     * @param beforeFirstWrite runs on the apply thread before each batch changes anything
     */
    static StoreState open(RecordStore records, Runnable beforeFirstWrite, long maxListedBytes, RowTable... tables)
            throws IOException {
        KeyIndex index = null;
        boolean opened = false;
        try {
            Rows rows = new Rows(tables);
            long loadedRevision = -1;
            try (IndexSnapshotReader snapshot = records.indexSnapshot()) {
                if (snapshot != null) {
                    index = IndexSnapshot.load(snapshot, rows);
                    loadedRevision = snapshot.indexCompactedRevision();
                }
            } catch (CorruptStoreException e) {
                records.rejectIndexSnapshot(e);
                rows.retain(_ -> false);
            }
            boolean hasSnapshot = index != null;
            if (index == null) {
                index = new KeyIndex();
            }
            StoreState state = new StoreState(records, index, rows, beforeFirstWrite, maxListedBytes);
            state.replay(hasSnapshot, loadedRevision);
            opened = true;
            return state;
        } finally {
            if (!opened) {
                if (index != null) {
                    index.close();
                }
                records.close();
            }
        }
    }

    private void replay(boolean hasSnapshot, long loadedRevision) throws IOException {
        StoreReplay replay = new StoreReplay(index, rows);
        if (hasSnapshot) {
            records.replay(replay);
        } else {
            ReplayCompaction replayCompaction = compaction.newReplayCompaction();
            long compactedRevision = records.last().compactedRevision();
            records.replay((address, record) -> {
                if (record.type().isChange()) {
                    replayCompaction.beforeChange(record.revision(), compactedRevision);
                }
                replay.record(address, record);
            });
        }

        changeBytesInUse.set(records.changeBytesInUse());
        compaction.compactIndexAtStartup(loadedRevision);
        publish();
        try (ReadScope scope = scopes.open()) {
            times.load(rows.all(RowTypes.TIME_JUMP), scope);
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
    }

    private IndexSnapshot.Writer newSnapshotWriter(IndexSnapshotWriter output) {
        return new IndexSnapshot.Writer(output, index, rows, batch);
    }

    /**
     * Opens a checkpoint as the state that is to replace this one. Apply thread only, between batches.
     *
     * @throws IOException if the checkpoint is corrupt or not newer than this state
     */
    StoreState openSuccessor(Path checkpoint, Runnable beforeFirstWrite, RowTable... tables) throws IOException {
        batch.requireCommitted();
        RecordStore successor = records.openReplacement(checkpoint);
        FrameInfo current = batch.current();
        FrameInfo next = successor.last();
        if (next.appliedIndex() <= current.appliedIndex()
                || next.revision() < current.revision()
                || next.compactedRevision() < current.compactedRevision()) {
            successor.close();
            throw new IOException("the snapshot in " + checkpoint + " is not newer than the store: it ends at " + next
                    + ", the store at " + current);
        }
        // Moves the old index to a mapped file, so that two large indexes need not fit into memory at once.
        compaction.runPaused(() -> index.spill(arena -> records.allocateFileBacked(arena, index.offHeapBytes())));
        try {
            return open(successor, beforeFirstWrite, maxListedBytes, tables);
        } catch (IOException e) {
            compaction.runPaused(index::unspill);
            throw e;
        }
    }

    long sizeInUseBytes() {
        return changeBytesInUse.get() + rows.liveBytes();
    }

    void compact(long revision) {
        long previous = batch.current().compactedRevision();
        batch.compact(revision);
        hashes.onCompact(previous, revision);
    }

    void publish() {
        batch.requireCommitted();
        published.publish(index, batch.current());
    }

    /** Unmaps the files and frees the index without writing anything. */
    void discard() throws IOException {
        try (index) {
            records.discard();
        }
    }

    /** Persists the applied index and, if worthwhile, an index snapshot; then frees everything. */
    void close() throws IOException {
        try (index;
                records) {
            if (batch.isCommitted()) {
                batch.recordAppliedIndex();
                compaction.writeFinalSnapshot();
            } else {
                compaction.abortSnapshot();
            }
        }
    }
}
