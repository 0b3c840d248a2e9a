/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongConsumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * An append-only store of records in revision order, written one frame at a time. After a failed write, every call
 * throws {@link StoreFailedException}. The methods are grouped by the thread that may call them.
 */
public interface RecordStore extends AutoCloseable {

    // ---- any thread

    /** Returns the records that are readable now. They stay mapped until the snapshot or the store is closed. */
    Snapshot snapshot();

    /** Returns the state after the last frame. */
    FrameInfo last();

    /** Returns the size of all records, including frame and segment headers. */
    long sizeBytes();

    /** Returns the approximate size of the log between two revisions, without reading it. */
    long bytesBetween(long fromRevision, long toRevision);

    /** Returns the size of deleted files that still occupy disk space because readers have them mapped. */
    long deletedBytes();

    /** Returns the frames as they were appended, for a continuous backup. */
    Backlog backlog();

    /** Makes all appended frames durable and returns their applied index. */
    long sync() throws IOException;

    /**
     * Completes with the first corruption that a read, a merge or a scrub finds, before that operation fails. Stores
     * opened by {@link #openReplacement} share it.
     */
    CompletableFuture<CorruptStoreException> corruption();

    // ---- maintenance: one thread at a time

    /**
     * Verifies the next chunk of the files, starting a pass over all of them if none is under way.
     *
     * @return the number of bytes verified, 0 at the end of a pass
     * @throws IOException if a file cannot be read, which ends the pass
     */
    int scrubStep() throws IOException;

    /** Removes the files that have not been read since the previous call from the process's resident memory. */
    void unloadIdleFiles();

    /** Queues an unreachable change for {@link #releaseStep}, unless its file is gone. Reads nothing. */
    void drop(long address);

    /** Returns the heap that the queue of {@linkplain #drop dropped} changes takes. Thread-safe. */
    long releaseQueueBytes();

    /** Returns whether the dropped changes should be released before more are dropped. */
    boolean isReleaseQueueFull();

    /**
     * Reads some of the dropped changes in log order, and counts them as garbage.
     *
     * @param endRevision roughly where to stop; {@link Long#MAX_VALUE} to release all of them
     * @param onReleased receives their sizes
     * @return whether there is more work before that revision
     */
    boolean releaseStep(long endRevision, LongConsumer onReleased);

    /**
     * Runs one bounded step of a segment merge, which reclaims the space of released records.
     *
     * @return whether there is more work
     * @throws java.io.UncheckedIOException if a source segment is corrupt
     * @throws IOException if the output cannot be written; no data is lost, and the merge may be retried
     */
    boolean mergeStep(MergeIndex index) throws IOException;

    /** Returns whether the log has changed enough to justify a new index snapshot. */
    boolean isIndexSnapshotDue();

    /** Returns how much of the log a start would have to read. */
    long bytesSinceIndexSnapshot();

    /** Completes or aborts the current merge, so that every record has exactly one address. */
    void finishOrAbortMerge(MergeIndex index) throws IOException;

    /** Returns whether a merge is in progress. */
    boolean isMerging();

    /**
     * Starts an index snapshot. Must not be called during a merge or another index snapshot, or before all dropped
     * changes are released.
     *
     * @param indexCompactedRevision see {@link MergeIndex#indexCompactedRevision}
     */
    IndexSnapshotWriter beginIndexSnapshot(long indexCompactedRevision) throws IOException;

    /**
     * Writes a durable copy of the log, at least up to the last {@link #rollSegment}, into an empty directory.
     */
    default void checkpoint(Path directory) throws IOException {
        try (PendingCheckpoint checkpoint = beginCheckpoint(directory)) {
            boolean unfinished = true;
            while (unfinished) {
                unfinished = checkpoint.step();
            }
        }
    }

    /**
     * Like {@link #checkpoint}, but only fixes the content and leaves copying and fsyncs to the result. If the apply
     * thread calls it right after {@link #rollSegment}, the checkpoint ends exactly there.
     */
    PendingCheckpoint beginCheckpoint(Path directory) throws IOException;

    /** A checkpoint whose content is fixed. May be used by any thread, but only by one at a time. */
    interface PendingCheckpoint extends AutoCloseable {
        /** Returns the total size of the files that are copied because they could not be hard-linked. */
        long bytesToCopy();

        /**
         * Does a bounded part of the work.
         *
         * @return whether work remains; if not, the checkpoint is durable and valid
         */
        boolean step() throws IOException;

        /** Releases the source files. The caller deletes the directory of an unfinished checkpoint. Idempotent. */
        @Override
        void close();
    }

    // ---- startup, before the first frame

    /** Returns the index snapshot, which the caller closes, or null if there is none. */
    @Nullable
    IndexSnapshotReader indexSnapshot();

    /** Discards a corrupt index snapshot, so that {@link #replay} starts at the first record. */
    void rejectIndexSnapshot(CorruptStoreException cause);

    /** Replays the records that the index snapshot does not cover. */
    void replay(ReplayVisitor visitor);

    /** Returns the size of the changes that have not been released. */
    long changeBytesInUse();

    // ---- apply thread

    /** Starts a frame, discarding the previous one if it was not appended. */
    Frame begin();

    /** Atomically appends the frame returned by the last {@link #begin}. */
    void append(Frame frame, FrameInfo info);

    /**
     * Starts a new segment, so that everything written so far can be checkpointed and, once synced, merged. Call
     * between frames.
     */
    void rollSegment();

    /**
     * Opens a checkpoint as a second store in the same directory. It is either passed to {@link #replaceWith}, or
     * deleted when closed. Like a start, this does not verify every frame. Call between frames.
     *
     * @throws IOException if the checkpoint is corrupt
     */
    RecordStore openReplacement(Path checkpoint) throws IOException;

    /**
     * Returns memory that is backed by a temporary file, or null if the size is small or the file cannot be allocated.
     */
    @Nullable
    MemorySegment allocateFileBacked(Arena arena, long bytes);

    /**
     * Durably switches to a store returned by {@link #openReplacement} and deletes this store's files. This store
     * remains readable until {@link #discard}. Maintenance must be idle.
     */
    void replaceWith(RecordStore replacement);

    /**
     * Unmaps and closes the files without writing anything, regardless of open snapshots. Deletes only obsolete files
     * that could not be deleted while they were mapped.
     */
    void discard() throws IOException;

    /** Makes all records durable and unmaps the files; snapshots that are still open fail from now on. */
    @Override
    void close() throws IOException;

    /**
     * Reads records by address. Every read verifies a checksum, and throws an {@link java.io.UncheckedIOException}
     * caused by a {@link CorruptStoreException} on a mismatch.
     */
    @FunctionalInterface
    interface RecordReader {
        /** Returns the record, or null if its file has been merged away. A live record then has a new address. */
        @Nullable
        StoredRecord read(long address);

        /**
         * Stores the lengths of the first {@code count} records in {@code lengths}.
         *
         * @param withoutValues selects {@link StoredRecord#prefixLength} instead of {@link StoredRecord#bodyLength}
         * @throws IllegalStateException if a record's file is gone
         */
        default void lengths(long[] addresses, int count, boolean withoutValues, int[] lengths) {
            for (int i = 0; i < count; i++) {
                StoredRecord record = read(addresses[i]);
                if (record == null) {
                    throw RecordAddress.deletedFileError(addresses[i]);
                }
                lengths[i] = withoutValues ? record.prefixLength() : record.bodyLength();
            }
        }
    }

    /**
     * A reference-counted, point-in-time view of the segments. Its records and cursors are valid until the last
     * reference is closed.
     */
    interface Snapshot extends RecordReader, AutoCloseable {
        /** Adds a reference; the caller must already hold one. */
        void retain();

        /** Returns the size of the merged segments whose disk space the snapshot keeps in use. */
        long deletedBytes();

        /** Releases one reference. */
        @Override
        void close();

        /**
         * Visits the changes with {@code from <= revision <= to} in order.
         *
         * @return the revision at which the visitor returned false, or {@code to + 1} if it never did
         */
        long scan(long from, long to, Predicate<StoredRecord> visitor);

        /** Returns a cursor over the changes with {@code from <= revision <= to}. */
        Cursor cursor(long from, long to);
    }

    /** Iterates over changes in revision order. Not thread-safe. */
    @FunctionalInterface
    interface Cursor {
        /** Returns the next change, or null at the end. */
        @Nullable
        StoredRecord next();
    }

    /** Receives the records during replay. */
    @FunctionalInterface
    interface ReplayVisitor {
        void record(long address, StoredRecord record);

        /**
         * Reports the new address of a change that was merged after the index snapshot was written.
         *
         * @return false if the change is no longer needed
         */
        default boolean onMoved(long address, StoredRecord change) {
            throw new IllegalStateException("replay without an index snapshot");
        }
    }

    /** The index, as seen by a segment merge. */
    interface MergeIndex {
        /**
         * Returns the revision up to which compaction has finished. Changes superseded at or below it are unreachable,
         * as are tombstones below it.
         */
        long indexCompactedRevision();

        /** Returns whether to merge segments even for a small gain. */
        boolean isDefragmenting();

        /** Returns whether to merge the segments with the most garbage even if none is half garbage. */
        boolean isShortOfSpace();

        /** Reports the size of a dropped change that the merge has released before deleting its file. */
        void onReleased(long bytes);

        /** Returns whether a reader can still reach a change. */
        boolean isReachable(long address, StoredRecord change);

        /**
         * Updates the address of a copied change.
         *
         * @return false if the change is no longer needed
         */
        boolean onMoved(long oldAddress, long newAddress, StoredRecord change);
    }
}
