/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.hash;

import dev.nightjar.mvcc.rows.RowTypes;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;

/**
 * A running checksum of all changes that a backup holds: keys, leases, users and roles, in the order in which they were
 * applied. Members have the same digest at the same Raft index, however they have batched, compacted or restarted. It
 * detects accidents, not forgery. The function is part of the archive's format. Stateless.
 *
 * <p>Each step is a permutation of the digest (apart from skipping {@link #NONE}), so two histories that differ in one
 * change keep different digests through all changes that they share afterwards.
 */
public final class HistoryDigest {
    /** The digest before the first log entry, and in the data of release 0.3.0. No change alters it. */
    public static final int NONE = 0;

    /** The part of the auth settings that is backed up: whether authentication is enabled, and the auth revision. */
    public static final int AUTH_BYTES = 1 + Long.BYTES;

    // Tags that differ from all row types.
    private static final int PUT = -1;
    private static final int DELETE = -2;
    private static final int RAISE = -3;

    /** Odd, so that the multiplication loses nothing. */
    private static final int MULTIPLIER = 0x9e3779b1;

    private HistoryDigest() {}

    /** @param keyValue the stored {@code KeyValue}, which includes the revision; it is consumed */
    public static int afterChange(int digest, boolean delete, ByteBuffer keyValue) {
        return add(digest, delete ? DELETE : PUT, keyValue);
    }

    public static int afterRaise(int digest, long revision) {
        return add(digest, RAISE, ByteBuffer.allocate(Long.BYTES).putLong(0, revision));
    }

    /**
     * Adds the part of a row that a backup holds, if any.
     *
     * @param body empty if the row is removed
     */
    public static int afterRow(int digest, int type, byte[] id, byte[] body) {
        return switch (type) {
            case RowTypes.USER, RowTypes.ROLE -> addRow(digest, type, id, body, body.length);
            case RowTypes.AUTH_SETTINGS -> addRow(digest, type, id, body, AUTH_BYTES);
            case RowTypes.LEASE -> addRow(digest, type, id, body, ttlLength(body));
            case RowTypes.RAISED_REVISION ->
                afterRaise(digest, ByteBuffer.wrap(body).getLong());
            default -> digest;
        };
    }

    /** The row of a lease starts with its TTL as a varint. */
    private static int ttlLength(byte[] body) {
        int length = 0;
        while (length < body.length && body[length] < 0) {
            length++;
        }
        return length + 1;
    }

    /** Adds a row of any type, with at most {@code maxBytes} of its body. */
    public static int addRow(int digest, int type, byte[] id, byte[] body, int maxBytes) {
        return add(
                add(digest, type, ByteBuffer.wrap(id)),
                type,
                ByteBuffer.wrap(body, 0, Math.min(maxBytes, body.length)));
    }

    private static int add(int digest, int tag, ByteBuffer bytes) {
        if (digest == NONE) {
            return NONE;
        }
        CRC32C crc = new CRC32C();
        crc.update(bytes);
        return of(Integer.rotateLeft((digest + tag) * MULTIPLIER, 15) ^ (int) crc.getValue());
    }

    /** Turns any number into a digest other than {@link #NONE}. */
    public static int of(int value) {
        return value == NONE ? 1 : value;
    }
}
