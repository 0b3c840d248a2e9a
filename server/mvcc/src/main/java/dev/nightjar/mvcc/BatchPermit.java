/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/**
 * Held by the apply thread from the first write of a batch until the batch is published, and by
 * {@link StoreReader#betweenBatches}.
 */
final class BatchPermit {
    /** A batch takes this long only if the disk is full or unresponsive. */
    private static final long TIMEOUT_SECONDS = 10;

    private final Semaphore permit = new Semaphore(1, true);

    /** Apply thread only. */
    private boolean inBatch;

    /** Acquires the permit for the apply thread, unless that thread holds it already. */
    void beginBatch() {
        if (!inBatch) {
            permit.acquireUninterruptibly();
            inBatch = true;
        }
    }

    void endBatch() {
        if (inBatch) {
            inBatch = false;
            permit.release();
        }
    }

    /** Acquires the permit for another thread, which must {@link #release} it. Returns false on a timeout. */
    boolean tryAcquire() throws InterruptedException {
        return permit.tryAcquire(TIMEOUT_SECONDS, TimeUnit.SECONDS);
    }

    void release() {
        permit.release();
    }
}
