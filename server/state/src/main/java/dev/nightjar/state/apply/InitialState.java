/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.apply;

import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.mvcc.StoreWriter;
import dev.nightjar.mvcc.hash.HistoryDigest;
import dev.nightjar.mvcc.hash.KvHash;
import dev.nightjar.mvcc.rows.Row;
import dev.nightjar.mvcc.rows.RowTypes;
import dev.nightjar.mvcc.stamp.RevisionBump;
import java.nio.ByteBuffer;
import java.util.Iterator;
import org.jspecify.annotations.Nullable;

/**
 * What a store records about the state with which its cluster began. Each initial member writes that state on its own,
 * and Raft assumes without checking that they all have the same. Apply thread only, except for the methods that take a {@link StoreReader}.
 */
public final class InitialState {
    private static final byte[] ID = {};

    private InitialState() {}

    /** Adds a digest of the published state to the current batch. Reads the whole history. */
    public static void recordDigest(StoreWriter store) {
        KvHash keys = store.computeHash(0, () -> false);
        int sum = HistoryDigest.afterRaise(
                HistoryDigest.afterRaise(HistoryDigest.of(keys.hash()), keys.revision()), keys.compactedRevision());
        // Row digests are summed, because leases have no order. Members are skipped because the cluster ID covers them,
        // and times because they are only labels. A deferred bump must exist on all members or on none.
        for (Iterator<Row> rows = store.rows(); rows.hasNext(); ) {
            Row row = rows.next();
            if (row.type() != RowTypes.MEMBER && row.type() != RowTypes.TIME_JUMP) {
                int maxBytes = row.type() == RowTypes.PENDING_BUMP ? 0 : Integer.MAX_VALUE;
                sum += HistoryDigest.addRow(1, row.type(), row.id(), row.body(), maxBytes);
            }
        }
        store.putRow(
                RowTypes.INITIAL_DIGEST,
                ID,
                ByteBuffer.allocate(Integer.BYTES).putInt(HistoryDigest.of(sum)).array());
    }

    /**
     * Returns the digest that {@link #recordDigest} has stored, or {@link HistoryDigest#NONE}. Members that join later
     * receive it with their first snapshot.
     */
    public static int digest(StoreReader store) {
        byte[] row = store.row(RowTypes.INITIAL_DIGEST, ID);
        return row == null ? HistoryDigest.NONE : ByteBuffer.wrap(row).getInt();
    }

    /**
     * Defers the revision bump to a log entry. Members cannot agree on the new revision before they have a log, because
     * each has read the backup at a different time. For the same reason, the content of this row may differ between them.
     */
    public static void deferBump(StoreWriter store, RevisionBump bump) {
        // The last two numbers are unused. Release 0.5.0 has stored write rates there.
        ByteBuffer body =
                ByteBuffer.allocate(4 * Long.BYTES).putLong(bump.highest()).putLong(bump.millis());
        store.putRow(RowTypes.PENDING_BUMP, ID, body.array());
    }

    /** Returns the deferred bump, or null if there is none. The member must propose it before it serves clients. */
    public static @Nullable RevisionBump pendingBump(StoreReader store) {
        byte[] row = store.row(RowTypes.PENDING_BUMP, ID);
        if (row == null) {
            return null;
        }
        ByteBuffer body = ByteBuffer.wrap(row);
        return new RevisionBump(body.getLong(), body.getLong());
    }

    /**
     * Returns the body of a command that bumps the revision. Its last byte makes the bump a part of the backup and its
     * digest. The command of release 0.5.0 lacks that byte, and must be replayed to the same digest as before.
     *
     * @param revision 0 cancels the bump
     */
    public static byte[] encodeBump(long revision) {
        return ByteBuffer.allocate(Long.BYTES + 1)
                .putLong(revision)
                .put((byte) 1)
                .array();
    }

    /**
     * Carries out the deferred bump, or chooses the first revision of a store without changes, unless another member's
     * proposal has done that.
     *
     * @param millis the time of the command
     * @return whether the revision was bumped; the caller must then compact the earlier revisions
     */
    static boolean bump(StoreWriter store, byte[] command, long millis) {
        long revision = ByteBuffer.wrap(command).getLong();
        boolean isDue = pendingBump(store) != null || store.currentRevision() == 1;
        store.removeRow(RowTypes.PENDING_BUMP, ID);
        if (!isDue || revision == 0) {
            return false;
        }
        if (command.length > Long.BYTES) {
            store.setRowTime(millis);
        }
        store.raise(Math.max(revision, store.currentRevision() + 1));
        store.clearRowTime();
        return true;
    }

    /**
     * Starts the {@link HistoryDigest} at a log entry.
     *
     * @param nonce the random number of that entry
     * @param millis its time
     * @return whether the revision was bumped, which happens in a store that was restored by release 0.4.0
     */
    static boolean start(StoreWriter store, long nonce, long millis) {
        store.setDigest(HistoryDigest.of(Long.hashCode(nonce)));
        byte[] pending = store.row(RowTypes.PENDING_RAISE, ID);
        if (pending == null) {
            return false;
        }
        store.removeRow(RowTypes.PENDING_RAISE, ID);
        store.raise(legacyRevision(ByteBuffer.wrap(pending), millis));
        return true;
    }

    /** A replay of the log must reach the revision that release 0.4.0 has derived from the time of the entry. */
    private static long legacyRevision(ByteBuffer row, long millis) {
        long offset = row.getLong();
        long highest = row.getLong();
        if (millis <= 1_767_225_600_000L || millis > 2_840_140_800_000L) {
            return highest - highest % 1_000_000_000 + 2_000_000_000;
        }
        long revision = (millis - 1_767_225_600_000L) * 100 + offset;
        return revision > highest ? revision : highest + 10_000_000;
    }
}
