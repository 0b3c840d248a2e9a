/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

/**
 * Admission limits on the work of a transaction over all nesting levels. etcd's rule limits each list of compares or
 * operations, which lets the total grow exponentially with the depth. A flat transaction is never affected.
 *
 * @param maxOps {@code --max-txn-ops}
 */
record TxnLimits(int maxOps) {
    private static final int MIN_TOTAL_OPS = 16_384;

    /** A flat transaction has three lists. */
    private static final int TOTAL_OPS_FACTOR = 4;

    /** Limit on compares and operations in all branches and at all levels. Enforced while parsing. */
    int maxTotalOps() {
        return Math.clamp((long) TOTAL_OPS_FACTOR * maxOps, MIN_TOTAL_OPS, Integer.MAX_VALUE);
    }
}
