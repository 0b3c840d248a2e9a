/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.formats.snapshot;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.WireFormat;
import dev.nightjar.formats.bbolt.Bucket.Pair;
import dev.nightjar.state.lease.Lease;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.AbstractList;
import java.util.Arrays;
import java.util.List;

/**
 * A lease in etcd's {@code leasepb.Lease} encoding.
 *
 * <p>Its remaining TTL is neither written nor read, so a restored lease has its full TTL. The client may have renewed the
 * lease since the snapshot. Also, unless its checkpoints are enabled, etcd never clears that field, and would use it instead
 * of the TTL for every renewal.
 */
record StoredLease(long id, long ttlSeconds) {

    private static final int ID = 1;
    private static final int TTL = 2;

    /**
     * Returns a compact copy of leases. A slow backup must not hold the leases themselves, which would keep their keys on
     * the heap after they are revoked or replaced by a snapshot.
     */
    static List<StoredLease> copyOf(Lease[] leases) {
        long[] ids = Arrays.stream(leases).mapToLong(Lease::id).toArray();
        long[] ttls = Arrays.stream(leases).mapToLong(Lease::ttlSeconds).toArray();
        return new AbstractList<>() {
            @Override
            public StoredLease get(int index) {
                return new StoredLease(ids[index], ttls[index]);
            }

            @Override
            public int size() {
                return ids.length;
            }
        };
    }

    static StoredLease parse(byte[] value) throws IOException {
        long id = 0;
        long ttl = 0;
        CodedInputStream in = CodedInputStream.newInstance(value);
        for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
            switch (WireFormat.getTagFieldNumber(tag)) {
                case ID -> id = in.readInt64();
                case TTL -> ttl = in.readInt64();
                default -> {
                    var _ = in.skipField(tag);
                }
            }
        }
        return new StoredLease(id, ttl);
    }

    Pair toPair() {
        return Pair.of(ByteBuffer.allocate(Long.BYTES).putLong(id).array(), encode());
    }

    byte[] encode() {
        int length = CodedOutputStream.computeInt64Size(ID, id) + CodedOutputStream.computeInt64Size(TTL, ttlSeconds);
        byte[] value = new byte[length];
        try {
            CodedOutputStream out = CodedOutputStream.newInstance(value);
            out.writeInt64(ID, id);
            out.writeInt64(TTL, ttlSeconds);
            out.checkNoSpaceLeft();
        } catch (IOException e) {
            throw new UncheckedIOException("failed to encode a lease", e);
        }
        return value;
    }
}
