/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.hash;

import dev.nightjar.mvcc.index.ChangeWord;
import dev.nightjar.mvcc.index.KeyIndex;
import dev.nightjar.mvcc.read.ReadScope;
import dev.nightjar.mvcc.stamp.Stamp;
import dev.nightjar.mvcc.storage.RecordStore;
import dev.nightjar.mvcc.storage.RecordType;
import dev.nightjar.mvcc.storage.StoredRecord;
import dev.nightjar.mvcc.storage.Varint;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.Checksum;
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

    private EtcdRecord(StoredRecord change) {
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
    private EtcdRecord(long raisedRevision) {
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
    private static long leaseStart(MemorySegment memory, long fieldsStart, long valueStart) {
        long offset = fieldsStart;
        while (offset < valueStart && memory.get(ValueLayout.JAVA_BYTE, offset) != TAG_LEASE) {
            offset += 1 + Varint.size(Varint.read(memory, offset + 1));
        }
        return offset;
    }

    public long revision() {
        return revision;
    }

    public Stamp storedStamp() {
        return record == null ? Stamp.NONE : record.stamp();
    }

    /** Returns the bucket key. */
    public byte[] key() {
        return new RevisionKey(revision, sub, tombstone).bytes();
    }

    public int valueLength() {
        return (int) (end - start);
    }

    /** Copies the bucket value into {@code target} at the given offset. */
    public void writeValue(byte[] target, int offset) {
        load();
        MemorySegment to = MemorySegment.ofArray(target);
        long next = offset;
        next = copy(start, leaseStart, to, next);
        next = copy(valueStart, end, to, next);
        copy(leaseStart, valueStart, to, next);
        verify();
    }

    private void load() {
        if (record != null) {
            record.loadBody(0, record.bodyLength());
        }
    }

    private void verify() {
        if (record != null) {
            record.verifyBody(0, record.bodyLength());
        }
    }

    private long copy(long from, long to, MemorySegment target, long offset) {
        MemorySegment.copy(memory, from, target, offset, to - from);
        return offset + to - from;
    }

    /** Adds the bucket key and value to a checksum, copying through {@code buffer}. */
    void updateChecksum(Checksum checksum, byte[] buffer) {
        load();
        checksum.update(key());
        updateChecksum(checksum, buffer, start, leaseStart);
        updateChecksum(checksum, buffer, valueStart, end);
        updateChecksum(checksum, buffer, leaseStart, valueStart);
        verify();
    }

    private void updateChecksum(Checksum checksum, byte[] buffer, long from, long to) {
        for (long offset = from; offset < to; offset += buffer.length) {
            int length = (int) Math.min(buffer.length, to - offset);
            MemorySegment.copy(memory, ValueLayout.JAVA_BYTE, offset, buffer, 0, length);
            checksum.update(buffer, 0, length);
        }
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
                throw new IOException("the file is corrupt: invalid revision key");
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

    /**
     * Iterates over the history that etcd would have after a compaction, regardless of how far our physical compaction
     * has progressed. Not thread-safe.
     *
     * <p>Returns, in revision order, the puts at or below a bound that are still their key's newest change at a given
     * revision, followed by all changes above the bound.
     */
    public static final class Scanner {

        /** Ends a batch of large values early. */
        private static final int MAX_BATCH_BYTES = 64 << 10;

        /** Keys looked up per acquisition of the index's read lock. */
        static final int MAX_BATCH_RECORDS = 32;

        private final KeyIndex index;
        private final RecordStore.Cursor changes;
        private final long bound;
        private final long visibleAt;

        /** The raised revision if its record is still to be returned, otherwise 0. */
        private long raisedRevision;

        /** Whether to include deletes at the bound. Hashes omit them, but a watch can start there. */
        private final boolean includeDeletesAtBound;

        private final List<StoredRecord> candidates = new ArrayList<>(MAX_BATCH_RECORDS);
        private final List<EtcdRecord> batch = new ArrayList<>(MAX_BATCH_RECORDS + 1);
        private @Nullable StoredRecord next;
        private long scannedBytes;
        private long scannedRecords;

        /**
         * Creates a scanner.
         *
         * @param changes the log from its beginning
         * @param bound changes at or below this revision are returned only if they are visible at {@code visibleAt}
         * @param visibleAt must stay readable in the index for the duration of the scan
         */
        public Scanner(
                ReadScope scope,
                RecordStore.Cursor changes,
                long bound,
                long visibleAt,
                boolean includeDeletesAtBound) {
            this.index = scope.index();
            this.changes = changes;
            this.bound = bound;
            this.visibleAt = visibleAt;
            this.includeDeletesAtBound = includeDeletesAtBound;
            this.raisedRevision = scope.raisedRevision();
            this.next = changes.next();
        }

        public boolean isDone() {
            return next == null && raisedRevision == 0;
        }

        /** Returns the revision of the next change to scan, or {@link Long#MAX_VALUE} if there is none. */
        long nextRevision() {
            return next == null ? Long.MAX_VALUE : next.revision();
        }

        long scannedBytes() {
            return scannedBytes;
        }

        long scannedRecords() {
            return scannedRecords;
        }

        /** Returns the next batch, which may be empty and is valid until the next call. */
        public List<EtcdRecord> next() {
            candidates.clear();
            batch.clear();
            boolean belowBound = next != null && next.revision() <= bound;
            long endBytes = scannedBytes + MAX_BATCH_BYTES;
            StoredRecord change = next;
            while (change != null
                    && candidates.size() < MAX_BATCH_RECORDS
                    && scannedBytes < endBytes
                    && (change.revision() <= bound) == belowBound) {
                candidates.add(change);
                scannedBytes += change.totalBytes();
                scannedRecords++;
                change = changes.next();
            }
            next = change;
            if (belowBound) {
                removeSuperseded();
            }
            for (StoredRecord record : candidates) {
                addRaised(record.revision());
                batch.add(new EtcdRecord(record));
            }
            if (change == null) {
                addRaised(Long.MAX_VALUE);
            }
            return batch;
        }

        private void addRaised(long nextRevision) {
            if (raisedRevision != 0 && raisedRevision < nextRevision) {
                batch.add(new EtcdRecord(raisedRevision));
                raisedRevision = 0;
            }
        }

        private void removeSuperseded() {
            List<byte[]> keys = candidates.stream().map(StoredRecord::key).toList();
            int count = 0;
            long stamp = index.lock().readLock();
            try {
                for (int i = 0; i < keys.size(); i++) {
                    StoredRecord change = candidates.get(i);
                    if (isKept(change, keys.get(i))) {
                        candidates.set(count++, change);
                    }
                }
            } finally {
                index.lock().unlockRead(stamp);
            }
            candidates.subList(count, candidates.size()).clear();
        }

        private boolean isKept(StoredRecord change, byte[] key) {
            if (change.type() == RecordType.TOMBSTONE) {
                return includeDeletesAtBound && change.revision() == bound;
            }
            long newest = index.wordOf(key, visibleAt);
            return !ChangeWord.isTombstone(newest) && ChangeWord.revision(newest) == change.revision();
        }
    }
}
