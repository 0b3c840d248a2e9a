/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage.segment;

import dev.nightjar.mvcc.storage.IndexSnapshotFormat.SnapshotHeader;
import dev.nightjar.mvcc.storage.RecordType;
import dev.nightjar.mvcc.storage.StoredRecord;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Counts the live and garbage bytes of one segment. Only the appending thread adds bytes; any thread may release and
 * read.
 */
public final class SegmentUsage {
    private volatile long recordBytes;

    /** Size of the records that are not changes. */
    private volatile long rowBytes;

    private final AtomicLong releasedPuts = new AtomicLong();

    private final AtomicLong releasedTombstones = new AtomicLong();

    void addRecordBytes(long bytes) {
        long before = recordBytes;
        recordBytes = before + bytes;
    }

    public void addRowBytes(long bytes) {
        long before = rowBytes;
        rowBytes = before + bytes;
    }

    /** Counts an unreachable change as garbage. */
    public void release(StoredRecord change) {
        (change.type() == RecordType.TOMBSTONE ? releasedTombstones : releasedPuts).addAndGet(change.totalBytes());
    }

    long recordBytes() {
        return recordBytes;
    }

    public long releasedTombstones() {
        return releasedTombstones.get();
    }

    /** Returns whether no change has been released. */
    boolean isClean() {
        return releasedPuts.get() + releasedTombstones.get() == 0;
    }

    /** Returns the size of the changes that have not been released. */
    long changeBytesInUse() {
        return recordBytes - rowBytes - releasedPuts.get() - releasedTombstones.get();
    }

    /**
     * Returns the number of bytes that a merge would keep.
     *
     * @param rowsAreObsolete whether all rows have been rewritten after this segment
     * @param tombstonesAreObsolete whether the released tombstones shadow nothing in earlier segments
     */
    long liveBytes(boolean rowsAreObsolete, boolean tombstonesAreObsolete) {
        return recordBytes
                - releasedPuts.get()
                - (tombstonesAreObsolete ? releasedTombstones.get() : 0)
                - (rowsAreObsolete ? rowBytes : 0);
    }

    /** Returns the counters to store in an index snapshot. */
    public SnapshotHeader.Usage counters() {
        return new SnapshotHeader.Usage(rowBytes, releasedPuts.get(), releasedTombstones.get());
    }

    public void restore(SnapshotHeader.Usage counters) {
        rowBytes = counters.rowBytes();
        releasedPuts.set(counters.releasedPuts());
        releasedTombstones.set(counters.releasedTombstones());
    }
}
