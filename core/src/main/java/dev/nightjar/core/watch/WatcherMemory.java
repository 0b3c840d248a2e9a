/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch;

import dev.nightjar.core.watch.model.KeyRangeSet;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Limits the memory of all watchers of a server, including their keys, which can be as large as a request. Thread-safe;
 * concurrent shards may exceed the limit by one watcher each.
 */
final class WatcherMemory {
    /** The heap of a watcher and its index entry, without the key. */
    private static final int WATCHER_BYTES = 136;

    private final long limitBytes;
    private final int watcherBytes;
    private final AtomicLong usedBytes = new AtomicLong();

    WatcherMemory(long limitBytes, int watcherBytes) {
        this.limitBytes = limitBytes;
        this.watcherBytes = watcherBytes;
    }

    WatcherMemory(long limitBytes) {
        this(limitBytes, WATCHER_BYTES);
    }

    boolean hasCapacityFor(KeyRangeSet keys) {
        return usedBytes.get() + chargedBytes(keys) <= limitBytes;
    }

    void acquire(KeyRangeSet keys) {
        usedBytes.addAndGet(chargedBytes(keys));
    }

    void release(KeyRangeSet keys) {
        usedBytes.addAndGet(-chargedBytes(keys));
    }

    /** Each range of a set takes about as much memory as a watcher with one range. */
    private long chargedBytes(KeyRangeSet keys) {
        return (long) watcherBytes * keys.size() + keys.retainedBytes();
    }
}
