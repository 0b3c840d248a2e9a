/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.HashMap;
import java.util.Map;
import java.util.zip.CRC32C;

/**
 * The on-disk layout of an index snapshot. Numbers are little-endian.
 *
 * <pre>
 *   file    0  magic (8)   8  format version (4)   12  zero (4)   16  chunks
 *   chunk   0  payload length (4)   4  CRC32C of the store ID and the remaining bytes (4)
 *           8  kind (4)            12  chunk number, from 0 (4)   16  payload
 * </pre>
 *
 * <p>The first chunk is the {@link SnapshotHeader} and the last is the {@link SnapshotFooter}. The MVCC index defines
 * the chunks between them.
 */
public final class IndexSnapshotFormat {

    static final long MAGIC = 0x1a0a0d5844494a4eL; // NJIDX, CR, LF, SUB
    static final int VERSION = 7;
    static final int FILE_HEADER_BYTES = 16;
    static final int CHUNK_HEADER_BYTES = 16;

    /** Negative chunk kinds are reserved for the log. */
    static final int HEADER_KIND = -1;

    static final int FOOTER_KIND = -2;

    static final int LENGTH = 0;
    static final int CRC = 4;
    static final int KIND = 8;
    static final int NUMBER = 12;

    private IndexSnapshotFormat() {}

    static ByteBuffer allocate(int bytes) {
        return ByteBuffer.allocateDirect(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    static ByteBuffer fileHeader() {
        return allocate(FILE_HEADER_BYTES).putLong(0, MAGIC).putInt(8, VERSION);
    }

    /** Returns the checksum of the chunk between 0 and the buffer's limit. */
    static int crc(ByteBuffer chunk, long storeId) {
        CRC32C crc = new CRC32C();
        for (int shift = 0; shift < Long.SIZE; shift += Byte.SIZE) {
            crc.update((int) (storeId >>> shift) & 0xff);
        }
        crc.update(chunk.duplicate().position(KIND));
        return (int) crc.getValue();
    }

    /**
     * The first chunk of an index snapshot, which describes the part of the log that need not be replayed.
     *
     * @param checksum of the log's bytes just before the position; distinguishes diverged copies with the same store ID
     * @param position the snapshot covers the log up to here, and may cover some of what follows
     * @param revision the newest main revision before the position
     * @param indexCompactedRevision the snapshot holds no change that was superseded at or below this revision
     * @param liveRowsAddress start address of the last complete rewrite of the rows, or 0
     * @param usage usage of the segments up to the position, by file ID
     * @param sealed the sealed segments among them, by file ID
     */
    public record SnapshotHeader(
            long storeId,
            int checksum,
            long position,
            long revision,
            long indexCompactedRevision,
            long liveRowsAddress,
            Map<Integer, Usage> usage,
            Map<Integer, SealedSegment> sealed) {

        private static final int FIXED_BYTES = 52;
        private static final int USAGE_BYTES = 28;

        /** The usage counters of a segment that cannot be derived from its frame headers. */
        public record Usage(long rowBytes, long releasedPuts, long releasedTombstones) {}

        public SnapshotHeader {
            usage = Map.copyOf(usage);
            sealed = Map.copyOf(sealed);
        }

        public int sequence() {
            return RecordAddress.sequence(position);
        }

        public long offset() {
            return RecordAddress.offset(position);
        }

        ByteBuffer encode() {
            int sealedBytes = 0;
            for (SealedSegment segment : sealed.values()) {
                sealedBytes += Integer.BYTES + segment.encodedBytes();
            }
            ByteBuffer bytes = allocate(FIXED_BYTES + usage.size() * USAGE_BYTES + sealedBytes);
            bytes.putLong(storeId)
                    .putInt(checksum)
                    .putLong(position)
                    .putLong(revision)
                    .putLong(indexCompactedRevision)
                    .putLong(liveRowsAddress);
            bytes.putInt(usage.size());
            usage.forEach((fileId, counters) -> bytes.putInt(fileId)
                    .putLong(counters.rowBytes)
                    .putLong(counters.releasedPuts)
                    .putLong(counters.releasedTombstones));
            bytes.putInt(sealed.size());
            sealed.forEach((fileId, segment) -> segment.encode(bytes.putInt(fileId)));
            return bytes.flip();
        }

        /** Reverses {@link #encode}. Malformed input causes a runtime exception. */
        static SnapshotHeader decode(ByteBuffer bytes) {
            long storeId = bytes.getLong();
            int checksum = bytes.getInt();
            long position = bytes.getLong();
            long revision = bytes.getLong();
            long indexCompactedRevision = bytes.getLong();
            long liveRowsAddress = bytes.getLong();
            int count = bytes.getInt();
            Map<Integer, Usage> usage = new HashMap<>();
            for (int i = 0; i < count; i++) {
                usage.put(bytes.getInt(), new Usage(bytes.getLong(), bytes.getLong(), bytes.getLong()));
            }
            Map<Integer, SealedSegment> sealed = new HashMap<>();
            for (int i = bytes.getInt(); i > 0; i--) {
                sealed.put(bytes.getInt(), SealedSegment.decode(bytes));
            }
            return new SnapshotHeader(
                    storeId, checksum, position, revision, indexCompactedRevision, liveRowsAddress, usage, sealed);
        }
    }

    /**
     * The last chunk of an index snapshot.
     *
     * @param syncedPosition how far the log was durable when the snapshot was completed; the snapshot holds nothing
     *     newer
     * @param last the state at that time; its digest is not stored
     */
    public record SnapshotFooter(long syncedPosition, FrameInfo last) {

        static final int BYTES = 5 * Long.BYTES;

        ByteBuffer encode() {
            return last.encode(allocate(BYTES).putLong(syncedPosition)).flip();
        }

        static SnapshotFooter decode(ByteBuffer bytes) {
            return new SnapshotFooter(bytes.getLong(), FrameInfo.decode(bytes));
        }
    }

    /**
     * The scan result of a sealed segment, stored so that recovery need not read the segment.
     *
     * @param end offset after the last frame
     * @param recordBytes size of all records
     * @param last the state after the last frame
     */
    public record SealedSegment(long end, long recordBytes, FrameInfo last, FrameIndex frames) {

        private static final int FIXED_BYTES = 7 * Long.BYTES;

        int encodedBytes() {
            return FIXED_BYTES + frames.encodedBytes();
        }

        void encode(ByteBuffer target) {
            // The digest is inverted, so that the -1 that release 0.3.0 wrote here is read as 0 (no digest).
            last.encode(target.putLong(~last.digest()).putLong(end).putLong(recordBytes));
            frames.encode(target);
        }

        static SealedSegment decode(ByteBuffer source) {
            int digest = ~(int) source.getLong();
            return new SealedSegment(
                    source.getLong(),
                    source.getLong(),
                    FrameInfo.decode(source).withDigest(digest),
                    FrameIndex.decode(source));
        }
    }
}
