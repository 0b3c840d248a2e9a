/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.lease;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import dev.nightjar.mvcc.rows.Row;
import dev.nightjar.mvcc.rows.RowTable;
import dev.nightjar.mvcc.rows.RowTypes;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.Iterator;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The leases by ID. The table also serves as the store's lease rows, which avoids a second copy of each lease. The
 * apply thread changes it through the store; any thread may read it.
 *
 * <pre>
 *   row ID   lease ID (8 bytes)
 *   body     TTL in seconds (varint) | lease clock time of the grant or the last logged renewal (varint)
 * </pre>
 */
public final class LeaseTable implements RowTable {
    /** A lease, its boxed id and its map entry. */
    public static final int LEASE_BYTES = 104;

    /** The header and padding of a key's array. */
    private static final int ARRAY_BYTES = 20;

    /** What a key takes besides its bytes, if its lease has many. */
    public static final int KEY_OVERHEAD_BYTES = ARRAY_BYTES + Lease.NODE_BYTES;

    private final ConcurrentHashMap<Long, Lease> leases = new ConcurrentHashMap<>();
    private final AtomicLong attachedBytes = new AtomicLong();
    private final AtomicLong longLeases = new AtomicLong();
    private final AtomicLong heldLeases = new AtomicLong();
    private final AtomicLong unknownTtls = new AtomicLong();

    /** Returns the least heap that this many leases and attached keys take, without the bytes of the keys. */
    public static long minHeapBytes(long leases, long keys) {
        return leases * LEASE_BYTES + keys * ARRAY_BYTES + Math.max(0, keys - leases) * Lease.NODE_BYTES;
    }

    void attach(Lease lease, byte[] key) {
        long before = lease.keySetBytes();
        lease.attach(key);
        attachedBytes.addAndGet(lease.keySetBytes() - before + ARRAY_BYTES + key.length);
    }

    void detach(Lease lease, byte[] key) {
        long before = lease.keySetBytes();
        lease.detach(key);
        attachedBytes.addAndGet(lease.keySetBytes() - before - ARRAY_BYTES - key.length);
    }

    long heapBytes() {
        return leases.mappingCount() * LEASE_BYTES + attachedBytes.get();
    }

    @Override
    public int type() {
        return RowTypes.LEASE;
    }

    @Nullable
    Lease find(long id) {
        return leases.get(id);
    }

    Collection<Lease> all() {
        return leases.values();
    }

    static byte[] encodeId(long id) {
        return ByteBuffer.allocate(Long.BYTES).putLong(id).array();
    }

    public static byte[] encodeBody(long ttlSeconds, long recordedMillis) {
        int length = CodedOutputStream.computeUInt64SizeNoTag(ttlSeconds)
                + CodedOutputStream.computeUInt64SizeNoTag(recordedMillis);
        byte[] body = new byte[length];
        try {
            CodedOutputStream out = CodedOutputStream.newInstance(body);
            out.writeUInt64NoTag(ttlSeconds);
            out.writeUInt64NoTag(recordedMillis);
            return body;
        } catch (IOException e) {
            throw new UncheckedIOException("failed to encode a lease row", e);
        }
    }

    private static byte @Nullable [] body(@Nullable Lease lease) {
        return lease == null ? null : encodeBody(lease.ttlSeconds(), lease.recordedMillis());
    }

    static long decodeId(byte[] id) {
        return ByteBuffer.wrap(id).getLong();
    }

    @Override
    public byte @Nullable [] get(byte[] id) {
        return body(find(decodeId(id)));
    }

    @Override
    public byte @Nullable [] put(byte[] id, byte[] body) {
        long ttlSeconds;
        long recordedMillis;
        try {
            CodedInputStream in = CodedInputStream.newInstance(body);
            ttlSeconds = in.readUInt64();
            recordedMillis = in.readUInt64();
        } catch (IOException e) {
            throw new IllegalStateException("malformed lease row", e);
        }
        Lease existing = find(decodeId(id));
        byte[] before = body(existing);
        if (existing != null && existing.ttlSeconds() == ttlSeconds) {
            count(existing, -1);
            existing.record(recordedMillis);
            count(existing, 1);
        } else {
            Lease lease = new Lease(decodeId(id), ttlSeconds, recordedMillis);
            if (existing != null) {
                lease.adoptKeys(existing);
            }
            leases.put(lease.boxedId(), lease);
            count(existing, -1);
            count(lease, 1);
        }
        return before;
    }

    @Override
    public byte @Nullable [] remove(byte[] id) {
        Lease removed = leases.remove(decodeId(id));
        count(removed, -1);
        return body(removed);
    }

    private void count(@Nullable Lease lease, int change) {
        if (lease != null && lease.isLong()) {
            longLeases.addAndGet(change);
        }
        if (lease != null && lease.isHeld()) {
            heldLeases.addAndGet(change);
            unknownTtls.addAndGet(lease.hasUnknownTtl() ? change : 0);
        }
    }

    long heldCount() {
        return heldLeases.get();
    }

    long unknownTtlCount() {
        return unknownTtls.get();
    }

    boolean hasLongLeases() {
        return longLeases.get() > 0;
    }

    @Override
    public Iterator<Row> rows() {
        return leases.values().stream()
                .map(lease -> new Row(
                        RowTypes.LEASE, encodeId(lease.id()), encodeBody(lease.ttlSeconds(), lease.recordedMillis())))
                .iterator();
    }
}
