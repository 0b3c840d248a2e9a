/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.storage;

import java.nio.ByteBuffer;

/**
 * What a scan of a sealed segment would find, stored in the image so that a start need not read the segment. Immutable.
 *
 * @param end offset behind the last frame
 * @param recordBytes of all records
 * @param last what the last frame says
 * @param frames where they are
 */
record SealedSegment(long end, long recordBytes, FrameInfo last, FrameTable frames) {

    private static final int FIXED_BYTES = 7 * Long.BYTES;

    /** Earlier versions store a fingerprint of the file here, and read the file if it differs. */
    private static final long RESERVED = -1;

    int encodedBytes() {
        return FIXED_BYTES + frames.encodedBytes();
    }

    void encode(ByteBuffer target) {
        target.putLong(RESERVED)
                .putLong(end)
                .putLong(recordBytes)
                .putLong(last.appliedIndex())
                .putLong(last.appliedTerm())
                .putLong(last.revision())
                .putLong(last.compactedRevision());
        frames.encode(target);
    }

    static SealedSegment decode(ByteBuffer source) {
        source.getLong(); // RESERVED
        return new SealedSegment(
                source.getLong(),
                source.getLong(),
                new FrameInfo(source.getLong(), source.getLong(), source.getLong(), source.getLong()),
                FrameTable.decode(source));
    }
}
