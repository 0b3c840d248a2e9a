/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import dev.nightjar.mvcc.compaction.Compaction;
import dev.nightjar.mvcc.rows.RowTable;
import dev.nightjar.mvcc.storage.RecordStore;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.Executor;

/**
 * The multi-version key-value store, equivalent to etcd's {@code mvcc.store}. Its owner opens and closes it, and gives
 * each thread only the type that the thread may use:
 *
 * <ul>
 *   <li>{@link StoreReader} to any thread;
 *   <li>{@link StoreWriter} to the apply thread;
 *   <li>{@link Compaction} to the maintenance thread.
 * </ul>
 */
public final class MvccStore extends StoreWriter implements AutoCloseable {
    /** The largest revision that the index can represent. */
    public static final long MAX_REVISION = (1L << 47) - 1;

    private MvccStore(StoreState initial, BatchPermit batchPermit, Executor background) {
        super(initial, batchPermit, background);
    }

    /**
     * Opens a store that takes ownership of the records. Rebuilds the index from its snapshot and the log.
     *
     * @param tables empty tables for the row types that have a representation of their own
     * @throws IOException if the records cannot be read
     */
    public static MvccStore open(RecordStore records, RowTable... tables) throws IOException {
        return open(records, Runnable::run, WriteBatch.DEFAULT_LISTED_BYTES, tables);
    }

    /**
     * Like {@link #open(RecordStore, RowTable...)}, with an executor that frees memory in the background.
     *
     * @param maxListedBytes the maximum total size of the changes that a commit returns
     */
    public static MvccStore open(RecordStore records, Executor background, long maxListedBytes, RowTable... tables)
            throws IOException {
        BatchPermit permit = new BatchPermit();
        return new MvccStore(StoreState.open(records, permit::beginBatch, maxListedBytes, tables), permit, background);
    }

    /**
     * Returns the compaction of the current state. Fetch it again for each step, because {@link #install} replaces it.
     */
    @Override
    public Compaction compaction() {
        return state().compaction;
    }

    /**
     * Writes a durable copy of the store into an empty directory, with hard links if possible. The copy contains at
     * least everything committed before the last {@link #rollSegment}. Maintenance thread only.
     */
    public void checkpoint(Path directory) throws IOException {
        state().records.checkpoint(directory);
    }

    /**
     * Makes committed batches durable, discards uncommitted writes and closes the files. Must not run concurrently with
     * a write. Later reads fail.
     */
    @Override
    public void close() throws IOException {
        switchTo(writeState());
        try {
            freeRetired(); // while the directory is still locked
        } finally {
            writeState().close();
        }
    }
}
