/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage;

import java.util.concurrent.atomic.AtomicInteger;

/** A reference count that starts at one and cannot rise again once it has reached zero. Thread-safe. */
public final class RefCount {
    private final AtomicInteger count = new AtomicInteger(1);

    /** Adds a reference, unless the last one has been released. */
    public boolean tryRetain() {
        for (int seen = count.get(); seen > 0; seen = count.get()) {
            if (count.compareAndSet(seen, seen + 1)) {
                return true;
            }
        }
        return false;
    }

    /** Adds a reference for a caller that already holds one. */
    public void retain() {
        if (!tryRetain()) {
            throw new IllegalStateException("already released");
        }
    }

    /** Removes a reference and returns whether it was the last. */
    public boolean release() {
        int left = count.decrementAndGet();
        if (left < 0) {
            throw new IllegalStateException("released more often than retained");
        }
        return left == 0;
    }

    public boolean isReleased() {
        return count.get() <= 0;
    }
}
