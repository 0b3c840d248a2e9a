/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage;

import org.jspecify.annotations.Nullable;

/**
 * The newest frames of a log as they were appended: all changes and rows in order, whatever has been compacted since.
 * A continuous backup reads them. Thread-safe.
 *
 * <p>The backlog delays neither compactions nor merges, and does not count against the quota. It keeps the sources of
 * merges as deleted files, so a restart loses them.
 */
public interface Backlog {
    /** Keeps the frames after a Raft index readable, and releases earlier ones. Initially none are kept. */
    void retainAfter(long index);

    /** Returns the size of the deleted files that are kept. */
    long deletedBytes();

    /**
     * Opens the frames after a Raft index. The first one may also hold entries up to that index, because each member
     * divides the entries into frames differently.
     *
     * @param last the state at which to stop
     * @param onClose runs when the result is closed
     * @return null if some of the frames are gone
     */
    @Nullable
    Frames open(long afterIndex, FrameInfo last, Runnable onClose);

    /** A cursor over frames and their records, which are valid until it is closed. Not thread-safe. */
    interface Frames extends AutoCloseable {
        /** Returns the state at which the cursor stops. */
        FrameInfo last();

        /** Returns the state before the first frame. Valid after a call of {@link #nextFrame}. */
        FrameInfo before();

        /** Advances to the next frame and returns the state after it, or null at the end. */
        @Nullable
        FrameInfo nextFrame();

        /** Returns the next record of the current frame, or null at its end. */
        @Nullable
        StoredRecord nextRecord();

        /** Returns to the position before the first frame. */
        void rewind();

        @Override
        void close();
    }
}
