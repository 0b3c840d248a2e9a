/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage;

import dev.nightjar.mvcc.stamp.Stamp;
import dev.nightjar.mvcc.storage.StoredRecord.RecordChecksum;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Builds a frame: the records of one apply batch in their on-disk encoding. Not thread-safe.
 *
 * <p>A frame is written at the address given to {@link #reset}, so each record's {@linkplain RecordAddress address} is
 * known as soon as it is added.
 */
public final class Frame {

    // Tags of mvccpb.KeyValue. The value is encoded last, so that a keys-only response is a prefix of the record.
    private static final byte TAG_KEY = 0x0a;
    private static final byte TAG_CREATE = 0x10;
    private static final byte TAG_MOD = 0x18;
    private static final byte TAG_VERSION = 0x20;
    private static final byte TAG_VALUE = 0x2a;
    private static final byte TAG_LEASE = 0x30;

    /** Maximum size of a tombstone without its key and stamp: the record header, two tags and two varints. */
    public static final int TOMBSTONE_BYTES = StoredRecord.HEADER_BYTES + 1 + 5 + 1 + 10;

    /** Twice the size of a typical full batch. */
    private static final int INITIAL_BYTES = 128 << 10;
    /** A larger buffer is freed after use. Smaller ones count towards the direct memory limit, which may be low. */
    static final int RETAINED_BYTES = 8 << 20;
    /** Offsets within a frame are ints. Exceeding this stops the member, so batches must stay far below it. */
    private static final int MAX_BYTES = Integer.MAX_VALUE - 64;

    private final int maxBytes;
    private final long retainedBytes;
    private final Allocator allocator;
    private final CRC32C crc = new CRC32C();
    private ByteBuffer buffer = allocate(INITIAL_BYTES);
    /**
     * Owns an oversized buffer. Arenas are exempt from the direct memory limit, so a committed batch can be applied
     * with any heap size.
     */
    private @Nullable Arena arena;

    private int length = FrameFormat.HEADER_BYTES;
    private int count;
    private long base;
    private long rowBytes;
    private long rewriteStartAddress;
    private boolean endsRewrite;

    /** Allocates the buffers that exceed the retained size. */
    @FunctionalInterface
    public interface Allocator {
        /** Returns zeroed memory that is valid until the arena is closed. */
        MemorySegment allocate(Arena arena, long bytes);
    }

    /** Creates a frame that uses native memory at any size. */
    public Frame() {
        this(Arena::allocate, RETAINED_BYTES);
    }

    /** @param retainedBytes lowers the size of the largest buffer that is kept for reuse */
    public Frame(Allocator allocator, long retainedBytes) {
        this(MAX_BYTES, allocator, retainedBytes);
    }

    Frame(int maxBytes, Allocator allocator, long retainedBytes) {
        this.retainedBytes = Math.min(RETAINED_BYTES, retainedBytes);
        this.maxBytes = maxBytes;
        this.allocator = allocator;
    }

    /** Discards the records and starts a new frame at an address. */
    public void reset(long newBase) {
        release();
        base = newBase;
        length = FrameFormat.HEADER_BYTES;
        count = 0;
        rowBytes = 0;
        rewriteStartAddress = 0;
        endsRewrite = false;
    }

    /** Frees an oversized buffer, which discards its records. */
    public void release() {
        Arena large = arena;
        if (large != null) {
            arena = null;
            buffer = allocate(INITIAL_BYTES);
            large.close();
        }
    }

    /** Discards the records and gives up the buffer that is kept for reuse. */
    public void shrink() {
        reset(base);
        buffer = allocate(FrameFormat.HEADER_BYTES);
    }

    /** Returns the size of the records that are not changes. */
    public long rowBytes() {
        return rowBytes;
    }

    /** Returns the address of this frame's {@link RecordType#ROWS_REWRITE_BEGIN} record, or 0 if it has none. */
    public long rewriteStartAddress() {
        return rewriteStartAddress;
    }

    /** Returns whether this frame has a {@link RecordType#ROWS_REWRITE_END} record. */
    public boolean endsRewrite() {
        return endsRewrite;
    }

    /** Returns the address of the frame. */
    public long base() {
        return base;
    }

    int capacity() {
        return buffer.capacity();
    }

    public int count() {
        return count;
    }

    /** Returns the size of the header and records in bytes. */
    public int length() {
        return length;
    }

    /** Returns the address of the next record. */
    public long nextAddress() {
        return base + length;
    }

    /** Returns whether an address is in this frame, and therefore not yet on disk. */
    public boolean contains(long address) {
        return address >= base && address < base + length;
    }

    /** Returns a copy of a record in this frame. */
    public StoredRecord read(long address) {
        int pos = Math.toIntExact(address - base);
        byte[] copy = new byte[bodyPosition(pos) - pos + buffer.getInt(pos + StoredRecord.BODY_LENGTH)];
        buffer.get(pos, copy);
        return new StoredRecord(MemorySegment.ofArray(copy), 0);
    }

    /** Returns a copy of the body of a record in this frame. */
    public byte[] body(long address) {
        int pos = Math.toIntExact(address - base);
        byte[] copy = new byte[buffer.getInt(pos + StoredRecord.BODY_LENGTH)];
        buffer.get(bodyPosition(pos), copy);
        return copy;
    }

    /** Like {@link #body} without the copy. The result is valid until the next record is added. */
    public ByteBuffer bodyView(long address) {
        int pos = Math.toIntExact(address - base);
        return buffer.slice(bodyPosition(pos), buffer.getInt(pos + StoredRecord.BODY_LENGTH));
    }

    private int bodyPosition(int record) {
        return record + StoredRecord.HEADER_BYTES + Byte.toUnsignedInt(buffer.get(record + StoredRecord.STAMP_LENGTH));
    }

    /** Returns the body length that {@link #put} would write. */
    public static int putLength(RecordFields fields, byte[] key, int valueLength) {
        return bodyLength(prefixLength(fields, key), valueLength);
    }

    /** Returns the body length of a tombstone. */
    public static int tombstoneLength(byte[] key, long revision) {
        return 1 + Varint.size(key.length) + key.length + 1 + Varint.size(revision);
    }

    private static int bodyLength(int prefixLength, int valueLength) {
        return valueLength == 0
                ? prefixLength
                : Math.addExact(prefixLength, 1 + Varint.size(valueLength) + valueLength);
    }

    private static int prefixLength(RecordFields fields, byte[] key) {
        return 1
                + Varint.size(key.length)
                + key.length
                + (1 + Varint.size(fields.createRevision))
                + (1 + Varint.size(fields.revision))
                + (1 + Varint.size(fields.version))
                + (fields.lease == 0 ? 0 : 1 + Varint.size(fields.lease));
    }

    /** Adds a put. The position of {@code value} is unchanged. */
    public void put(RecordFields fields, byte[] key, ByteBuffer value) {
        int valueLength = value.remaining();
        int prefix = prefixLength(fields, key);
        int body = bodyLength(prefix, valueLength);
        int pos = writeChangeHeader(RecordType.PUT, fields, key.length, prefix, body);
        pos = writeKeyField(pos, key);
        pos = writeVarintField(pos, TAG_CREATE, fields.createRevision);
        pos = writeVarintField(pos, TAG_MOD, fields.revision);
        pos = writeVarintField(pos, TAG_VERSION, fields.version);
        if (fields.lease != 0) {
            pos = writeVarintField(pos, TAG_LEASE, fields.lease);
        }
        if (valueLength != 0) {
            pos = writeVarintField(pos, TAG_VALUE, valueLength);
            buffer.put(pos, value, value.position(), valueLength);
        }
        writeChecksum();
        advance(body);
    }

    public void tombstone(RecordFields fields, byte[] key) {
        int body = tombstoneLength(key, fields.revision);
        int pos = writeChangeHeader(RecordType.TOMBSTONE, fields, key.length, body, body);
        pos = writeKeyField(pos, key);
        writeVarintField(pos, TAG_MOD, fields.revision);
        writeChecksum();
        advance(body);
    }

    /** Adds a metadata row, or its removal if {@code content} is null. */
    public void row(int rowType, byte[] id, byte @Nullable [] content) {
        row(rowType, id, content, Stamp.NONE.encode(), 0);
    }

    /**
     * Adds a row or its removal with an encoded {@link Stamp}.
     *
     * @param revision the revision that the same command has created, or 0
     */
    public void row(int rowType, byte[] id, byte @Nullable [] content, byte[] stamp, long revision) {
        int contentLength = content == null ? 0 : content.length;
        int body = Math.addExact(id.length, contentLength);
        RecordType type = content == null ? RecordType.ROW_REMOVED : RecordType.ROW;
        ensureCapacity(StoredRecord.HEADER_BYTES + (long) stamp.length + body);
        int pos = writeStamp(writeHeader(type, id.length, id.length, body), stamp);
        buffer.putLong(length + StoredRecord.REVISION, revision);
        buffer.putShort(length + StoredRecord.ROW_TYPE, (short) rowType);
        buffer.put(pos, id);
        if (content != null) {
            buffer.put(pos + id.length, content);
        }
        advance(body);
        rowBytes += StoredRecord.HEADER_BYTES + stamp.length + body;
    }

    /** Marks the start of a rewrite of all rows. */
    public void beginRowRewrite() {
        rewriteStartAddress = nextAddress();
        addMarker(RecordType.ROWS_REWRITE_BEGIN);
    }

    /** Marks the end of the rewrite, which makes all rows before its start obsolete. */
    public void endRowRewrite() {
        endsRewrite = true;
        addMarker(RecordType.ROWS_REWRITE_END);
    }

    private void addMarker(RecordType type) {
        writeHeader(type, 0, 0, 0);
        advance(0);
        rowBytes += StoredRecord.HEADER_BYTES;
    }

    /** Adds a copy of a record with a new checksum; the caller must verify the source. */
    public void copy(StoredRecord record) {
        int bytes = record.totalBytes();
        ensureCapacity(bytes);
        MemorySegment.copy(record.memory(), record.offset(), MemorySegment.ofBuffer(buffer), length, bytes);
        if (record.type().isChange()) {

            writeChecksum();
        } else {
            rowBytes += bytes;
        }
        length += bytes;
        count++;
    }

    /** Completes the header and returns the encoded frame. */
    public ByteBuffer seal(FrameInfo info, long syncedPosition, long storeId) {
        FrameFormat.writeHeader(
                buffer, new FrameFormat.Header(length - FrameFormat.HEADER_BYTES, count, info, syncedPosition));
        crc.reset();
        FrameFormat.writeChecksums(buffer, length, crc, new FrameFormat.Origin(storeId, base));
        return buffer.duplicate().limit(length).position(0);
    }

    /** Writes the header fields common to all record types and returns the offset of the body. */
    private int writeHeader(RecordType type, int keyLength, int prefixLength, int bodyLength) {
        ensureCapacity(StoredRecord.HEADER_BYTES + (long) bodyLength);
        int pos = length;
        for (int i = 0; i < StoredRecord.KEY_LENGTH; i += Long.BYTES) {
            buffer.putLong(pos + i, 0);
        }
        buffer.put(pos, type.code());
        buffer.putInt(pos + StoredRecord.KEY_LENGTH, keyLength);
        buffer.putInt(pos + StoredRecord.PREFIX_LENGTH, prefixLength);
        buffer.putInt(pos + StoredRecord.BODY_LENGTH, bodyLength);
        return pos + StoredRecord.HEADER_BYTES;
    }

    /** Writes the header and the stamp of a change, and returns the offset of the body. */
    private int writeChangeHeader(
            RecordType type, RecordFields fields, int keyLength, int prefixLength, int bodyLength) {
        byte[] stamp = fields.stamp;
        ensureCapacity(StoredRecord.HEADER_BYTES + (long) stamp.length + bodyLength);
        int pos = writeHeader(type, keyLength, prefixLength, bodyLength);
        buffer.putInt(length + StoredRecord.SUB, fields.sub);
        buffer.putLong(length + StoredRecord.REVISION, fields.revision);
        buffer.putLong(length + StoredRecord.PREVIOUS_REVISION, fields.previousRevision);
        buffer.putLong(length + StoredRecord.PREVIOUS_ADDRESS, fields.previousAddress);
        return writeStamp(pos, stamp);
    }

    /** Writes the stamp after the header, and returns the offset of the body. */
    private int writeStamp(int pos, byte[] stamp) {
        buffer.put(length + StoredRecord.STAMP_LENGTH, (byte) stamp.length);
        buffer.put(pos, stamp);
        return pos + stamp.length;
    }

    private int writeKeyField(int position, byte[] key) {
        int pos = writeVarintField(position, TAG_KEY, key.length);
        buffer.put(pos, key);
        return pos + key.length;
    }

    private int writeVarintField(int position, byte tag, long value) {
        buffer.put(position, tag);
        return Varint.write(buffer, position + 1, value);
    }

    private void writeChecksum() {
        RecordChecksum.write(MemorySegment.ofBuffer(buffer), length, nextAddress());
    }

    private void advance(int bodyLength) {
        length = bodyPosition(length) + bodyLength;
        count++;
    }

    @SuppressWarnings("MustBeClosedChecker") // closed by release, or when the buffer grows again
    private void ensureCapacity(long bytes) {
        long needed = length + bytes;
        if (needed <= buffer.capacity()) {
            return;
        }
        if (needed > maxBytes) {
            throw new IllegalStateException("frame of more than " + maxBytes + " bytes");
        }
        int capacity = (int) Math.min(maxBytes, Math.max(needed, 2L * buffer.capacity()));
        Arena previousArena = arena;
        arena = capacity > retainedBytes ? Arena.ofShared() : null;
        ByteBuffer larger = arena == null
                ? allocate(capacity)
                : allocator.allocate(arena, capacity).asByteBuffer().order(ByteOrder.LITTLE_ENDIAN);
        larger.put(0, buffer, 0, length);
        buffer = larger;
        if (previousArena != null) {
            previousArena.close();
        }
    }

    private static ByteBuffer allocate(int bytes) {
        return ByteBuffer.allocateDirect(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    /** The fields of a change other than key and value. Mutable, so that the apply thread can reuse one instance. */
    public static final class RecordFields {
        public long revision;
        public int sub;
        /** Revision and address of the key's previous record; both 0 if the key did not exist. */
        public long previousRevision;

        public long previousAddress;

        public long createRevision;
        public long version;
        public long lease;

        /** The encoded {@link Stamp}. */
        public byte[] stamp = Stamp.NONE.encode();
    }
}
