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
 * A change in etcd's storage format, as used in hashes and backups. Immutable; valid while the read that produced it is
 * open.
 *
 * <pre>
 *             bucket key     bucket value
 *   put       RevisionKey    KeyValue: key, create, mod, version, value, lease
 *   delete    RevisionKey    KeyValue: key
 * </pre>
 * Our records differ in two ways: the lease precedes the value, and a tombstone contains its revision. The bucket value
 * is therefore assembled from three slices of the record.
 */
public final class EtcdRecord {

    private static final byte TAG_LEASE = 0x30;

    private final long revision;
    private final int sub;
    private final boolean tombstone;
    private final @Nullable StoredRecord record;

    // The slices, in etcd's order: [start, leaseStart), [valueStart, end), [leaseStart, valueStart).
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

    /** Creates the empty put that etcd writes when a restore raises the revision. */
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

    /** Returns the offset of the lease field, or {@code valueStart} if there is none. */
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

    /** Returns the bucket key. */
    public byte[] key() {
        return new RevisionKey(revision, sub, tombstone).bytes();
    }

    public int valueLength() {
        return (int) (end - start);
    }

    /** Copies the bucket value into {@code target} at the given offset. */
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
     * The bucket key of a change in etcd, which stores compaction revisions in the same format.
     *
     * <pre>
     *   put       main revision (8) '_' sub revision (8)
     *   delete    main revision (8) '_' sub revision (8) 't'
     * </pre>
     * Numbers are big-endian.
     */
    public record RevisionKey(long revision, long sub, boolean tombstone) {

        private static final int PUT_BYTES = 17;
        private static final int TOMBSTONE_BYTES = 18;

        /**
         * Parses a bucket key.
         *
         * @throws IOException if the key is malformed
         */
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
