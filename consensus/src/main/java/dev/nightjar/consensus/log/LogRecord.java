/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.log;

import java.nio.ByteBuffer;
import java.util.zip.CRC32C;

/**
 * One entry of the log.
 *
 * @param index its place; entries are numbered without gaps
 * @param term the term in which it was proposed
 * @param type what it is, for the owner of the log; {@link #COMMAND} is the common kind
 * @param payload its bytes, from position to limit
 */
public record LogRecord(long index, long term, byte type, ByteBuffer payload) {

    /** The type of ordinary entries. All other types are shown to the {@link RecoveryListener}. */
    public static final byte COMMAND = 0;

    /** Bytes before the payload. */
    static final int HEADER_BYTES = 29;

    /** Bytes that {@code length} and {@code crc32c} take. */
    static final int PREFIX_BYTES = 8;

    /** The largest payload; keeps a damaged length from asking for absurd memory. */
    static final int MAX_PAYLOAD_BYTES = 128 << 20;

    private static final int BODY_BYTES = HEADER_BYTES - PREFIX_BYTES;

    /** Bytes that a record with this payload takes. */
    static int sizeOf(int payloadBytes) {
        return HEADER_BYTES + payloadBytes;
    }

    /** Whether a record can have this length field. */
    static boolean isPossibleLength(int length) {
        return length >= BODY_BYTES && length <= BODY_BYTES + MAX_PAYLOAD_BYTES;
    }

    /** Appends the bytes of a record that come before its payload. */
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

    /** Whether the record at {@code start}, whose bytes are all in the buffer, is whole. */
    static boolean isWhole(ByteBuffer buffer, int start) {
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

    /** The record at {@code start}; its payload is a view of the buffer. */
    static LogRecord decode(ByteBuffer buffer, int start) {
        int payload = buffer.getInt(start) - BODY_BYTES;
        return new LogRecord(
                indexAt(buffer, start),
                termAt(buffer, start),
                typeAt(buffer, start),
                buffer.slice(start + HEADER_BYTES, payload));
    }
}
