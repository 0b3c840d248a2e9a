/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage;

import dev.nightjar.fs.FileWindow;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * The on-disk layout of a frame. Numbers are little-endian.
 *
 * <pre>
 *   0  magic (4)            4  CRC32C of the origin and bytes 8..63 (4)
 *   8  payload length (4)  12  number of records (4)
 *  16  CRC32C of the payload (4)                    20  history digest (4)
 *  24  applied index (8)   32  applied term (8)     40  last main revision (8)
 *  48  compacted revision (8)                       56  synced position (8)
 *  64  payload: the records
 * </pre>
 *
 * <p>The <i>origin</i> is the store ID and the frame's address. It is checksummed but not stored, so neither a stale
 * frame in a reused disk block nor a frame embedded in a client's value is accepted.
 *
 * <p>The <i>synced position</i> is how far the log was durable when the frame was written. Recovery uses it to
 * distinguish torn writes from corruption.
 */
public final class FrameFormat {

    public static final int HEADER_BYTES = 64;

    private static final int MAGIC = 0x4d52464e;
    private static final int HEADER_CRC = 4;
    private static final int LENGTH = 8;
    private static final int COUNT = 12;
    private static final int PAYLOAD_CRC = 16;
    private static final int DIGEST = 20;
    private static final int APPLIED_INDEX = 24;
    private static final int APPLIED_TERM = 32;
    private static final int REVISION = 40;
    private static final int COMPACTED = 48;
    private static final int SYNCED = 56;

    private FrameFormat() {}

    public record Header(int payloadLength, int count, FrameInfo info, long syncedPosition) {
        public long totalBytes() {
            return HEADER_BYTES + (long) payloadLength;
        }
    }

    public record Origin(long storeId, long address) {
        private void updateChecksum(CRC32C crc) {
            ByteBuffer bytes = ByteBuffer.allocate(2 * Long.BYTES).order(ByteOrder.LITTLE_ENDIAN);
            crc.update(bytes.putLong(storeId).putLong(address).flip());
        }
    }

    static void writeHeader(ByteBuffer target, Header header) {
        target.putInt(0, MAGIC);
        target.putInt(LENGTH, header.payloadLength);
        target.putInt(COUNT, header.count);
        target.putInt(DIGEST, header.info.digest());
        target.putLong(APPLIED_INDEX, header.info.appliedIndex());
        target.putLong(APPLIED_TERM, header.info.appliedTerm());
        target.putLong(REVISION, header.info.revision());
        target.putLong(COMPACTED, header.info.compactedRevision());
        target.putLong(SYNCED, header.syncedPosition);
    }

    static void writeChecksums(ByteBuffer target, int length, CRC32C crc, Origin origin) {
        crc.update(target.duplicate().limit(length).position(HEADER_BYTES));
        target.putInt(PAYLOAD_CRC, (int) crc.getValue());
        crc.reset();
        origin.updateChecksum(crc);
        crc.update(target.duplicate().limit(HEADER_BYTES).position(LENGTH));
        target.putInt(HEADER_CRC, (int) crc.getValue());
    }

    /** Returns the header at an offset, or null if it is invalid or has another origin. */
    public static @Nullable Header readHeader(MemorySegment memory, long offset, Origin origin) {
        return memory.byteSize() - offset < HEADER_BYTES || memory.get(StoredRecord.INT, offset) != MAGIC
                ? null
                : readHeader(buffer(memory, offset, HEADER_BYTES), origin);
    }

    /** Returns the header at an offset of the window's file, or null if it is invalid or has another origin. */
    public static @Nullable Header readHeader(FileWindow window, long offset, long storeId, int fileId)
            throws IOException {
        ByteBuffer buffer = window.seek(offset, HEADER_BYTES);
        // Recovery tries every offset, so rule most of them out before allocating.
        return buffer.remaining() < HEADER_BYTES || buffer.getInt(buffer.position()) != MAGIC
                ? null
                : readHeader(buffer, new Origin(storeId, RecordAddress.of(fileId, offset)));
    }

    /** Returns the header at the buffer's position, or null if it is invalid or has another origin. */
    public static @Nullable Header readHeader(ByteBuffer buffer, Origin origin) {
        int pos = buffer.position();
        int limit = buffer.limit();
        if (limit - pos < HEADER_BYTES || buffer.getInt(pos) != MAGIC) {
            return null;
        }
        CRC32C crc = new CRC32C();
        origin.updateChecksum(crc);
        crc.update(buffer.limit(pos + HEADER_BYTES).position(pos + LENGTH));
        buffer.limit(limit).position(pos);
        int length = buffer.getInt(pos + LENGTH);
        int count = buffer.getInt(pos + COUNT);
        if (buffer.getInt(pos + HEADER_CRC) != (int) crc.getValue() || length < 0 || count < 0) {
            return null;
        }
        FrameInfo info = new FrameInfo(
                buffer.getLong(pos + APPLIED_INDEX),
                buffer.getLong(pos + APPLIED_TERM),
                buffer.getLong(pos + REVISION),
                buffer.getLong(pos + COMPACTED),
                buffer.getInt(pos + DIGEST));
        return new Header(length, count, info, buffer.getLong(pos + SYNCED));
    }

    /**
     * Returns whether the payload of the frame at the buffer's position matches its checksum and is well-formed.
     *
     * @param checksumOnly skips the record structure, for bytes that have been validated before
     */
    public static boolean isPayloadValid(ByteBuffer buffer, Header header, boolean checksumOnly) {
        int pos = buffer.position();
        int limit = buffer.limit();
        if (header.totalBytes() > limit - pos) {
            return false;
        }
        int payload = pos + HEADER_BYTES;
        CRC32C crc = new CRC32C();
        crc.update(buffer.limit(payload + header.payloadLength).position(payload));
        buffer.limit(limit).position(pos);
        return buffer.getInt(pos + PAYLOAD_CRC) == (int) crc.getValue()
                && (checksumOnly
                        || hasWellFormedRecords(
                                buffer.slice(payload, header.payloadLength).order(ByteOrder.LITTLE_ENDIAN),
                                header.count));
    }

    /** Returns whether the payload after a valid header matches its checksum. */
    public static boolean matchesChecksum(MemorySegment memory, long offset, Header header) {
        return isPayloadValid(buffer(memory, offset, header.totalBytes()), header, true);
    }

    /** Returns the payload checksum stored in the header at the buffer's position. */
    public static int payloadChecksum(ByteBuffer buffer) {
        return buffer.getInt(buffer.position() + PAYLOAD_CRC);
    }

    private static ByteBuffer buffer(MemorySegment memory, long offset, long bytes) {
        return memory.asSlice(offset, bytes).asByteBuffer().order(ByteOrder.LITTLE_ENDIAN);
    }

    /** Returns whether exactly {@code count} well-formed records fill the payload. */
    private static boolean hasWellFormedRecords(ByteBuffer payload, int count) {
        int pos = 0;
        for (int i = 0; i < count; i++) {
            int bytes = StoredRecord.wellFormedBytes(payload, pos);
            if (bytes < 0) {
                return false;
            }
            pos += bytes;
        }
        return pos == payload.limit();
    }
}
