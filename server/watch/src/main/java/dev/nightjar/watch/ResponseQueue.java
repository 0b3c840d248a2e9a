/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import dev.nightjar.watch.model.WatcherState;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Consumer;

/**
 * The responses of a stream's synced watchers that could not be written yet, in revision order; etcd's response channel.
 * It lets a client that is briefly slow keep getting one response per revision, in order. An entry holds no events: they
 * are read from history when it is sent.
 */
final class ResponseQueue {
    private static final int ENTRY_BYTES = 40;

    /** A little more than etcd queues for a stream. */
    private static final int ETCD_ENTRIES = 144;

    /** @param noPrevKvRevision see {@link Watcher#noPrevKvRevision} */
    record Entry(Watcher watcher, long revision, long noPrevKvRevision) {}

    private final int capacity;
    private final WatcherMemory memory;
    private ArrayDeque<Entry> entries = new ArrayDeque<>(0);

    /** The most entries that one scan reads for. Matching a large revision for many more than can be sent is quadratic. */
    private int scanSize = Integer.MAX_VALUE;

    /** No response of a later revision has been sent. */
    private long startedRevision;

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
        if (isEmpty()) {
            startedRevision = watcher.nextRevision(); // other watchers may have got it directly
        }
        entries.add(new Entry(watcher, watcher.nextRevision(), watcher.noPrevKvRevision()));
        return true;
    }

    /** Returns whether all queued responses have a later revision than those that were sent. */
    boolean isBetweenRevisions() {
        return firstRevision() > startedRevision;
    }

    Entry first() {
        return entries.getFirst();
    }

    /** Visits the leading entries that one scan should serve. They have the same revision. */
    void forNextScan(Consumer<Entry> visitor) {
        long revision = firstRevision();
        int remaining = scanSize;
        for (Entry entry : entries) {
            if (entry.revision() != revision || remaining-- == 0) {
                break;
            }
            visitor.accept(entry);
        }
    }

    /** Adapts the size of the next scan to how many of the scanned entries were sent. */
    void onSent(int count, int scanned) {
        if (count > 0) {
            scanSize = count < scanned ? 2 * count : Math.max(scanSize, 2 * count);
        }
    }

    /** Records that the first entry is too large for a scan, as the next ones probably are. */
    void onOversized() {
        scanSize = 1;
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
        startedRevision = head.revision();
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
    }

    private void release(int count) {
        var _ = memory.tryAddQueued((long) -ENTRY_BYTES * count, false);
    }

    /** Returns the revision of a watcher's first entry, or 0 if there is none. */
    long firstRevisionOf(Watcher watcher) {
        for (Entry entry : entries) {
            if (entry.watcher() == watcher) {
                return entry.revision();
            }
        }
        return 0;
    }

    /** Returns the synced watchers that have entries, each with the revision of the first. */
    Map<Watcher, Long> syncedWatchers() {
        Map<Watcher, Long> queued = new HashMap<>();
        for (Entry entry : entries) {
            if (entry.watcher().state() == WatcherState.SYNCED) {
                queued.putIfAbsent(entry.watcher(), entry.revision());
            }
        }
        return queued;
    }
}
