/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import java.util.Arrays;

/**
 * The synced watchers of one stream that have responses left in the current dispatch round. They leave in the order of
 * their next revision, and within a revision in the order in which they were added.
 *
 * <p>Every event passes through here, so the queues of the revisions are reused, and an ordinary round allocates nothing.
 * A round has at most {@code WatchLimits.Dispatch.changes} revisions, which bounds the cost of inserting one.
 */
final class PendingWatchers {
    /** A stream keeps at most this many queues between rounds, because it may be idle for a long time. */
    static final int MAX_RETAINED_QUEUES = 4;

    private static final RevisionQueue[] NONE = {};

    private static final class RevisionQueue extends Watcher.Queue {
        long revision;
    }

    /** The first {@link #size} queues have watchers, and are sorted by descending revision. The others are empty. */
    private RevisionQueue[] queues = NONE;

    private int size;

    boolean isEmpty() {
        return size == 0;
    }

    void add(Watcher watcher, long revision) {
        int index = indexOf(revision);
        if (index == size || queues[index].revision != revision) {
            insert(index, revision);
        }
        queues[index].add(watcher);
    }

    /** Removes the first watcher of the lowest revision. */
    Watcher remove() {
        RevisionQueue first = queues[size - 1];
        Watcher watcher = first.remove();
        if (first.isEmpty() && --size == 0 && queues.length > MAX_RETAINED_QUEUES) {
            queues = Arrays.copyOf(queues, MAX_RETAINED_QUEUES);
        }
        return watcher;
    }

    /** Drops the watchers, which must not be queued again. */
    void clear() {
        queues = NONE;
        size = 0;
    }

    /** Returns the index of the first queue at or below a revision, or the size. */
    private int indexOf(long revision) {
        int low = 0;
        int high = size;
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (queues[middle].revision > revision) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }

    private void insert(int index, long revision) {
        if (size == queues.length) {
            queues = Arrays.copyOf(queues, Math.max(1, 2 * size));
            for (int i = size; i < queues.length; i++) {
                queues[i] = new RevisionQueue();
            }
        }
        RevisionQueue unused = queues[size];
        unused.revision = revision;
        if (index < size) {
            System.arraycopy(queues, index, queues, index + 1, size - index);
            queues[index] = unused;
        }
        size++;
    }
}
