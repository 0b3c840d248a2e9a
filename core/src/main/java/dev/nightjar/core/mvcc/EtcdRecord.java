/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import dev.nightjar.core.storage.RecordType;
import dev.nightjar.core.storage.StoredRecord;
import dev.nightjar.core.storage.Varint;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * A change in the form in which etcd stores it. Immutable; any thread; valid while its snapshot is open.
 *
 * <pre>
 *   a put       RevisionKey    KeyValue: key, create, mod, version, value, lease
 *   a delete    RevisionKey    KeyValue: key
 * </pre>
 *
 * Our own records differ from this in two ways: the lease stands before the value, and a tombstone has its revision
 * inside. So the value is put together from three parts of ours.
 */
public final class EtcdRecord {

    private static final byte TAG_LEASE = 0x30;

    private final long revision;
    private final int sub;
    private final boolean tombstone;
    private final @Nullable StoredRecord record;

    // The parts: from the start to the lease, from the value to the end, from the lease to the value.
    private final MemorySegment memory;
    private final long start;
    private final long leaseStart;
    private final long valueStart;
    private final long end;

    EtcdRecord(StoredRecord change) {
        record = change;
        revision = change.revision();
        sub = change.sub();
        tombstone = change.type() == RecordType.TOMBSTONE;
        memory = change.memory();
        start = change.bodyOffset();
        long keyEnd = change.keyOffset() + change.keyLength();
        valueStart = tombstone ? keyEnd : start + change.prefixLength();
        leaseStart = leaseStart(memory, keyEnd, valueStart);
        end = tombstone ? keyEnd : start + change.bodyLength();
    }

    /** What etcd writes when it raises the revision without a change: a put of nothing. */
    EtcdRecord(long raisedRevision) {
        record = null;
        revision = raisedRevision;
        sub = 0;
        tombstone = false;
        memory = MemorySegment.NULL;
        start = 0;
        leaseStart = 0;
        valueStart = 0;
        end = 0;
    }

    /** Where the lease, the last number before the value, stands; the value's start if there is none. */
    private static long leaseStart(MemorySegment memory, long numbersStart, long valueStart) {
        long at = numbersStart;
        while (at < valueStart && memory.get(ValueLayout.JAVA_BYTE, at) != TAG_LEASE) {
            at += 1 + Varint.size(Varint.read(memory, at + 1));
        }
        return at;
    }

    public long revision() {
        return revision;
    }

    /** The key under which etcd keeps the change. */
    public byte[] key() {
        return new RevisionKey(revision, sub, tombstone).bytes();
    }

    public int valueLength() {
        return (int) (end - start);
    }

    /** Writes the value to a place in {@code target}. */
    public void writeValue(byte[] target, int at) {
        MemorySegment to = MemorySegment.ofArray(target);
        long next = at;
        next = copy(start, leaseStart, to, next);
        next = copy(valueStart, end, to, next);
        copy(leaseStart, valueStart, to, next);
        verify();
    }

    private void verify() {
        if (record != null) {
            record.verifyBody(0, record.bodyLength());
        }
    }

    private long copy(long from, long to, MemorySegment target, long at) {
        MemorySegment.copy(memory, from, target, at, to - from);
        return at + to - from;
    }

    /** Shows the parts of the value in their order. */
    void showValue(Parts parts) {
        parts.part(memory, start, leaseStart);
        parts.part(memory, valueStart, end);
        parts.part(memory, leaseStart, valueStart);
        verify();
    }

    /** Takes a part of a value. */
    interface Parts {
        void part(MemorySegment memory, long from, long to);
    }

    /**
     * The key under which etcd keeps a change; it notes a compaction in the same form. Immutable.
     *
     * <pre>
     *   a put       main revision (8) '_' sub revision (8)
     *   a delete    main revision (8) '_' sub revision (8) 't'
     * </pre>
     *
     * Numbers are big-endian.
     */
    public record RevisionKey(long revision, long sub, boolean tombstone) {

        private static final int PUT_BYTES = 17;
        private static final int TOMBSTONE_BYTES = 18;

        /** @throws IOException if it is none */
        public static RevisionKey parse(byte[] key) throws IOException {
            boolean tombstone = key.length == TOMBSTONE_BYTES;
            if ((!tombstone && key.length != PUT_BYTES)
                    || key[Long.BYTES] != '_'
                    || (tombstone && key[PUT_BYTES] != 't')) {
                throw new IOException("the file is damaged: a change has no revision");
            }
            ByteBuffer numbers = ByteBuffer.wrap(key);
            return new RevisionKey(numbers.getLong(0), numbers.getLong(Long.BYTES + 1), tombstone);
        }

        public byte[] bytes() {
            byte[] key = new byte[tombstone ? TOMBSTONE_BYTES : PUT_BYTES];
            ByteBuffer.wrap(key).putLong(revision).put((byte) '_').putLong(sub);
            if (tombstone) {
                key[PUT_BYTES] = 't';
            }
            return key;
        }
    }
}
