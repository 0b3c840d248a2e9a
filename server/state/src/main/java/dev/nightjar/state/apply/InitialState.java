/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.apply;

import dev.nightjar.mvcc.HistoryDigest;
import dev.nightjar.mvcc.KvHash;
import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.mvcc.StoreWriter;
import dev.nightjar.mvcc.rows.Row;
import dev.nightjar.mvcc.rows.RowTypes;
import dev.nightjar.mvcc.stamp.RevisionClock;
import java.nio.ByteBuffer;
import java.util.Iterator;

/**
 * What a store records about the state with which its cluster began. Each initial member writes that state on its own,
 * and Raft assumes without checking that they all have the same. Apply thread only, except for {@link #digest}.
 */
public final class InitialState {
    private static final byte[] ID = {};

    private InitialState() {}

    /** Adds a digest of the published state to the current batch. Reads the whole history. */
    public static void recordDigest(StoreWriter store) {
        KvHash keys = store.computeHash(0, () -> false);
        int sum = HistoryDigest.afterRaise(
                HistoryDigest.afterRaise(HistoryDigest.of(keys.hash()), keys.revision()), keys.compactedRevision());
        // A sum, because leases have no order. The cluster ID covers the members, and times are only labels.
        for (Iterator<Row> rows = store.rows(); rows.hasNext(); ) {
            Row row = rows.next();
            if (row.type() != RowTypes.MEMBER && row.type() != RowTypes.TIME_JUMP) {
                sum += HistoryDigest.addRow(1, row.type(), row.id(), row.body(), Integer.MAX_VALUE);
            }
        }
        store.putRow(
                RowTypes.INITIAL_DIGEST,
                ID,
                ByteBuffer.allocate(Integer.BYTES).putInt(HistoryDigest.of(sum)).array());
    }

    /** Returns that digest, which later members receive with their first snapshot, or {@link HistoryDigest#NONE}. */
    public static int digest(StoreReader store) {
        byte[] row = store.row(RowTypes.INITIAL_DIGEST, ID);
        return row == null ? HistoryDigest.NONE : ByteBuffer.wrap(row).getInt();
    }

    /** Leaves it to {@link #start} to raise the revision, because members cannot agree on a time before they have a log. */
    public static void deferRaise(StoreWriter store, RevisionClock clock) {
        ByteBuffer body = ByteBuffer.allocate(2 * Long.BYTES)
                .putLong(clock.offset())
                .putLong(Math.max(clock.highest(), store.currentRevision()));
        store.putRow(RowTypes.PENDING_RAISE, ID, body.array());
    }

    /**
     * Starts the {@link HistoryDigest} at a log entry, and carries out a deferred raise.
     *
     * @param nonce the random number of that entry
     * @param millis its time
     * @return whether the revision was raised; the caller must then compact the earlier ones
     */
    static boolean start(StoreWriter store, long nonce, long millis) {
        store.setDigest(HistoryDigest.of(Long.hashCode(nonce)));
        byte[] pending = store.row(RowTypes.PENDING_RAISE, ID);
        if (pending == null) {
            return false;
        }
        ByteBuffer clock = ByteBuffer.wrap(pending);
        long revision = new RevisionClock(clock.getLong(), clock.getLong()).next(millis);
        store.removeRow(RowTypes.PENDING_RAISE, ID);
        store.raise(revision);
        return true;
    }
}
