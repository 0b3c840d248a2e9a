/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.source;

import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.mvcc.changes.ChangeHistory;
import dev.nightjar.mvcc.changes.PreviousValues;
import java.util.List;
import java.util.concurrent.atomic.AtomicReferenceArray;
import org.jspecify.annotations.Nullable;

/**
 * A ring buffer of the most recent changes, shared by all watchers and bounded in bytes. The apply thread is the only
 * writer; any thread may read without locking.
 *
 * <p>The ring fills to its limit only while watchers lag. Otherwise it is {@linkplain #trim trimmed}, because young
 * collections copy every change in it, and G1 grows the heap when collections take longer.
 *
 * <p>Positions only increase. Position {@code p} is stored in slot {@code p % slots}, and {@code [tail, head)} is
 * occupied. Revisions are appended and evicted whole, so the ring holds {@code oldest..newest} without gaps:
 *
 * <pre>
 *   position   7    8    9    10   11
 *   revision   3    4    4    4    5      with a capacity of five changes, appending revision 6
 *              tail                       (two changes) evicts revision 3 and all of revision 4
 * </pre>
 *
 * <p>The writer advances {@code tail} before it clears or overwrites a slot, and a reader checks {@code tail} after
 * reading a slot. A reader that sees a recycled slot therefore also sees that its position was evicted.
 */
public class EventHistory {
    /** Returned by {@link #read} for a revision that is no longer in the ring. */
    public static final long EVICTED = -1;

    /** A previous value up to this size is cached with its change, however small the change is. */
    public static final int SMALL_PREVIOUS_BYTES = 256;

    /** A revision with more changes bypasses the ring and is read from the store, off the event loop. */
    private static final int MAX_REVISION_CHANGES = 5000;

    /**
     * {@link #trim} evicts only beyond this size, so that a new watcher that starts slightly in the past is served from
     * memory.
     */
    public static final long TRIMMED_BYTES = 256 << 10;

    static final int INITIAL_SLOTS = 1024;

    private final long limitBytes;
    private final long trimmedBytes;
    private final int maxSlots;

    /** Replaced by a larger array before {@code head} would wrap around to {@code tail}. */
    private volatile AtomicReferenceArray<Change> slots;

    private volatile long bytes;
    private volatile long tail;
    private volatile long head;
    private volatile long oldest;
    private volatile long newest;

    /** Creates an empty ring whose first revision will be {@code revision + 1}. */
    public EventHistory(long limitBytes, long revision) {
        this(limitBytes, TRIMMED_BYTES, revision);
    }

    /** Creates an empty ring that is trimmed to {@code trimmedBytes} instead of {@link #TRIMMED_BYTES}. */
    public EventHistory(long limitBytes, long trimmedBytes, long revision) {
        this.limitBytes = limitBytes;
        this.trimmedBytes = trimmedBytes;
        long slotsNeeded = Math.clamp(limitBytes / Change.OVERHEAD_BYTES, 2, 1 << 28);
        maxSlots = Integer.highestOneBit((int) slotsNeeded - 1) << 1;
        slots = new AtomicReferenceArray<>(Math.min(maxSlots, INITIAL_SLOTS));
        oldest = revision + 1;
        newest = revision;
    }

    /**
     * Appends changes before the store publishes their revisions. Apply thread only. A revision that is too large for
     * the ring empties it.
     *
     * @param changes consecutive whole revisions; a {@linkplain Change#isGap gap marker} empties the ring
     */
    public void append(List<Change> changes) {
        int from = 0;
        while (from < changes.size()) {
            long revision = changes.get(from).revision();
            if (changes.get(from).isGap()) {
                reset(revision);
                from++;
                continue;
            }
            if (revision != newest + 1) {
                throw new IllegalStateException("revision " + revision + " appended after " + newest);
            }
            int to = from;
            long size = 0;
            while (to < changes.size() && changes.get(to).revision() == revision) {
                size += chargedBytes(changes.get(to++));
            }
            appendRevision(changes.subList(from, to), revision, size);
            from = to;
        }
    }

    /** Returns the bytes charged for the ring's changes. */
    public long bytes() {
        return bytes;
    }

    /**
     * Evicts revisions below {@code neededRevision} while the ring exceeds its trimmed size. Apply thread only.
     */
    public void trim(long neededRevision) {
        evictUntil(trimmedBytes, maxSlots, neededRevision);
    }

    /** Returns the oldest revision in the ring, or the next one to be appended if it is empty. */
    public long oldestRevision() {
        return oldest;
    }

    /**
     * Visits the changes with {@code fromRevision <= revision <= toRevision}.
     *
     * @return the first revision not visited completely, or {@link #EVICTED} if {@code fromRevision} is not in the ring
     */
    public long read(long fromRevision, long toRevision, ChangeHistory.Visitor visitor) {
        long to = Math.min(toRevision, newest);
        long end = head;
        long position = find(fromRevision, end);
        if (position == EVICTED) {
            return EVICTED;
        }
        long visitedRevision = EVICTED;
        AtomicReferenceArray<Change> ring = slots;
        for (; position < end; position++) {
            Change change = ring.getAcquire(slot(position, ring));
            if (change == null || position < tail) {
                return visitedRevision;
            }
            if (change.revision() > to) {
                break;
            }
            if (!visitor.visit(change)) {
                return change.revision();
            }
            visitedRevision = change.revision();
        }
        return Math.max(fromRevision, to + 1);
    }

    /** Returns the size of previous value that may be cached with a change. The ring charges for it in advance. */
    public static int previousAllowance(Change change) {
        return change.previousAddress() == 0 ? 0 : Math.max(SMALL_PREVIOUS_BYTES, change.keyValueBytes());
    }

    /** Returns the key-value that a change replaced, or null, and caches it if it fits the change's allowance. */
    public static byte @Nullable [] readPrevious(Change change, PreviousValues source) {
        if (change.previousAddress() == 0) {
            return null;
        }
        byte[] cached = change.cachedPrevious();
        if (cached != null) {
            return cached;
        }
        byte[] previous = source.previous(change);
        if (previous != null && previous.length <= previousAllowance(change)) {
            change.cachePrevious(previous);
        }
        return previous;
    }

    private void appendRevision(List<Change> changes, long revision, long size) {
        if (size > limitBytes || changes.size() > Math.min(maxSlots, MAX_REVISION_CHANGES)) {
            reset(revision);
            return;
        }
        evictUntil(limitBytes - size, maxSlots - changes.size(), Long.MAX_VALUE);
        AtomicReferenceArray<Change> ring = slotsFor(changes.size());
        long position = head;
        for (Change change : changes) {
            ring.setRelease(slot(position++, ring), change);
        }
        bytes = bytes() + size;
        head = position;
        newest = revision;
    }

    /** Grows the ring if necessary. Readers of the old array still find their changes there. */
    private AtomicReferenceArray<Change> slotsFor(int moreChanges) {
        AtomicReferenceArray<Change> ring = slots;
        long end = head;
        long needed = end - tail + moreChanges;
        if (needed <= ring.length()) {
            return ring;
        }
        var larger = new AtomicReferenceArray<Change>(Integer.highestOneBit((int) needed - 1) << 1);
        for (long position = tail; position < end; position++) {
            larger.setPlain(slot(position, larger), ring.getPlain(slot(position, ring)));
        }
        slots = larger;
        return larger;
    }

    private static int slot(long position, AtomicReferenceArray<Change> ring) {
        return (int) position & (ring.length() - 1);
    }

    /** Empties the ring; the next revision to append is {@code revision + 1}. */
    private void reset(long revision) {
        evictUntil(0, 0, Long.MAX_VALUE);
        oldest = revision + 1;
        newest = revision;
    }

    /** Evicts whole revisions until both limits are met or {@code keptRevision} is the oldest. */
    private void evictUntil(long bytesLeft, int changesLeft, long keptRevision) {
        AtomicReferenceArray<Change> ring = slots;
        long end = head;
        long first = tail;
        long position = first;
        while (position < end && oldest < keptRevision && (bytes > bytesLeft || end - position > changesLeft)) {
            long revision = ring.getPlain(slot(position, ring)).revision();
            while (position < end && ring.getPlain(slot(position, ring)).revision() == revision) {
                bytes = bytes() - chargedBytes(ring.getPlain(slot(position++, ring)));
            }
            oldest = revision + 1;
        }
        tail = position;
        for (long evicted = first; evicted < position; evicted++) {
            ring.setRelease(slot(evicted, ring), null);
        }
    }

    /**
     * Returns the position of the first change at or above a revision. Gallops back from the head, where most readers
     * are.
     */
    private long find(long revision, long end) {
        if (revision < oldest) {
            return EVICTED;
        }
        long low = tail;
        long high = end;
        for (long step = 1; high - low > step; step *= 2) {
            if (isBelow(high - step, revision)) {
                low = high - step + 1;
                break;
            }
            high -= step;
        }
        while (low < high) {
            long middle = (low + high) >>> 1;
            if (isBelow(middle, revision)) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return revision < oldest ? EVICTED : low;
    }

    private boolean isBelow(long position, long revision) {
        AtomicReferenceArray<Change> ring = slots;
        Change change = ring.getAcquire(slot(position, ring));
        return change == null || position < tail || change.revision() < revision;
    }

    private static long chargedBytes(Change change) {
        return change.chargedBytes() + previousAllowance(change);
    }
}
