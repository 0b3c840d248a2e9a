/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.storage;

import java.nio.ByteBuffer;

/**
 * The store's state after a frame.
 *
 * @param appliedIndex Raft index of the last applied entry
 * @param appliedTerm Raft term of that entry
 * @param revision the current main revision
 * @param compactedRevision the newest accepted compaction, or -1
 */
public record FrameInfo(long appliedIndex, long appliedTerm, long revision, long compactedRevision) {

    /** The state before the first frame. */
    public static final FrameInfo INITIAL = new FrameInfo(0, 0, 1, -1);

    /** Writes the four fields at the buffer's position. */
    public ByteBuffer encode(ByteBuffer target) {
        return target.putLong(appliedIndex)
                .putLong(appliedTerm)
                .putLong(revision)
                .putLong(compactedRevision);
    }

    public static FrameInfo decode(ByteBuffer source) {
        return new FrameInfo(source.getLong(), source.getLong(), source.getLong(), source.getLong());
    }
}
