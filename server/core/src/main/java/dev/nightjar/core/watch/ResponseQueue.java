/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch;

import java.util.ArrayDeque;
import java.util.Iterator;
import org.jspecify.annotations.Nullable;

/**
 * The responses of a stream's synced watchers that could not be written yet, in revision order; etcd's response channel.
 * It lets a client that is briefly slow keep getting one response per revision, in order. An entry holds no events: they
 * are read from history when it is sent.
 */
final class ResponseQueue implements Iterable<ResponseQueue.Entry> {
    private static final int ENTRY_BYTES = 40;

    /** A little more than etcd queues for a stream. */
    private static final int ETCD_ENTRIES = 144;

    /** @param noPrevKvRevision see {@link Watcher#noPrevKvRevision} */
    record Entry(Watcher watcher, long revision, long noPrevKvRevision) {}

    private final int capacity;
    private final WatcherMemory memory;
    private ArrayDeque<Entry> entries = new ArrayDeque<>(0);
    private boolean headBusy;

    /** The revision of a progress response for the whole stream that follows the entries up to it, or 0. */
    long progressRevision;

    /** The most entries that one scan reads for. Matching a large revision for many more than can be sent is quadratic. */
    int scanSize = Integer.MAX_VALUE;

    ResponseQueue(int capacity, WatcherMemory memory) {
        this.capacity = capacity;
        this.memory = memory;
    }

    boolean isEmpty() {
        return entries.isEmpty();
    }

    /** Appends the response for a watcher's next revision, or returns false if the queue is full. */
    boolean offer(Watcher watcher) {
        if (entries.size() == capacity || !memory.tryAddQueued(ENTRY_BYTES, entries.size() >= ETCD_ENTRIES)) {
            return false;
        }
        entries.add(new Entry(watcher, watcher.nextRevision(), watcher.noPrevKvRevision()));
        return true;
    }

    /** Returns whether the first response is being read from the store. */
    boolean isHeadBusy() {
        return headBusy;
    }

    void setHeadBusy(boolean busy) {
        headBusy = busy;
    }

    @Nullable
    Entry peek() {
        return entries.peek();
    }

    /** Returns the revision of the first entry, or {@link Long#MAX_VALUE} if there is none. */
    long firstRevision() {
        return isEmpty() ? Long.MAX_VALUE : entries.getFirst().revision();
    }

    /** Returns the revision of the last entry, which must exist. */
    long lastRevision() {
        return entries.getLast().revision();
    }

    Entry remove() {
        Entry head = entries.remove();
        headBusy = false;
        release(1);
        if (entries.isEmpty()) {
            clear();
        }
        return head;
    }

    /** Also frees the array. */
    void clear() {
        release(entries.size());
        entries = new ArrayDeque<>(0);
        progressRevision = 0;
    }

    private void release(int count) {
        var _ = memory.tryAddQueued((long) -ENTRY_BYTES * count, false);
    }

    @Override
    public Iterator<Entry> iterator() {
        return entries.iterator();
    }
}
