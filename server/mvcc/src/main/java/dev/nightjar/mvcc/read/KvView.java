/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.read;

import dev.nightjar.mvcc.storage.StoredRecord;
import dev.nightjar.mvcc.storage.Varint;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;

/**
 * A zero-copy view of a stored KeyValue message. Immutable. The view and the buffers it returns are valid until the
 * read that produced it ends.
 *
 * <p>The encoded fields are key, create_revision, mod_revision, version, lease (if not 0) and value (if not empty), in
 * that order. Numbers are decoded on demand. Every method that exposes the value verifies its checksum.
 */
public final class KvView {

    private static final byte TAG_CREATE = 0x10;
    private static final byte TAG_VERSION = 0x20;
    private static final byte TAG_LEASE = 0x30;

    private final StoredRecord record;
    private final MemorySegment memory;
    private final long start;
    private final long modRevision;
    private final int keyLength;
    private final int prefixLength;
    private final int length;

    public KvView(StoredRecord record) {
        this.record = record;
        this.memory = record.memory();
        this.start = record.bodyOffset();
        this.modRevision = record.revision();
        this.keyLength = record.keyLength();
        this.prefixLength = record.prefixLength();
        this.length = record.bodyLength();
    }

    KvView copyToHeap() {
        return new KvView(record.copyToHeap());
    }

    public long createRevision() {
        return varintField(TAG_CREATE);
    }

    public long modRevision() {
        return modRevision;
    }

    public long version() {
        return varintField(TAG_VERSION);
    }

    /** Returns the id of the key's lease, or 0 if it has none. */
    public long lease() {
        return varintField(TAG_LEASE);
    }

    /** Returns a copy of the key. */
    public byte[] key() {
        byte[] key = new byte[keyLength];
        MemorySegment.copy(memory, ValueLayout.JAVA_BYTE, start + 1 + Varint.size(keyLength), key, 0, keyLength);
        return key;
    }

    public int valueLength() {
        return prefixLength == length ? 0 : (int) Varint.read(memory, start + prefixLength + 1);
    }

    /** Returns the value as a read-only buffer. */
    public ByteBuffer value() {
        int valueLength = valueLength();
        return slice(length - valueLength, valueLength);
    }

    /** Returns the length of the encoded KeyValue. */
    public int encodedLength() {
        return length;
    }

    /** Returns the length of the encoded KeyValue without its value field. */
    public int encodedLengthWithoutValue() {
        return prefixLength;
    }

    /** Returns the encoded KeyValue as a read-only buffer. */
    public ByteBuffer encoded() {
        return slice(0, length);
    }

    /** Returns the encoded KeyValue without its value field as a read-only buffer. */
    public ByteBuffer encodedWithoutValue() {
        return slice(0, prefixLength);
    }

    /** Returns a copy of the encoded KeyValue, optionally without its value field. */
    public byte[] toByteArray(boolean withoutValue) {
        byte[] copy = new byte[withoutValue ? prefixLength : length];
        record.loadBody(0, copy.length);
        MemorySegment.copy(memory, ValueLayout.JAVA_BYTE, start, copy, 0, copy.length);
        record.verifyBody(0, copy.length);
        return copy;
    }

    /** Compares values as unsigned bytes. */
    public int compareValue(KvView other) {
        int ownLength = valueLength();
        int otherLength = other.valueLength();
        long from = start + length - ownLength;
        long otherFrom = other.start + other.length - otherLength;
        record.loadBody(length - ownLength, Math.min(ownLength, otherLength));
        other.record.loadBody(other.length - otherLength, Math.min(ownLength, otherLength));
        long offset = MemorySegment.mismatch(
                memory, from, from + ownLength, other.memory, otherFrom, otherFrom + otherLength);
        record.verifyBody(length - ownLength, (int) (offset < 0 ? ownLength : Math.min(offset + 1, ownLength)));
        other.record.verifyBody(
                other.length - otherLength, (int) (offset < 0 ? otherLength : Math.min(offset + 1, otherLength)));
        if (offset < 0 || offset == ownLength || offset == otherLength) {
            return Integer.compare(ownLength, otherLength);
        }
        return Integer.compare(
                memory.get(ValueLayout.JAVA_BYTE, from + offset) & 0xff,
                other.memory.get(ValueLayout.JAVA_BYTE, otherFrom + offset) & 0xff);
    }

    /** Returns the first eight bytes of the value as a sort key that is consistent with {@link #compareValue}. */
    long valueHead() {
        int valueLength = valueLength();
        long from = start + length - valueLength;
        record.loadBody(length - valueLength, Math.min(Long.BYTES, valueLength));
        long head = 0;
        for (int i = 0; i < Long.BYTES; i++) {
            head = head << Byte.SIZE | (i < valueLength ? memory.get(ValueLayout.JAVA_BYTE, from + i) & 0xff : 0);
        }
        record.verifyBody(length - valueLength, Math.min(Long.BYTES, valueLength));
        return head ^ Long.MIN_VALUE;
    }

    private ByteBuffer slice(int from, int count) {
        record.verifyBody(from, count);
        return memory.asSlice(start + from, count).asByteBuffer().asReadOnlyBuffer();
    }

    /** Returns the varint field with the given tag, or 0 if it is absent. */
    private long varintField(byte tag) {
        long offset = start + 1 + Varint.size(keyLength) + keyLength;
        long end = start + prefixLength;
        while (offset < end) {
            long value = Varint.read(memory, offset + 1);
            if (memory.get(ValueLayout.JAVA_BYTE, offset) == tag) {
                return value;
            }
            offset += 1 + Varint.size(value);
        }
        return 0;
    }
}
