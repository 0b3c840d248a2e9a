/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import dev.nightjar.base.KeyPattern;
import dev.nightjar.mvcc.range.KeySelector;

/** Charges the memory of one stream. Its owner reserves a watcher's memory before creating the watcher. */
public interface WatcherMemory {
    /** For a stream whose owner has charged its watcher. */
    WatcherMemory UNMETERED = new WatcherMemory() {};

    /** The heap of a watcher and its index entry, without the key. */
    int WATCHER_BYTES = 136;

    /** The heap of one literal of a pattern and of its nodes in the index, without its bytes. */
    int LITERAL_BYTES = 240;

    /** G1 may round an array of this size up to twice as much. */
    int HUMONGOUS_BYTES = 500 << 10;

    /** Returns the heap of a watcher. Each range or pattern of a set takes about as much as a watcher with one range. */
    static long bytesOf(KeySelector keys) {
        long keyBytes = keys.ranges().retainedBytes();
        long bytes = (long) WATCHER_BYTES * keys.size() + (keyBytes < HUMONGOUS_BYTES ? keyBytes : 2 * keyBytes);
        for (KeyPattern pattern : keys.patterns()) {
            // The index can retain the literals of a pattern that began alike and is gone.
            bytes += LITERAL_BYTES * (pattern.wildcardCount() + 1L) + 2L * pattern.literalBytes();
        }
        return bytes;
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
