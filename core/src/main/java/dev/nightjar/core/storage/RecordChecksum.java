/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.storage;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.zip.CRC32C;

/**
 * The checksum in the header of a put or tombstone, which lets a read verify one record without its frame. Stateless.
 *
 * <p>It is the low 24 bits of a CRC32C, combined with the record's type and address. It is stored in three bytes that
 * earlier versions write as zero and never read, so both versions read each other's files. 24 bits detect every change
 * of one byte in up to 64 KiB.
 *
 * <p>It covers the whole record, except the value of a {@linkplain #isLarge large} one: most reads of such a record
 * need only the key. A mismatch does not prove corruption, as the record may have no checksum; {@link BlockChecksums}
 * decides.
 */
final class RecordChecksum {
    private static final int MAX_SMALL_BODY_BYTES = 4096;

    /** The tag and length that precede a value. */
    private static final int MAX_VALUE_HEADER_BYTES = 6;

    private static final long ADDRESS_HASH = 0x9e3779b97f4a7c15L;

    private RecordChecksum() {}

    /** Whether the value of a record with this body length is outside the checksum. */
    static boolean isLarge(int bodyLength) {
        return bodyLength > MAX_SMALL_BODY_BYTES;
    }

    /** Returns the end of the covered bytes. It is past the header and within the limit even if the header is corrupt. */
    static long coveredEnd(MemorySegment memory, long offset, long limit) {
        int body = memory.get(StoredRecord.INT, offset + StoredRecord.BODY_LENGTH);
        long covered = isLarge(body)
                ? Math.min(
                        body,
                        (long) memory.get(StoredRecord.INT, offset + StoredRecord.PREFIX_LENGTH)
                                + MAX_VALUE_HEADER_BYTES)
                : body;
        return Math.min(limit, offset + StoredRecord.HEADER_BYTES + Math.max(0, covered));
    }

    /** Stores the checksum of a complete change. */
    static void write(MemorySegment memory, long offset, long address) {
        long end = coveredEnd(memory, offset, memory.byteSize());
        memory.set(StoredRecord.INT, offset, firstWord(memory, offset, end, address));
    }

    /** Whether the record has a checksum that matches its bytes up to {@link #coveredEnd}. */
    static boolean matches(MemorySegment memory, long offset, long end, long address) {
        int stored = memory.get(StoredRecord.INT, offset);
        return stored >>> Byte.SIZE != 0 && stored == firstWord(memory, offset, end, address);
    }

    /** Returns the first four bytes of the record as they should be: its type, then the checksum. */
    private static int firstWord(MemorySegment memory, long offset, long end, long address) {
        CRC32C crc = new CRC32C();
        crc.update(memory.asSlice(offset + Integer.BYTES, end - offset - Integer.BYTES)
                .asByteBuffer());
        int type = Byte.toUnsignedInt(memory.get(ValueLayout.JAVA_BYTE, offset));
        int checksum = (int) crc.getValue() ^ type ^ (int) ((address * ADDRESS_HASH) >>> Integer.SIZE);
        return checksum << Byte.SIZE | type;
    }
}
