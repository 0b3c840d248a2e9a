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
 * Iterates over the history that etcd would have after a compaction, regardless of how far our physical compaction has
 * progressed. Not thread-safe.
 *
 * <p>Returns, in revision order, the puts at or below a bound that are still their key's newest change at a given
 * revision, followed by all changes above the bound.
 */
final class KeptChanges {

    /** Ends a batch of large values early. */
    private static final int MAX_BATCH_BYTES = 64 << 10;

    /** Keys looked up per acquisition of the index's read lock. */
    static final int MAX_BATCH_RECORDS = 32;

    private final StoreState store;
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
    KeptChanges(
            StoreState store, RecordStore.Cursor changes, long bound, long visibleAt, boolean includeDeletesAtBound) {
        this.store = store;
        this.changes = changes;
        this.bound = bound;
        this.visibleAt = visibleAt;
        this.includeDeletesAtBound = includeDeletesAtBound;
        this.raisedRevision = store.rows().raisedRevision();
        this.next = changes.next();
    }

    boolean isDone() {
        return next == null && raisedRevision == 0;
    }

    long scannedBytes() {
        return scannedBytes;
    }

    long scannedRecords() {
        return scannedRecords;
    }

    /** Returns the next batch, which may be empty and is valid until the next call. */
    List<EtcdRecord> next() {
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
        long stamp = store.lock().readLock();
        try {
            for (int i = 0; i < keys.size(); i++) {
                StoredRecord change = candidates.get(i);
                if (isKept(change, keys.get(i))) {
                    candidates.set(count++, change);
                }
            }
        } finally {
            store.lock().unlockRead(stamp);
        }
        candidates.subList(count, candidates.size()).clear();
    }

    private boolean isKept(StoredRecord change, byte[] key) {
        if (change.type() == RecordType.TOMBSTONE) {
            return includeDeletesAtBound && change.revision() == bound;
        }
        long newest = store.index().wordOf(key, visibleAt);
        return !ChangeWord.isTombstone(newest) && ChangeWord.revision(newest) == change.revision();
    }
}
