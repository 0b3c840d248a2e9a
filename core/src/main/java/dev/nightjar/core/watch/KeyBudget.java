/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch;

import java.util.concurrent.atomic.AtomicLong;

/**
 * Limits the memory of all watchers and their keys, each of which may be as long as a request; any thread. Loops that
 * ask at the same moment may overshoot it by a key each.
 */
final class KeyBudget {
    /** Half of what a watcher takes without its key, so that watchers with short keys may fill half of the heap. */
    private static final int WATCHER_BYTES = 96;

    private final long limitBytes;
    private final int watcherBytes;
    private final AtomicLong usedBytes = new AtomicLong();

    KeyBudget(long limitBytes, int watcherBytes) {
        this.watcherBytes = watcherBytes;
        this.limitBytes = limitBytes;
    }

    /** A quarter of what the heap may grow to. */
    static KeyBudget ofHeap() {
        return new KeyBudget(Runtime.getRuntime().maxMemory() / 4, WATCHER_BYTES);
    }

    boolean hasRoomFor(KeyRange range) {
        return usedBytes.get() + watcherBytes + range.heldBytes() <= limitBytes;
    }

    void take(KeyRange range) {
        usedBytes.addAndGet(watcherBytes + range.heldBytes());
    }

    void release(KeyRange range) {
        usedBytes.addAndGet(-watcherBytes - range.heldBytes());
    }
}
