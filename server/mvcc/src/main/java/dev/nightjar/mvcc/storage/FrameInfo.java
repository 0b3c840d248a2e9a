/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage;

import java.nio.ByteBuffer;

/**
 * The store's state after a frame.
 *
 * @param appliedIndex Raft index of the last applied entry
 * @param appliedTerm Raft term of that entry
 * @param revision the current main revision
 * @param compactedRevision the newest accepted compaction, or -1
 * @param digest identifies the changes that have led to this state, or is 0; see {@code HistoryDigest}
 */
public record FrameInfo(long appliedIndex, long appliedTerm, long revision, long compactedRevision, int digest) {

    /** The state before the first frame. */
    public static final FrameInfo INITIAL = new FrameInfo(0, 0, 1, -1, 0);

    public FrameInfo withApplied(long index, long term) {
        return new FrameInfo(index, term, revision, compactedRevision, digest);
    }

    public FrameInfo withRevisions(long current, long compacted) {
        return new FrameInfo(appliedIndex, appliedTerm, current, compacted, digest);
    }

    public FrameInfo withDigest(int next) {
        return new FrameInfo(appliedIndex, appliedTerm, revision, compactedRevision, next);
    }

    /** Writes all fields but the digest, which each format keeps in bytes that release 0.3.0 did not use. */
    public ByteBuffer encode(ByteBuffer target) {
        return target.putLong(appliedIndex)
                .putLong(appliedTerm)
                .putLong(revision)
                .putLong(compactedRevision);
    }

    public static FrameInfo decode(ByteBuffer source) {
        return new FrameInfo(source.getLong(), source.getLong(), source.getLong(), source.getLong(), 0);
    }
}
