/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch;

import dev.nightjar.core.mvcc.ChangeHistory;
import dev.nightjar.core.mvcc.ChangeSource;
import dev.nightjar.core.mvcc.RevisionChanges;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The history from before the latest compactions, for the watchers of one shard: what was written just before is
 * theirs, even if it is so much that the recent history does not hold it. Each is kept until the shard's cursor has
 * passed it, and for some seconds more while there are watchers that lag.
 */
final class PastHistory {
    /** A loop that is farther behind than so many compactions has stood still. */
    private static final int MOST_KEPT = 16;

    /** Of those that the cursor has passed: the rest of the room is for new ones. */
    private static final int MOST_PASSED = 8;

    /**
     * For those who lag, and for responses that are made as they are sent. Compaction takes about as long to give files
     * back.
     */
    private static final long KEPT_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final WatchShard shard;
    private final ChangeSource source;
    private final WatchEnvironment.Timer timer;
    private final ConcurrentLinkedQueue<Kept> histories = new ConcurrentLinkedQueue<>();

    /** A timer has been set for the end of the first of them. */
    private boolean endAwaited;

    private record Kept(ChangeSource.Kept history, long untilNanos) {}

    PastHistory(WatchShard shard, ChangeSource source, WatchEnvironment.Timer timer) {
        this.shard = shard;
        this.source = source;
        this.timer = timer;
    }

    /** Keeps the history as it is before a compaction; apply thread. */
    void add() {
        if (histories.size() < MOST_KEPT) {
            histories.add(new Kept(source.kept(), shard.nanoTime() + KEPT_NANOS));
        }
    }

    /**
     * Lets go of what is not needed any more; on the loop.
     *
     * @param watched whether there are watchers
     * @param cursor of the shard
     * @param lagging whether some of them may lack something below it
     */
    void letGo(boolean watched, long cursor, boolean lagging) {
        Kept first = histories.peek();
        while (first != null && (!watched || first.history.publishedRevision() <= cursor)) {
            long left = first.untilNanos - shard.nanoTime();
            if (watched && lagging && left > 0 && histories.size() <= MOST_PASSED) {
                awaitEnd(left);
                return;
            }
            histories.remove().history.close();
            endAwaited = false;
            first = histories.peek();
        }
    }

    /** Has a turn look again when the time is over. */
    private void awaitEnd(long nanos) {
        if (!endAwaited) {
            endAwaited = true;
            timer.schedule(shard::schedule, nanos);
        }
    }

    void clear() {
        for (Kept kept = histories.poll(); kept != null; kept = histories.poll()) {
            kept.history.close();
        }
    }

    /**
     * The changes of some published revisions, for a reader that may pause; null if the first is gone. They end early
     * if they come from a history that was kept before the last of them was written. Any thread.
     */
    @Nullable
    RevisionChanges revisions(long fromRevision, long toRevision) {
        RevisionChanges changes = source.revisions(fromRevision, toRevision);
        ChangeHistory kept = changes == null ? from(fromRevision) : null;
        return kept == null ? changes : kept.revisions(fromRevision, Math.min(toRevision, kept.publishedRevision()));
    }

    /** Where the changes from a revision on are, null if they are gone; any thread. */
    @Nullable
    ChangeHistory from(long revision) {
        if (revision >= source.compactedRevision()) {
            return source;
        }
        for (Kept kept : histories) {
            ChangeHistory history = kept.history;
            if (history.compactedRevision() <= revision && revision <= history.publishedRevision()) {
                return history;
            }
        }
        return null;
    }
}
