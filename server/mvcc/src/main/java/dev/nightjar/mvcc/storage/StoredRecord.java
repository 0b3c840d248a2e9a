/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage;

import dev.nightjar.mvcc.stamp.Stamp;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * A zero-copy view of one record, valid while its {@link RecordStore.Snapshot} is open. Thread-safe.
 *
 * <pre>
 *   0  type (1)   1  checksum (3); in a row: zero (1), row type (2)      4  sub revision (4)
 *   8  main revision (8)       16  previous revision (7)      23  stamp length (1)
 *  24  previous address (8)
 *  32  key length (4)          36  length of the body without the value (4)
 *  40  body length (4)         44  {@link Stamp}, then the body
 * </pre>
 *
 * <p>Numbers are little-endian. The key is part of the body: it follows the field tag and length in a KeyValue, and
 * comes first in a row.
 *
 * <p>A record read from a segment has been verified up to its value. The methods that copy the body verify what they
 * copy; code that reads it through {@link #memory} must call {@link #loadBody} before and {@link #verifyBody} after.
 */
public final class StoredRecord {

    public static final int HEADER_BYTES = 44;
    static final int ROW_TYPE = 2;
    static final int SUB = 4;
    static final int REVISION = 8;
    static final int PREVIOUS_REVISION = 16;
    static final int STAMP_LENGTH = 23;
    static final int PREVIOUS_ADDRESS = 24;
    static final int KEY_LENGTH = 32;
    static final int PREFIX_LENGTH = 36;
    static final int BODY_LENGTH = 40;

    static final ValueLayout.OfInt INT = ValueLayout.JAVA_INT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);
    private static final ValueLayout.OfLong LONG = ValueLayout.JAVA_LONG_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);
    private static final ValueLayout.OfShort SHORT =
            ValueLayout.JAVA_SHORT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

    private final MemorySegment memory;
    private final long offset;
    private final int stampLength;
    private final int bodyLength;
    private final @Nullable Source source;

    /**
     * Creates a view that needs no further verification: the record is not in a file, or its frame has just been
     * verified.
     */
    public StoredRecord(MemorySegment memory, long offset) {
        this(memory, offset, null);
    }

    public StoredRecord(MemorySegment memory, long offset, @Nullable Source source) {
        this.memory = memory;
        this.offset = offset;
        this.stampLength = stampLength(memory, offset);
        this.bodyLength = memory.get(INT, offset + BODY_LENGTH);
        this.source = source;
    }

    private static int stampLength(MemorySegment memory, long offset) {
        return Byte.toUnsignedInt(memory.get(ValueLayout.JAVA_BYTE, offset + STAMP_LENGTH));
    }

    /**
     * Verifies a range of the body again. A record may be held for a long time, during which its pages can be reloaded
     * from disk.
     *
     * @throws java.io.UncheckedIOException caused by a {@link CorruptStoreException} on a mismatch
     */
    public void verifyBody(int from, int count) {
        if (source == null) {
            return;
        }
        if (RecordChecksum.isLarge(bodyLength) && from + count > prefixLength()) {
            source.verifyBlocks(bodyOffset() + from, bodyOffset() + from + count);
        } else {
            source.verifyRecord(offset);
        }
    }

    /** Brings a range of the body into the page cache, unless reading the record has done so. */
    public void loadBody(int from, int count) {
        if (source != null && !isVerifiedOnRead()) {
            source.load(bodyOffset() + from, bodyOffset() + from + count);
        }
    }

    /** Returns whether reading the record also verified its value. */
    public boolean isVerifiedOnRead() {
        return !RecordChecksum.isLarge(bodyLength);
    }

    /**
     * Returns the size of the record at an offset of a little-endian buffer, or -1 if it is malformed or exceeds the
     * limit.
     *
     * <p>Recovery calls this for every record in a cold JVM, where a buffer is much cheaper than a
     * {@link MemorySegment}.
     */
    static int wellFormedBytes(ByteBuffer payload, int offset) {
        int available = payload.limit() - offset - HEADER_BYTES;
        if (available < 0 || !RecordType.isKnown(payload.get(offset))) {
            return -1;
        }
        int key = payload.getInt(offset + KEY_LENGTH);
        int prefix = payload.getInt(offset + PREFIX_LENGTH);
        int body = payload.getInt(offset + BODY_LENGTH);
        int stamp = Byte.toUnsignedInt(payload.get(offset + STAMP_LENGTH));
        return key >= 0 && key <= prefix && prefix <= body && body <= available - stamp
                ? HEADER_BYTES + stamp + body
                : -1;
    }

    public RecordType type() {
        return RecordType.of(memory.get(ValueLayout.JAVA_BYTE, offset));
    }

    /** Returns the type of a row; undefined for a change. */
    public int rowType() {
        return Short.toUnsignedInt(memory.get(SHORT, offset + ROW_TYPE));
    }

    public int sub() {
        return memory.get(INT, offset + SUB);
    }

    public long revision() {
        return memory.get(LONG, offset + REVISION);
    }

    /** Returns the revision of the key's previous record, or 0 if the key did not exist. */
    public long previousRevision() {
        return memory.get(LONG, offset + PREVIOUS_REVISION) & (-1L >>> Byte.SIZE);
    }

    /** Returns the verified stamp as it was written, without later corrections of its time. */
    public Stamp stamp() {
        if (stampLength == 0) {
            return Stamp.NONE;
        }
        byte[] stamp = encodedStamp();
        verifyBody(0, 0);
        return Stamp.decode(stamp);
    }

    /** Returns a copy of the stamp without verifying it again, for a record that has just been read. */
    public byte[] encodedStamp() {
        return copy(offset + HEADER_BYTES, stampLength);
    }

    /** Returns the address of the key's previous record, or 0 if the key did not exist. */
    public long previousAddress() {
        return memory.get(LONG, offset + PREVIOUS_ADDRESS);
    }

    /** Returns the length of the key, or of a row's ID. */
    public int keyLength() {
        return memory.get(INT, offset + KEY_LENGTH);
    }

    /** Returns the length of the body without the value, or of a row's ID. */
    public int prefixLength() {
        return memory.get(INT, offset + PREFIX_LENGTH);
    }

    public int bodyLength() {
        return bodyLength;
    }

    public int totalBytes() {
        return HEADER_BYTES + stampLength + bodyLength;
    }

    /** Returns the memory that holds the body at {@link #bodyOffset}. */
    public MemorySegment memory() {
        return memory;
    }

    long offset() {
        return offset;
    }

    public long bodyOffset() {
        return offset + HEADER_BYTES + stampLength;
    }

    /** Returns the offset of the key, or of a row's ID, in {@link #memory}. */
    public long keyOffset() {
        return bodyOffset() + (type().isChange() ? 1 + Varint.size(keyLength()) : 0);
    }

    /** Returns a copy of the key, or of a row's ID. */
    public byte[] key() {
        return copy(keyOffset(), keyLength());
    }

    /** Returns a verified heap copy, which outlives the snapshot. */
    public StoredRecord copyToHeap() {
        loadBody(0, bodyLength);
        byte[] copy = copy(offset, totalBytes());
        verifyBody(0, bodyLength);
        return new StoredRecord(MemorySegment.ofArray(copy), 0);
    }

    /** Returns a verified copy of the body. */
    public byte[] body() {
        byte[] body = new byte[bodyLength];
        copyBody(body, 0);
        return body;
    }

    /** Copies the body into an array and verifies it. */
    public void copyBody(byte[] target, int targetOffset) {
        loadBody(0, bodyLength);
        MemorySegment.copy(memory, ValueLayout.JAVA_BYTE, bodyOffset(), target, targetOffset, bodyLength);
        verifyBody(0, bodyLength);
    }

    /** Returns a verified copy of a row's content. */
    public byte[] content() {
        int prefix = prefixLength();
        loadBody(0, bodyLength);
        byte[] content = copy(bodyOffset() + prefix, bodyLength - prefix);
        verifyBody(prefix, content.length);
        return content;
    }

    private byte[] copy(long start, int length) {
        byte[] bytes = new byte[length];
        MemorySegment.copy(memory, ValueLayout.JAVA_BYTE, start, bytes, 0, length);
        return bytes;
    }

    /** The segment that holds a record. Verification throws as {@link StoredRecord#verifyBody} does. */
    public interface Source {
        /** Brings the bytes in {@code [from, to)} into the page cache. */
        void load(long from, long to);

        /** Verifies the record at an offset, except for a large value. */
        void verifyRecord(long offset);

        /** Verifies the bytes in {@code [from, to)}. */
        void verifyBlocks(long from, long to);
    }

    /**
     * The checksum in the header of a put or tombstone, which lets a read verify one record without its frame.
     * Thread-safe.
     *
     * <p>It is the low 24 bits of a CRC32C, combined with the record's type and address. 24 bits detect every change
     * of one byte in up to 64 KiB.
     *
     * <p>It covers the whole record, except the value of a {@linkplain #isLarge large} one: most reads of such a record
     * need only the key. A mismatch does not prove corruption, as the record may be a row, which has no checksum;
     * {@code BlockChecksums} decides.
     */
    public static final class RecordChecksum {
        private static final int MAX_SMALL_BODY_BYTES = 4096;

        /** The tag and length that precede a value. */
        private static final int MAX_VALUE_HEADER_BYTES = 6;

        private static final long ADDRESS_HASH = 0x9e3779b97f4a7c15L;

        /** Copying a record is cheaper than the four objects of a buffer that views it. */
        private static final ThreadLocal<byte[]> SCRATCH = ThreadLocal.withInitial(() -> new byte[1024]);

        private RecordChecksum() {}

        /** Returns whether the value of a record with this body length is excluded from the checksum. */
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
            return Math.min(
                    limit, offset + StoredRecord.HEADER_BYTES + stampLength(memory, offset) + Math.max(0, covered));
        }

        /** Stores the checksum of a complete change. */
        static void write(MemorySegment memory, long offset, long address) {
            long end = coveredEnd(memory, offset, memory.byteSize());
            memory.set(StoredRecord.INT, offset, firstWord(memory, offset, end, address));
        }

        /** Returns whether the record has a checksum that matches its bytes up to {@link #coveredEnd}. */
        public static boolean matches(MemorySegment memory, long offset, long end, long address) {
            int stored = memory.get(StoredRecord.INT, offset);
            return stored >>> Byte.SIZE != 0 && stored == firstWord(memory, offset, end, address);
        }

        /** Returns the first four bytes of the record as they should be: its type, then the checksum. */
        private static int firstWord(MemorySegment memory, long offset, long end, long address) {
            CRC32C crc = new CRC32C();
            byte[] scratch = SCRATCH.get();
            for (long from = offset + Integer.BYTES; from < end; from += scratch.length) {
                int length = (int) Math.min(scratch.length, end - from);
                MemorySegment.copy(memory, ValueLayout.JAVA_BYTE, from, scratch, 0, length);
                crc.update(scratch, 0, length);
            }
            int type = Byte.toUnsignedInt(memory.get(ValueLayout.JAVA_BYTE, offset));
            int checksum = (int) crc.getValue() ^ type ^ (int) ((address * ADDRESS_HASH) >>> Integer.SIZE);
            return checksum << Byte.SIZE | type;
        }
    }
}
