/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch;

import dev.nightjar.core.range.KeyRangeSet;

/**
 * Limits the watchers of one connection over all its streams. A watcher counts once for each of its ranges. Confined to
 * the connection's event loop.
 */
public final class WatcherQuota {
    private final int limit;
    private int used;

    public WatcherQuota(int limit) {
        this.limit = limit;
    }

    boolean hasCapacityFor(KeyRangeSet keys) {
        return keys.size() <= limit - used;
    }

    void acquire(KeyRangeSet keys) {
        used += keys.size();
    }

    void release(KeyRangeSet keys) {
        used -= keys.size();
    }
}
