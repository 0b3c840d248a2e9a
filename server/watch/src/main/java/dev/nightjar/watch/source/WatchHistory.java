/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.source;

import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.mvcc.changes.ChangeHistory;
import dev.nightjar.mvcc.changes.ChangeSource;
import dev.nightjar.mvcc.changes.PreviousValues;
import dev.nightjar.mvcc.changes.RevisionChanges;
import java.util.Iterator;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import org.jspecify.annotations.Nullable;

/**
 * All history available to the watchers of one shard: the in-memory {@link EventHistory}, the store, the history
 * retained from before recent compactions, and the history that subscriptions have pinned.
 *
 * <p>etcd keeps the responses for a slow client in memory, where a compaction does not affect them. Here they are read
 * from history, so that is retained for as long as a watcher needs it. It delays no compaction, but keeps deleted files on
 * disk, which the server limits through {@link #retainedBytes} and {@link #evictOldest}.
 *
 * <p>Thread-safe, except where a method names its thread.
 */
public final class WatchHistory implements PreviousValues {
    /** Bounds the memory. It is reached after two weeks of Kubernetes' compactions. */
    public static final int MAX_RETAINED = 4096;

    /** @param compactionRevision later revisions are also in the next retained history, or in the store */
    private record Retained(ChangeSource.RetainedHistory history, long compactionRevision) {}

    /** An upper bound on the number of revisions by which a member that serves clients lags behind its peers. */
    private static final long MAX_MEMBER_LAG = 1_000_000;

    /** No store gets this far, so a watcher that starts here wants no events. */
    private static final long UNREACHABLE_REVISION = 1L << 47;

    private final ChangeSource store;
    private final EventHistory recent;
    private final Queue<Retained> retained = new LinkedBlockingQueue<>();
    private final Set<ChangeHistory> pinned = ConcurrentHashMap.newKeySet();

    public WatchHistory(ChangeSource store, EventHistory recent) {
        this.store = store;
        this.recent = recent;
    }

    public ChangeSource store() {
        return store;
    }

    public EventHistory recent() {
        return recent;
    }

    public long publishedRevision() {
        return store.publishedRevision();
    }

    public long compactedRevision() {
        return store.compactedRevision();
    }

    /**
     * Returns whether a start revision comes from an earlier restore whose revision was bumped higher than this
     * store's. A watcher that starts there would otherwise wait without an error, and miss all changes.
     */
    public boolean isFromOtherRestore(long revision) {
        return revision - store.publishedRevision() > MAX_MEMBER_LAG
                && revision < UNREACHABLE_REVISION
                && store.isRaised();
    }

    /** Returns whether a revision can no longer be read from any source. */
    public boolean isLost(long revision) {
        return revision < recent.oldestRevision() && sourceOf(revision) == null;
    }

    /**
     * Returns whether a change without a previous value should have had one. As in etcd, a change at the compacted
     * revision need not.
     */
    public boolean hasLostPrevious(Change change) {
        return change.previousAddress() != 0 && change.revision() < store.compactedRevision();
    }

    @Override
    public byte @Nullable [] previous(Change change) {
        byte[] previous = store.previous(change);
        PreviousValues older = previous == null ? retainedSourceOf(change.revision()) : null;
        return older == null ? previous : older.previous(change);
    }

    @Override
    public int previousLength(Change change) {
        int length = store.previousLength(change);
        PreviousValues older = length < 0 ? retainedSourceOf(change.revision()) : null;
        return older == null ? length : older.previousLength(change);
    }

    /** Returns the history that has a revision on disk, with the most previous values, or null if it is compacted. */
    public @Nullable ChangeHistory sourceOf(long revision) {
        long compacted = store.compactedRevision();
        if (revision > compacted) {
            return store;
        }
        for (ChangeHistory history : pinned) {
            if (covers(history, revision)) {
                return history;
            }
        }
        ChangeHistory older = retainedSourceOf(revision);
        return older == null && revision == compacted ? store : older;
    }

    private ChangeSource.@Nullable RetainedHistory retainedSourceOf(long revision) {
        if (revision <= store.compactedRevision()) {
            for (Retained entry : retained) {
                if (covers(entry.history, revision)) {
                    return entry.history;
                }
            }
        }
        return null;
    }

    private static boolean covers(ChangeHistory history, long revision) {
        return history.compactedRevision() <= revision && revision <= history.publishedRevision();
    }

    /** Adds a history that compaction does not affect. It has the previous values of all its changes. */
    public void addPinned(ChangeHistory history) {
        pinned.add(history);
    }

    public void removePinned(ChangeHistory history) {
        pinned.remove(history);
    }

    /**
     * Opens a reader of published revisions, or returns null if the first is compacted. A retained history may end
     * before {@code toRevision}.
     */
    public @Nullable RevisionChanges open(long fromRevision, long toRevision) {
        // Another source may have the revision if this one is compacted or released concurrently.
        for (ChangeHistory source = sourceOf(fromRevision); source != null; source = sourceOf(fromRevision)) {
            RevisionChanges changes = source.revisions(fromRevision, Math.min(toRevision, source.publishedRevision()));
            if (changes != null) {
                return changes;
            }
        }
        return null;
    }

    /** Retains the store's history before a compaction takes effect. Apply thread only. */
    public void retain(long compactionRevision) {
        if (retained.size() < 2 * MAX_RETAINED) { // unless the event loop hangs, it releases the excess
            retained.add(new Retained(store.retainHistory(), compactionRevision));
        }
    }

    public boolean hasRetained() {
        return !retained.isEmpty();
    }

    /** Releases the histories that are not needed from a revision on, and any beyond the limit. Event loop only. */
    public void releaseBelow(long neededRevision) {
        while (hasRetained()
                && (retained.element().compactionRevision < neededRevision || retained.size() > MAX_RETAINED)) {
            retained.remove().history.close();
        }
    }

    /** Releases the histories that are needed only for revisions between these two, exclusive. Event loop only. */
    public void releaseBetween(long fromRevision, long toRevision) {
        for (Iterator<Retained> entries = retained.iterator(); entries.hasNext(); ) {
            Retained entry = entries.next();
            if (entry.history.compactedRevision() > fromRevision && entry.compactionRevision < toRevision) {
                entries.remove();
                entry.history.close();
            }
        }
    }

    /** Returns an upper bound of the size of the deleted files that the retained histories keep on disk. */
    public long retainedBytes() {
        return retained.stream()
                .mapToLong(entry -> entry.history.deletedBytes())
                .sum();
    }

    /** Releases the oldest histories that make up half of the {@link #retainedBytes}. Event loop only. */
    public void evictOldest() {
        for (long excess = Math.ceilDiv(retainedBytes(), 2); excess > 0 && hasRetained(); ) {
            try (ChangeSource.RetainedHistory oldest = retained.remove().history) {
                excess -= oldest.deletedBytes();
            }
        }
    }
}
