/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch.history;

import dev.nightjar.core.mvcc.ChangeHistory;
import dev.nightjar.core.mvcc.ChangeSource;
import dev.nightjar.core.mvcc.RevisionChanges;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * All history available to the watchers of one shard: the in-memory {@link EventHistory}, the store, and views of the
 * store that were pinned before recent compactions.
 *
 * <p>The pinned views keep a compaction from canceling watchers that are only slightly behind. A view is released when
 * the shard's cursor has passed it, or up to ten seconds later if watchers are lagging.
 *
 * <p>Thread-safe, except where a method names its thread.
 */
public final class WatchHistory {
    /** A shard that falls behind by more compactions than this cancels the affected watchers. */
    private static final int MAX_PINNED = 16;

    /** Views pinned only for lagging watchers are released early beyond this number, to leave slots for new ones. */
    private static final int MAX_PINNED_FOR_LAGGING = 8;

    private static final long GRACE_PERIOD_NANOS = TimeUnit.SECONDS.toNanos(10);

    private record PinnedView(ChangeSource.RetainedHistory history, long deadlineNanos) {}

    private final ChangeSource store;
    private final EventHistory recent;
    private final Queue<PinnedView> pinned = new ConcurrentLinkedQueue<>();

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
        return revision < store.compactedRevision() && revision < recent.oldestRevision();
    }

    /** Returns the store or the pinned view that has a revision on disk, or null if it is compacted. */
    public @Nullable ChangeHistory sourceOf(long revision) {
        if (revision >= store.compactedRevision()) {
            return store;
        }
        for (PinnedView view : pinned) {
            ChangeHistory history = view.history;
            if (history.compactedRevision() <= revision && revision <= history.publishedRevision()) {
                return history;
            }
        }
        return null;
    }

    /**
     * Opens a reader of published revisions, or returns null if the first is compacted. A pinned view may end before
     * {@code toRevision}.
     */
    public @Nullable RevisionChanges open(long fromRevision, long toRevision) {
        RevisionChanges changes = store.revisions(fromRevision, toRevision);
        ChangeHistory view = changes == null ? sourceOf(fromRevision) : null;
        return view == null ? changes : view.revisions(fromRevision, Math.min(toRevision, view.publishedRevision()));
    }

    /** Pins the store's history before a compaction takes effect. Apply thread only. */
    public void pin(long nowNanos) {
        if (pinned.size() < MAX_PINNED) {
            pinned.add(new PinnedView(store.retainHistory(), nowNanos + GRACE_PERIOD_NANOS));
        }
    }

    /**
     * Releases the views that the shard no longer needs. Event loop only.
     *
     * @param lagging whether any watcher may still need revisions at or below the cursor
     * @return nanoseconds until the next grace period ends, or 0 if none is running
     */
    public long releasePassed(long cursor, boolean lagging, long nowNanos) {
        for (PinnedView view = pinned.peek();
                view != null && view.history.publishedRevision() <= cursor;
                view = pinned.peek()) {
            long remainingNanos = view.deadlineNanos - nowNanos;
            if (lagging && remainingNanos > 0 && pinned.size() <= MAX_PINNED_FOR_LAGGING) {
                return remainingNanos;
            }
            pinned.remove().history.close();
        }
        return 0;
    }

    /** Releases all pinned views. Event loop only. */
    public void releaseAll() {
        for (PinnedView view = pinned.poll(); view != null; view = pinned.poll()) {
            view.history.close();
        }
    }
}
