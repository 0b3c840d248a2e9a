/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import java.time.Duration;

/**
 * Limits the number and size of proposals that are not yet applied or failed, so that JRaft's queues never fill.
 * Thread-safe.
 */
final class ProposalWindow {
    private final int maxCount;
    private final long maxBytes;

    /** Guarded by this, as is {@link #bytes}. */
    private int count;

    private long bytes;

    ProposalWindow(int maxCount, long maxBytes) {
        this.maxCount = maxCount;
        this.maxBytes = maxBytes;
    }

    /** Reserves capacity for a proposal. Returns false if the window is full. */
    synchronized boolean tryAcquire(int size) {
        if (count == maxCount || bytes + size > maxBytes) {
            return false;
        }
        count++;
        bytes += size;
        return true;
    }

    synchronized void release(int size) {
        count--;
        bytes -= size;
        if (count == 0) {
            notifyAll();
        }
    }

    /** Waits until no proposal is in flight. Returns false on timeout. */
    synchronized boolean awaitEmpty(Duration timeout) throws InterruptedException {
        for (int i = 0; count > 0 && i < 10; i++) {
            wait(timeout.toMillis() / 10);
        }
        return count == 0;
    }
}
