/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage.segment;

import dev.nightjar.mvcc.storage.FrameInfo;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * The header of a segment file. Numbers are little-endian.
 *
 * <pre>
 *   0  magic (8)            8  format version (4)     12  CRC32C of all other bytes (4)
 *  16  store id (8)        24  file id (4)            28  first sequence (4)     32  last sequence (4)
 *  36  length (4)          40  length of the previous segment (4)          44  history digest before the first frame (4)
 *  48  synced position (8)                            56  clean revision (8)
 *  64  applied index, term, revision, compacted revision before the first frame (4 × 8)
 * </pre>
 *
 * @param storeId random ID of the log
 * @param fileId ID of the file within the log; never reused
 * @param firstSequence number of the segment in log order, from 1
 * @param lastSequence for a merged segment, the number of its last source; otherwise {@code firstSequence}
 * @param length file size of a merged segment; otherwise 0
 * @param previousLength size of the previous segment before any merge; 0 for the first
 * @param syncedPosition how far the log was durable when the segment was created
 * @param cleanRevision the file holds no change that was superseded at or below this revision
 * @param before the state before the first frame
 */
public record SegmentHeader(
        long storeId,
        int fileId,
        int firstSequence,
        int lastSequence,
        long length,
        long previousLength,
        long syncedPosition,
        long cleanRevision,
        FrameInfo before) {

    public static final int BYTES = 96;
    public static final int FIRST_SEQUENCE = 1;

    private static final long MAGIC = 0x1a0a0d4745534a4eL; // NJSEG, CR, LF, SUB
    private static final int FORMAT_VERSION = 2;

    /** The format of release 0.3.0, in which the history digest field is always zero. */
    private static final int FORMAT_WITHOUT_DIGEST = 1;

    private static final int DIGEST = 44;
    private static final int CRC = 12;
    private static final int STORE_ID = 16;

    /** Returns the header of a new log's first segment. */
    public static SegmentHeader first(long storeId) {
        return new SegmentHeader(storeId, 1, FIRST_SEQUENCE, FIRST_SEQUENCE, 0, 0, 0, 0, FrameInfo.INITIAL);
    }

    /** Returns the header of the successor of a full segment. */
    public static SegmentHeader after(Segment segment, int fileId, FrameInfo last, long syncedPosition) {
        SegmentHeader header = segment.header();
        int sequence = Math.incrementExact(header.lastSequence);
        return new SegmentHeader(
                header.storeId, fileId, sequence, sequence, 0, segment.end(), syncedPosition, last.revision(), last);
    }

    /**
     * Returns the provisional header for the merge of adjacent segments; see {@link #withLength}.
     *
     * @param cleanRevision the revision up to which compaction had finished when the merge started
     */
    public static SegmentHeader merged(SegmentHeader first, SegmentHeader last, int fileId, long cleanRevision) {
        return new SegmentHeader(
                first.storeId,
                fileId,
                first.firstSequence,
                last.lastSequence,
                BYTES,
                first.previousLength,
                last.syncedPosition,
                cleanRevision,
                first.before);
    }

    SegmentHeader withLength(long knownLength) {
        return new SegmentHeader(
                storeId,
                fileId,
                firstSequence,
                lastSequence,
                knownLength,
                previousLength,
                syncedPosition,
                cleanRevision,
                before);
    }

    /** Returns the lowest main revision that the segment can hold. */
    long firstRevision() {
        return before.revision() + 1;
    }

    public boolean isMerged() {
        return length != 0;
    }

    ByteBuffer encode() {
        ByteBuffer bytes = ByteBuffer.allocateDirect(BYTES).order(ByteOrder.LITTLE_ENDIAN);
        bytes.putLong(MAGIC).putInt(FORMAT_VERSION).putInt(0).putLong(storeId);
        bytes.putInt(fileId).putInt(firstSequence).putInt(lastSequence).putInt((int) length);
        bytes.putInt((int) previousLength)
                .putInt(before.digest())
                .putLong(syncedPosition)
                .putLong(cleanRevision);
        return before.encode(bytes).putInt(CRC, crc(bytes)).flip();
    }

    /**
     * Returns the header of a file, or null if it is invalid or was never written.
     *
     * @throws IOException if the file has a newer format
     */
    public static @Nullable SegmentHeader decode(ByteBuffer source, Path path) throws IOException {
        ByteBuffer bytes = source.slice().order(ByteOrder.LITTLE_ENDIAN);
        if (bytes.remaining() < BYTES || bytes.getLong(0) != MAGIC || bytes.getInt(CRC) != crc(bytes)) {
            return null;
        }
        int version = bytes.getInt(Long.BYTES);
        if (version != FORMAT_VERSION && version != FORMAT_WITHOUT_DIGEST) {
            throw new IOException(
                    path + " has format " + version + "; this version reads formats up to " + FORMAT_VERSION);
        }
        bytes.position(STORE_ID);
        return new SegmentHeader(
                bytes.getLong(),
                bytes.getInt(),
                bytes.getInt(),
                bytes.getInt(),
                Integer.toUnsignedLong(bytes.getInt()),
                Integer.toUnsignedLong(bytes.getInt()),
                bytes.position(DIGEST + Integer.BYTES).getLong(),
                bytes.getLong(),
                FrameInfo.decode(bytes).withDigest(bytes.getInt(DIGEST)));
    }

    private static int crc(ByteBuffer bytes) {
        CRC32C crc = new CRC32C();
        crc.update(bytes.duplicate().limit(CRC).position(0));
        crc.update(bytes.duplicate().limit(BYTES).position(STORE_ID));
        return (int) crc.getValue();
    }
}
