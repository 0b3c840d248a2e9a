/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.log;

import java.nio.ByteBuffer;
import java.util.zip.CRC32C;

/**
 * A Raft log entry and its encoding in a segment. Numbers are big-endian.
 *
 * <pre>
 *   0  length   4 bytes   of everything from index on
 *   4  crc32c   4 bytes   of length and of everything from index on
 *   8  index    8 bytes
 *  16  term     8 bytes
 *  24  group    4 bytes   file offset of the first record of the group
 *  28  type     1 byte
 *  29  payload
 * </pre>
 *
 * <p>A group is the set of records covered by one fsync. The next group is written only after that fsync has returned,
 * so a valid record proves that all earlier groups were durable. It proves nothing about its own group, whose pages
 * reach the disk in any order.
 *
 * @param type {@link #COMMAND}, or a code defined by the caller
 * @param payload the bytes between position and limit
 */
public record LogRecord(long index, long term, byte type, ByteBuffer payload) {

    /** The type of ordinary entries. Entries of other types are reported by {@link RaftLog#open}. */
    public static final byte COMMAND = 0;

    static final int HEADER_BYTES = 29;

    /** Size of the {@code length} and {@code crc32c} fields. */
    static final int PREFIX_BYTES = 8;

    /** Bounds the allocation that a corrupt length field can cause. */
    static final int MAX_PAYLOAD_BYTES = 128 << 20;

    private static final int BODY_BYTES = HEADER_BYTES - PREFIX_BYTES;

    static int sizeOf(int payloadBytes) {
        return HEADER_BYTES + payloadBytes;
    }

    static boolean isValidLength(int length) {
        return length >= BODY_BYTES && length <= BODY_BYTES + MAX_PAYLOAD_BYTES;
    }

    static void encodeHeader(LogRecord entry, int group, ByteBuffer target) {
        int start = target.position();
        target.putInt(BODY_BYTES + entry.payload().remaining()).putInt(0);
        target.putLong(entry.index()).putLong(entry.term()).putInt(group).put(entry.type());
        CRC32C crc = new CRC32C();
        crc.update(target.slice(start, 4));
        crc.update(target.slice(start + PREFIX_BYTES, BODY_BYTES));
        crc.update(entry.payload().duplicate());
        target.putInt(start + 4, (int) crc.getValue());
    }

    /** Returns whether the record at {@code start} matches its checksum. The buffer must hold all of it. */
    static boolean hasValidChecksum(ByteBuffer buffer, int start) {
        CRC32C crc = new CRC32C();
        crc.update(buffer.slice(start, 4));
        crc.update(buffer.slice(start + PREFIX_BYTES, buffer.getInt(start)));
        return buffer.getInt(start + 4) == (int) crc.getValue();
    }

    static long indexAt(ByteBuffer buffer, int start) {
        return buffer.getLong(start + 8);
    }

    static long termAt(ByteBuffer buffer, int start) {
        return buffer.getLong(start + 16);
    }

    static int groupAt(ByteBuffer buffer, int start) {
        return buffer.getInt(start + 24);
    }

    static byte typeAt(ByteBuffer buffer, int start) {
        return buffer.get(start + 28);
    }

    /** Decodes the record at {@code start}. The payload is a view of the buffer. */
    static LogRecord decode(ByteBuffer buffer, int start) {
        int payload = buffer.getInt(start) - BODY_BYTES;
        return new LogRecord(
                indexAt(buffer, start),
                termAt(buffer, start),
                typeAt(buffer, start),
                buffer.slice(start + HEADER_BYTES, payload));
    }
}
