/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.apply;

import java.util.concurrent.atomic.LongAdder;

/** Operation counters for metrics, since startup. Thread-safe. */
public final class OperationCounts {
    public final LongAdder ranges = new LongAdder();
    public final LongAdder puts = new LongAdder();

    /** The size of the keys and values that were put. */
    public final LongAdder putBytes = new LongAdder();

    /** Delete operations, however many keys each one covers. */
    public final LongAdder deletes = new LongAdder();

    /** Transactions with more than one operation. */
    public final LongAdder txns = new LongAdder();

    public final LongAdder leasesGranted = new LongAdder();

    /** Leases that were revoked or have expired. */
    public final LongAdder leasesRevoked = new LongAdder();
}
