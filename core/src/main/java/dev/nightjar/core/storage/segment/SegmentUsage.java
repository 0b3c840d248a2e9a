/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.storage.segment;

import dev.nightjar.core.storage.ImageFormat.ImageHead;
import dev.nightjar.core.storage.RecordType;
import dev.nightjar.core.storage.StoredRecord;
import java.util.concurrent.atomic.AtomicLong;

/**
 * What the records of one segment take, and how much of that is still of use. Bytes are added by the one that appends;
 * any thread releases and reads.
 */
public final class SegmentUsage {
    /** Of all records. */
    private volatile long recordBytes;

    /** Of records that are not changes. */
    private volatile long rowBytes;

    /** Of puts that nobody can reach. */
    private final AtomicLong releasedPuts = new AtomicLong();

    /** Of tombstones that nobody can reach. */
    private final AtomicLong releasedTombstones = new AtomicLong();

    void recordsAdded(long bytes) {
        long before = recordBytes;
        recordBytes = before + bytes;
    }

    public void rowsAdded(long bytes) {
        long before = rowBytes;
        rowBytes = before + bytes;
    }

    /** Notes that nobody can reach a change any more. */
    public void released(StoredRecord change) {
        (change.type() == RecordType.TOMBSTONE ? releasedTombstones : releasedPuts).addAndGet(change.totalBytes());
    }

    long recordBytes() {
        return recordBytes;
    }

    public long releasedTombstones() {
        return releasedTombstones.get();
    }

    /** Whether no change has been released. */
    boolean isClean() {
        return releasedPuts.get() + releasedTombstones.get() == 0;
    }

    /** Bytes of the changes that have not been released. */
    long changeBytesInUse() {
        return recordBytes - rowBytes - releasedPuts.get() - releasedTombstones.get();
    }

    /**
     * Bytes that packing would keep.
     *
     * @param rowsAreVoid whether all rows have been written anew behind the segment
     * @param tombstonesAreVoid whether those that were released have nothing to hide before it
     */
    long neededBytes(boolean rowsAreVoid, boolean tombstonesAreVoid) {
        return recordBytes
                - releasedPuts.get()
                - (tombstonesAreVoid ? releasedTombstones.get() : 0)
                - (rowsAreVoid ? rowBytes : 0);
    }

    /** What only whoever has read all records can count. */
    public ImageHead.Account account() {
        return new ImageHead.Account(rowBytes, releasedPuts.get(), releasedTombstones.get());
    }

    /** The counts of an image, in place of reading the records. */
    public void restore(ImageHead.Account account) {
        rowBytes = account.rowBytes();
        releasedPuts.set(account.releasedPuts());
        releasedTombstones.set(account.releasedTombstones());
    }
}
