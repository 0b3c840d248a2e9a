/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import dev.nightjar.mvcc.range.KeyRangeSet;

/** Charges the memory of one stream. Its owner reserves a watcher's memory before creating the watcher. */
public interface WatcherMemory {
    /** For a stream whose owner has charged its watcher. */
    WatcherMemory UNMETERED = new WatcherMemory() {};

    /** The heap of a watcher and its index entry, without the key. */
    int WATCHER_BYTES = 136;

    /** G1 may round an array of this size up to twice as much. */
    int HUMONGOUS_BYTES = 500 << 10;

    /** Returns the heap of a watcher. Each range of a set takes about as much as a watcher with one range. */
    static long bytesOf(KeyRangeSet keys) {
        long keyBytes = keys.retainedBytes();
        return (long) WATCHER_BYTES * keys.size() + (keyBytes < HUMONGOUS_BYTES ? keyBytes : 2 * keyBytes);
    }

    /** Charges watchers, or releases them if negative. */
    default void addWatchers(long bytes) {}

    /**
     * Charges queued and chunked responses, or releases them if negative. Returns false if memory is short.
     *
     * @param optional whether the queue is longer than etcd's
     */
    default boolean tryAddQueued(long bytes, boolean optional) {
        return true;
    }
}
