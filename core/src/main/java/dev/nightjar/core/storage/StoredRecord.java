/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.storage;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * One record where it lies, nothing decoded. Immutable; any thread; valid while its snapshot is open.
 *
 * <pre>
 *   0  type (1)   1  checksum (3); in a row: zero (1), row type (2)      4  sub revision (4)
 *   8  main revision (8)       16  previous revision (8)      24  previous place (8)
 *  32  key length (4)          36  length of the body without the value (4)
 *  40  body length (4)         44  body
 * </pre>
 *
 * All numbers little-endian. The key lies inside the body: behind the field tag and length in a KeyValue, at the start
 * in a row.
 *
 * <p>A record read from a segment has been verified up to its value. The methods that copy the body verify what they
 * copy; code that reads it through {@link #memory} must call {@link #verifyBody}.
 */
public final class StoredRecord {

    public static final int HEADER_BYTES = 44;
    static final int ROW_TYPE = 2;
    static final int SUB = 4;
    static final int REVISION = 8;
    static final int PREVIOUS_REVISION = 16;
    static final int PREVIOUS_PLACE = 24;
    static final int KEY_LENGTH = 32;
    static final int PREFIX_LENGTH = 36;
    static final int BODY_LENGTH = 40;

    static final ValueLayout.OfInt INT = ValueLayout.JAVA_INT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);
    public static final ValueLayout.OfLong LONG = ValueLayout.JAVA_LONG_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);
    private static final ValueLayout.OfShort SHORT =
            ValueLayout.JAVA_SHORT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

    private final MemorySegment memory;
    private final long offset;
    private final int bodyLength;
    private final @Nullable Verifier verifier;

    /** A record that needs no further verification: it is not in a file, or its frame has just been verified. */
    public StoredRecord(MemorySegment memory, long offset) {
        this(memory, offset, null);
    }

    public StoredRecord(MemorySegment memory, long offset, @Nullable Verifier verifier) {
        this.memory = memory;
        this.offset = offset;
        this.bodyLength = memory.get(INT, offset + BODY_LENGTH);
        this.verifier = verifier;
    }

    /**
     * Verifies a range of the body as it is now. A record can be held for long, and its mapped pages can be reloaded
     * from disk meanwhile.
     *
     * @throws java.io.UncheckedIOException caused by a {@link CorruptStoreException} on a mismatch
     */
    public void verifyBody(int from, int count) {
        if (verifier == null) {
            return;
        }
        if (RecordChecksum.isLarge(bodyLength) && from + count > prefixLength()) {
            verifier.verifyBlocks(bodyOffset() + from, bodyOffset() + from + count);
        } else {
            verifier.verifyRecord(offset);
        }
    }

    /** Whether reading the record has verified its value too. */
    public boolean isVerifiedOnRead() {
        return !RecordChecksum.isLarge(bodyLength);
    }

    /**
     * Length of the record that lies at an offset, -1 if it is not well-formed or does not end at or before the limit.
     *
     * <p>A start asks this of every record before anything is compiled: a buffer takes a fraction of what a {@link
     * MemorySegment} takes of the compiler.
     *
     * @param payload in little-endian order
     */
    static int wellFormedBytes(ByteBuffer payload, int offset) {
        int room = payload.limit() - offset - HEADER_BYTES;
        if (room < 0 || !RecordType.isKnown(payload.get(offset))) {
            return -1;
        }
        int key = payload.getInt(offset + KEY_LENGTH);
        int prefix = payload.getInt(offset + PREFIX_LENGTH);
        int body = payload.getInt(offset + BODY_LENGTH);
        return key >= 0 && key <= prefix && prefix <= body && body <= room ? HEADER_BYTES + body : -1;
    }

    public RecordType type() {
        return RecordType.of(memory.get(ValueLayout.JAVA_BYTE, offset));
    }

    /** The kind of row; undefined for a change. */
    public int rowType() {
        return Short.toUnsignedInt(memory.get(SHORT, offset + ROW_TYPE));
    }

    public int sub() {
        return memory.get(INT, offset + SUB);
    }

    public long revision() {
        return memory.get(LONG, offset + REVISION);
    }

    /** The revision at which the key got what this change replaced; 0 if the key did not exist. */
    public long previousRevision() {
        return memory.get(LONG, offset + PREVIOUS_REVISION);
    }

    /** Place of the record that this change replaced; 0 if the key did not exist. */
    public long previousPlace() {
        return memory.get(LONG, offset + PREVIOUS_PLACE);
    }

    /** Length of the key, or of the id of a row. */
    public int keyLength() {
        return memory.get(INT, offset + KEY_LENGTH);
    }

    /** Length of the body without the value; of a row, that of the id. */
    public int prefixLength() {
        return memory.get(INT, offset + PREFIX_LENGTH);
    }

    public int bodyLength() {
        return bodyLength;
    }

    /** Length of the whole record. */
    public int totalBytes() {
        return HEADER_BYTES + bodyLength();
    }

    /** The memory that holds the body, at {@link #bodyOffset}. */
    public MemorySegment memory() {
        return memory;
    }

    public long bodyOffset() {
        return offset + HEADER_BYTES;
    }

    /** Where the key, or the id of a row, lies in {@link #memory}. */
    public long keyOffset() {
        return bodyOffset() + (type().isChange() ? 1 + Varint.size(keyLength()) : 0);
    }

    /** A copy of the key, or of the id of a row. */
    public byte[] key() {
        return copy(keyOffset(), keyLength());
    }

    /** A verified copy on the heap, which does not depend on a snapshot. */
    public StoredRecord copyToHeap() {
        byte[] copy = copy(offset, totalBytes());
        verifyBody(0, bodyLength);
        return new StoredRecord(MemorySegment.ofArray(copy), 0);
    }

    /** A copy of the body. */
    public byte[] body() {
        byte[] body = new byte[bodyLength];
        copyBody(body, 0);
        return body;
    }

    /** Writes the body to a place in {@code target}. */
    public void copyBody(byte[] target, int place) {
        MemorySegment.copy(memory, ValueLayout.JAVA_BYTE, bodyOffset(), target, place, bodyLength);
        verifyBody(0, bodyLength);
    }

    /** A copy of what follows the prefix: the content of a row. */
    public byte[] content() {
        int prefix = prefixLength();
        byte[] content = copy(bodyOffset() + prefix, bodyLength - prefix);
        verifyBody(prefix, content.length);
        return content;
    }

    private byte[] copy(long start, int length) {
        byte[] bytes = new byte[length];
        MemorySegment.copy(memory, ValueLayout.JAVA_BYTE, start, bytes, 0, length);
        return bytes;
    }

    /** Verifies bytes of the segment that holds a record. Throws as {@link StoredRecord#verifyBody} does. */
    public interface Verifier {
        /** Verifies the record at an offset, except for a large value. */
        void verifyRecord(long offset);

        /** Verifies the bytes in {@code [from, to)}. */
        void verifyBlocks(long from, long to);
    }

    /**
     * The checksum in the header of a put or tombstone, which lets a read verify one record without its frame.
     * Stateless.
     *
     * <p>It is the low 24 bits of a CRC32C, combined with the record's type and address. It is stored in three bytes
     * that earlier versions write as zero and never read, so both versions read each other's files. 24 bits detect
     * every change of one byte in up to 64 KiB.
     *
     * <p>It covers the whole record, except the value of a {@linkplain #isLarge large} one: most reads of such a record
     * need only the key. A mismatch does not prove corruption, as the record may have no checksum;
     * {@code BlockChecksums} decides.
     */
    public static final class RecordChecksum {
        private static final int MAX_SMALL_BODY_BYTES = 4096;

        /** The tag and length that precede a value. */
        private static final int MAX_VALUE_HEADER_BYTES = 6;

        private static final long ADDRESS_HASH = 0x9e3779b97f4a7c15L;

        private RecordChecksum() {}

        /** Whether the value of a record with this body length is outside the checksum. */
        static boolean isLarge(int bodyLength) {
            return bodyLength > MAX_SMALL_BODY_BYTES;
        }

        /**
         * Returns the end of the covered bytes. It is past the header and within the limit even if the header is
         * corrupt.
         */
        public static long coveredEnd(MemorySegment memory, long offset, long limit) {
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
        public static boolean matches(MemorySegment memory, long offset, long end, long address) {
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
}
