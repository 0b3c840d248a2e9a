/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.apply;

import java.util.concurrent.atomic.LongAdder;

/** Operation counters for metrics. Thread-safe. */
public final class OperationCounts {
    private final LongAdder ranges = new LongAdder();
    private final LongAdder puts = new LongAdder();
    private final LongAdder deletes = new LongAdder();
    private final LongAdder txns = new LongAdder();
    private final LongAdder putBytes = new LongAdder();
    private final LongAdder leasesGranted = new LongAdder();
    private final LongAdder leasesRevoked = new LongAdder();

    public void recordRange() {
        ranges.increment();
    }

    /** Counts a put with the given size of key and value. */
    void recordPut(long bytes) {
        puts.increment();
        putBytes.add(bytes);
    }

    /** Counts a delete operation, however many keys it covers. */
    void recordDelete() {
        deletes.increment();
    }

    /** Counts a transaction with more than one operation. */
    void recordTxn() {
        txns.increment();
    }

    void recordLeaseGranted() {
        leasesGranted.increment();
    }

    /** Counts a revoked or expired lease. */
    void recordLeaseRevoked() {
        leasesRevoked.increment();
    }

    public long leasesGranted() {
        return leasesGranted.sum();
    }

    public long leasesRevoked() {
        return leasesRevoked.sum();
    }

    public long ranges() {
        return ranges.sum();
    }

    public long puts() {
        return puts.sum();
    }

    public long deletes() {
        return deletes.sum();
    }

    public long txns() {
        return txns.sum();
    }

    /** Returns the total size of the keys and values put since startup. */
    public long putBytes() {
        return putBytes.sum();
    }
}
