/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import dev.nightjar.core.storage.RecordStore;
import dev.nightjar.core.storage.RecordType;
import dev.nightjar.core.storage.StoredRecord;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A walk over the history as etcd has it, a few changes at a time. One thread; takes the index's read lock for at most
 * {@link #LOOKUPS} keys at a time.
 *
 * <p>In order of revision come, of the changes up to a bound, the puts that are still their key's newest change at the
 * revision where the index is looked at; of later ones all. So it makes no difference what of the superseded history is
 * still there.
 */
final class KeptChanges {

    /** A few large values are enough for once. */
    private static final int MOST_BYTES = 64 << 10;

    /** Keys that are looked up under one lock hold: some tens of microseconds. */
    static final int LOOKUPS = 32;

    private final StoreState store;
    private final RecordStore.Cursor changes;
    private final long bound;
    private final long keptAt;

    /** The revision that was raised to without a change, if it is still to come; else 0. */
    private long raisedRevision;

    /** Whether deletes at the bound come too: they are part of no hash, but a watch may begin there. */
    private final boolean lastDeletes;

    private final List<StoredRecord> looked = new ArrayList<>(LOOKUPS);
    private final List<EtcdRecord> kept = new ArrayList<>(LOOKUPS + 1);
    private @Nullable StoredRecord next;
    private long seenBytes;
    private long seenRecords;

    /**
     * @param changes the history from its beginning
     * @param bound changes at or below come only if they are kept
     * @param keptAt at which revision; the index must have it for the length of the walk
     * @param lastDeletes whether deletes at the bound itself come too
     */
    KeptChanges(StoreState store, RecordStore.Cursor changes, long bound, long keptAt, boolean lastDeletes) {
        this.store = store;
        this.changes = changes;
        this.bound = bound;
        this.keptAt = keptAt;
        this.lastDeletes = lastDeletes;
        this.raisedRevision = store.rows().raisedRevision();
        this.next = changes.next();
    }

    /** Whether there is nothing left. */
    boolean isDone() {
        return next == null && raisedRevision == 0;
    }

    /** Bytes of all records that were looked at. */
    long seenBytes() {
        return seenBytes;
    }

    /** How many records were looked at. */
    long seenRecords() {
        return seenRecords;
    }

    /** Those that count of the next few; perhaps none. Good until the next call. */
    List<EtcdRecord> next() {
        looked.clear();
        kept.clear();
        boolean old = next != null && next.revision() <= bound;
        long endBytes = seenBytes + MOST_BYTES;
        StoredRecord change = next;
        while (change != null
                && looked.size() < LOOKUPS
                && seenBytes < endBytes
                && (change.revision() <= bound) == old) {
            looked.add(change);
            seenBytes += change.totalBytes();
            seenRecords++;
            change = changes.next();
        }
        next = change;
        if (old) {
            lookUp();
        }
        for (StoredRecord counts : looked) {
            addRaised(counts.revision());
            kept.add(new EtcdRecord(counts));
        }
        if (change == null) {
            addRaised(Long.MAX_VALUE);
        }
        return kept;
    }

    private void addRaised(long nextRevision) {
        if (raisedRevision != 0 && raisedRevision < nextRevision) {
            kept.add(new EtcdRecord(raisedRevision));
            raisedRevision = 0;
        }
    }

    private void lookUp() {
        List<byte[]> keys = looked.stream().map(StoredRecord::key).toList();
        int count = 0;
        long stamp = store.lock().readLock();
        try {
            for (int i = 0; i < keys.size(); i++) {
                StoredRecord change = looked.get(i);
                if (isKept(change, keys.get(i))) {
                    looked.set(count++, change);
                }
            }
        } finally {
            store.lock().unlockRead(stamp);
        }
        looked.subList(count, looked.size()).clear();
    }

    private boolean isKept(StoredRecord change, byte[] key) {
        if (change.type() == RecordType.TOMBSTONE) {
            return lastDeletes && change.revision() == bound;
        }
        long newest = store.index().changeAt(key, keptAt);
        return !ChangeWord.isTombstone(newest) && ChangeWord.revision(newest) == change.revision();
    }
}
