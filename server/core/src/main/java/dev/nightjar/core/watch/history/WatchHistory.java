/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch.history;

import dev.nightjar.core.mvcc.ChangeHistory;
import dev.nightjar.core.mvcc.ChangeSource;
import dev.nightjar.core.mvcc.RevisionChanges;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * All history available to the watchers of one shard: the in-memory {@link EventHistory}, the store, the history
 * retained from before recent compactions, and the history that subscriptions have pinned.
 *
 * <p>etcd cancels every unsynced watcher that a compaction overtakes. A retained history spares those that are only
 * slightly behind. It is released when the shard's cursor has passed it, or up to ten seconds after the compaction if
 * watchers are lagging.
 *
 * <p>Thread-safe, except where a method names its thread.
 */
public final class WatchHistory {
    /** A shard that falls behind by more compactions than this cancels the affected watchers. */
    private static final int MAX_RETAINED = 16;

    /**
     * Beyond this number, histories retained only for lagging watchers are released early, to leave slots for new ones.
     */
    private static final int MAX_RETAINED_FOR_LAGGING = 8;

    private static final long GRACE_PERIOD_NANOS = TimeUnit.SECONDS.toNanos(10);

    private record Retained(ChangeSource.RetainedHistory history, long deadlineNanos) {}

    private final ChangeSource store;
    private final EventHistory recent;
    private final Queue<Retained> retained = new ConcurrentLinkedQueue<>();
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

    /** Returns whether a revision can no longer be read from any source. */
    public boolean isLost(long revision) {
        return revision < recent.oldestRevision() && sourceOf(revision) == null;
    }

    /** Returns whether compaction may have removed the previous values of a revision that is read from disk. */
    public boolean mayLackPrevKv(long revision) {
        return revision < store.compactedRevision()
                && revision < recent.oldestRevision()
                && pinnedSourceOf(revision) == null;
    }

    /**
     * Returns the store, or the retained or pinned history, that has a revision on disk, or null if it is compacted.
     */
    public @Nullable ChangeHistory sourceOf(long revision) {
        if (revision >= store.compactedRevision()) {
            return store;
        }
        for (Retained entry : retained) {
            if (covers(entry.history, revision)) {
                return entry.history;
            }
        }
        return pinnedSourceOf(revision);
    }

    private @Nullable ChangeHistory pinnedSourceOf(long revision) {
        for (ChangeHistory history : pinned) {
            if (covers(history, revision)) {
                return history;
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
        RevisionChanges changes = store.revisions(fromRevision, toRevision);
        ChangeHistory source = changes == null ? sourceOf(fromRevision) : null;
        return source == null
                ? changes
                : source.revisions(fromRevision, Math.min(toRevision, source.publishedRevision()));
    }

    /** Retains the store's history before a compaction takes effect. Apply thread only. */
    public void retain(long nowNanos) {
        if (retained.size() < MAX_RETAINED) {
            retained.add(new Retained(store.retainHistory(), nowNanos + GRACE_PERIOD_NANOS));
        }
    }

    /**
     * Releases the retained histories that the shard no longer needs. Event loop only.
     *
     * @param lagging whether any watcher may still need revisions at or below the cursor
     * @return nanoseconds until the next grace period ends, or 0 if none is running
     */
    public long releasePassed(long cursor, boolean lagging, long nowNanos) {
        for (Retained entry = retained.peek();
                entry != null && entry.history.publishedRevision() <= cursor;
                entry = retained.peek()) {
            long remainingNanos = entry.deadlineNanos - nowNanos;
            if (lagging && remainingNanos > 0 && retained.size() <= MAX_RETAINED_FOR_LAGGING) {
                return remainingNanos;
            }
            retained.remove().history.close();
        }
        return 0;
    }

    /** Releases all retained histories. Event loop only. */
    public void releaseAll() {
        for (Retained entry = retained.poll(); entry != null; entry = retained.poll()) {
            entry.history.close();
        }
    }
}
