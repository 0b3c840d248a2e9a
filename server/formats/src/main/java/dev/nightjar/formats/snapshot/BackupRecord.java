/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.formats.snapshot;

import dev.nightjar.mvcc.hash.HistoryDigest;
import dev.nightjar.mvcc.rows.RowTypes;
import dev.nightjar.mvcc.stamp.Stamp;
import dev.nightjar.state.lease.LeaseTable;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * One change of the state that a continuous backup preserves.
 *
 * @param revision 0 for a lease, user or role, unless its command has also created a revision
 * @param sub the position of a put or delete in its transaction
 * @param key the ID of a lease or the name of a user or role; otherwise empty
 * @param value empty if a lease, user or role is removed
 */
public record BackupRecord(Kind kind, long revision, int sub, Stamp stamp, byte[] key, byte[] value) {
    static final byte[] EMPTY = {};

    /** The type of the value. */
    public enum Kind {
        /** A {@code KeyValue}. */
        PUT,
        /** A {@code KeyValue}, of which only the key matters. */
        DELETE,
        /** No value: a restore or a forced cluster has raised the revision and compacted all earlier ones. */
        RAISE,
        /** etcd's {@code leasepb.Lease}. */
        LEASE,
        /** An {@code authpb.User}. */
        USER,
        /** An {@code authpb.Role}. */
        ROLE,
        /** Whether authentication is enabled (1 byte), and the auth revision (8 bytes, big-endian). */
        AUTH
    }

    public static BackupRecord raise(long revision, Stamp stamp) {
        return new BackupRecord(Kind.RAISE, revision, 0, stamp, EMPTY, EMPTY);
    }

    /** Returns whether this record creates its revision. */
    public boolean isRevision() {
        return kind == Kind.PUT || kind == Kind.DELETE || kind == Kind.RAISE;
    }

    /** Returns the {@link HistoryDigest} after this record of a delta, given the one before it. */
    public int addTo(int digest) throws IOException {
        return switch (kind) {
            case PUT, DELETE -> HistoryDigest.afterChange(digest, kind == Kind.DELETE, ByteBuffer.wrap(value));
            case RAISE -> HistoryDigest.afterRaise(digest, revision);
            case LEASE ->
                HistoryDigest.afterRow(
                        digest,
                        RowTypes.LEASE,
                        key,
                        value.length == 0
                                ? value
                                : LeaseTable.encodeBody(StoredLease.parse(value).ttlSeconds(), 0));
            case USER -> HistoryDigest.afterRow(digest, RowTypes.USER, key, value);
            case ROLE -> HistoryDigest.afterRow(digest, RowTypes.ROLE, key, value);
            case AUTH -> HistoryDigest.afterRow(digest, RowTypes.AUTH_SETTINGS, key, value);
        };
    }

    /** A sequence of records. Not thread-safe. */
    @FunctionalInterface
    public interface Cursor {
        /** Returns the next record, or null at the end. */
        @Nullable
        BackupRecord next() throws IOException;
    }
}
