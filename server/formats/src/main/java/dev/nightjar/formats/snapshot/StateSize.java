/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.formats.snapshot;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.WireFormat;
import dev.nightjar.formats.bbolt.Database;
import dev.nightjar.mvcc.index.KeyIndex;
import dev.nightjar.proto.mvccpb.KeyValue;
import dev.nightjar.state.lease.LeaseTable;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.Map;
import java.util.TreeMap;
import java.util.zip.CRC32C;

/**
 * The memory that a store with the content of an etcd database needs.
 *
 * @param heapBytes for leases, leased keys and long keys
 * @param indexBytes for the key index if its pages are full, which they never all are
 */
public record StateSize(long heapBytes, long indexBytes) {
    /** Keeps the error near 1%. */
    private static final int MAX_SAMPLE_KEYS = 16_384;

    private static final int MAX_SAMPLE_BYTES = 4 << 20;

    /** Estimates it from a sample of the keys, in constant memory and without reading values. */
    public static StateSize estimate(Database database) throws IOException {
        long[] leases = {0};
        database.read(Buckets.LEASE, (_, _) -> leases[0]++);
        Sample sample = new Sample();
        database.read(Buckets.KEY, (_, value) -> sample.add(value));

        long heap = 0;
        long leasedKeys = 0;
        long index = 0;
        byte[] previous = {};
        for (Map.Entry<byte[], Boolean> entry : sample.leased.entrySet()) {
            byte[] key = entry.getKey();
            boolean isLong = key.length > KeyIndex.MAX_INLINE_KEY_BYTES;
            heap += (entry.getValue() ? key.length : 0) + (isLong ? key.length : 0);
            leasedKeys += entry.getValue() ? sample.divisor : 0;
            // A page stores the common prefix of its keys once.
            index += KeyIndex.MIN_KEY_BYTES + (isLong ? 0 : key.length - Arrays.mismatch(previous, key));
            previous = key;
        }
        long olderRevisions = Math.max(0, sample.records - sample.leased.size() * sample.divisor);
        long histories = Math.min(olderRevisions, sample.leased.size() * sample.divisor);
        return new StateSize(
                LeaseTable.minHeapBytes(leases[0], leasedKeys) + heap * sample.divisor,
                index * sample.divisor
                        + histories * KeyIndex.DELETE_BYTES
                        + olderRevisions * KeyIndex.MIN_REVISION_BYTES);
    }

    /** The keys whose hash is a multiple of a divisor, which grows as needed. */
    private static final class Sample {
        /** Whether the last change of each key has a lease. */
        final TreeMap<byte[], Boolean> leased = new TreeMap<>(Arrays::compareUnsigned);

        long divisor = 1;
        long records;
        private long bytes;

        void add(MemorySegment keyValue) throws IOException {
            byte[] key = {};
            long lease = 0;
            CodedInputStream input = CodedInputStream.newInstance(keyValue.asByteBuffer());
            try {
                for (int tag = input.readTag(); tag != 0; tag = input.readTag()) {
                    switch (WireFormat.getTagFieldNumber(tag)) {
                        case KeyValue.KEY_FIELD_NUMBER -> key = input.readByteArray();
                        case KeyValue.LEASE_FIELD_NUMBER -> lease = input.readInt64();
                        default -> input.skipField(tag);
                    }
                }
            } catch (InvalidProtocolBufferException e) {
                return; // the restore reports it, with its revision
            }
            records++;
            if (key.length > 0 && isSampled(key) && leased.put(key, lease != 0) == null) {
                bytes += key.length;
            }
            while (leased.size() > MAX_SAMPLE_KEYS || (bytes > MAX_SAMPLE_BYTES && leased.size() > 1)) {
                divisor *= 2;
                leased.keySet().removeIf(sampled -> !isSampled(sampled));
                bytes = leased.keySet().stream()
                        .mapToLong(sampled -> sampled.length)
                        .sum();
            }
        }

        private boolean isSampled(byte[] key) {
            CRC32C hash = new CRC32C();
            hash.update(key);
            return hash.getValue() % divisor == 0;
        }
    }
}
