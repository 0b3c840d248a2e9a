/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import dev.nightjar.watch.model.WatcherState;
import dev.nightjar.watch.source.WatchHistory;
import java.lang.invoke.VarHandle;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Moves the watchers of one shard between the synced, unsynced and victim groups. Every state change goes through this
 * class, which throws {@link IllegalStateException} for one that is not in this table.
 *
 * <pre>
 *   From       To         When                                                   Method
 *   (new)      SYNCED     it starts above the cursor                             register
 *   (new)      UNSYNCED   it starts at or below the cursor                       register
 *   SYNCED     VICTIM     its stream is not writable, and the send queue is full toVictim
 *   SYNCED     UNSYNCED   a revision was too large for the dispatch round        toUnsynced, toChunked
 *   SYNCED     UNSYNCED   a previous value has to be read from disk              toCold
 *   UNSYNCED   SYNCED     it has caught up with the cursor                       advance, prepareCatchUp
 *   UNSYNCED   UNSYNCED   it needs a chunked response or a value from disk       toChunked, toCold
 *   UNSYNCED   VICTIM     its stream is not writable                             toVictim, prepareCatchUp
 *   VICTIM     UNSYNCED   its stream is writable again                           toUnsynced
 *   (open)     CLOSED     the client cancels it                                  cancel
 *   (any)      UNSYNCED   its next revision is compacted                         cancelCompacted
 *   (open)     CLOSED     the response that says so is due                       cancelCompactedNow
 *   (open)     CLOSED     its stream is closed                                   release
 * </pre>
 *
 * <p>Unlike in etcd, a victim holds no events. It only remembers its next revision and reads the shared history again,
 * so a slow client costs constant memory. A synced watcher changes its state only if the {@link ResponseQueue} cannot
 * take the response.
 */
final class WatcherStateMachine {
    private static final int MAX_VISITS = 10_000;

    private final SyncedGroup synced;
    private final UnsyncedGroup unsynced;
    private final VictimGroup victims;
    private final ResponseWriter writer;
    private final WatchHistory history;
    private final ShardScheduler scheduler;
    private final WatchObserver observer;
    private final Consumer<StreamState> onUnblocked;
    private int count;

    /** Whether the apply thread needs to wake the shard. */
    private volatile boolean active;

    /**
     * The unsynced and victim watchers, newest first. The list reuses the links that synced watchers use in the index.
     */
    private @Nullable Watcher firstLagging;

    private @Nullable Watcher laggingIterator;

    /** @param onUnblocked called when a stream no longer has {@linkplain Watcher#setBlocked blocked} watchers, or its send queue has drained */
    WatcherStateMachine(
            SyncedGroup synced,
            UnsyncedGroup unsynced,
            VictimGroup victims,
            ResponseWriter writer,
            WatchHistory history,
            ShardScheduler scheduler,
            WatchObserver observer,
            Consumer<StreamState> onUnblocked) {
        this.synced = synced;
        this.unsynced = unsynced;
        this.victims = victims;
        this.writer = writer;
        this.history = history;
        this.scheduler = scheduler;
        this.observer = observer;
        this.onUnblocked = onUnblocked;
    }

    /** Adds a new watcher. The shard must be {@linkplain #activate active}. */
    void register(Watcher watcher) {
        watcher.stream.add(watcher);
        count++;
        if (synced.canJoin(watcher)) {
            toSynced(watcher);
        } else {
            setState(watcher, WatcherState.UNSYNCED);
            unsynced.addNew(watcher);
        }
        scheduler.schedule();
    }

    private void toSynced(Watcher watcher) {
        if (watcher.needsDeferredProgress() && !writer.tryWritePosition(watcher)) {
            toVictim(watcher);
            return;
        }
        watcher.onSynced();
        unblock(watcher);
        setState(watcher, WatcherState.SYNCED);
        synced.add(watcher);
    }

    void toUnsynced(Watcher watcher) {
        setState(watcher, WatcherState.UNSYNCED);
        unsynced.add(watcher);
        // The caller may run after the sync loop within the same step.
        scheduler.schedule();
    }

    /** Queues a watcher whose next revision needs a chunked response. */
    void toChunked(Watcher watcher) {
        setState(watcher, WatcherState.UNSYNCED);
        watcher.setBlocked(true);
        watcher.stream.addOversized(watcher);
        victims.markReady(watcher.stream);
    }

    /** Queues a watcher whose next response needs previous values from disk. */
    void toCold(Watcher watcher) {
        setState(watcher, WatcherState.UNSYNCED);
        watcher.setBlocked(true);
        unsynced.addCold(watcher);
        scheduler.schedule();
    }

    void toVictim(Watcher watcher) {
        setState(watcher, WatcherState.VICTIM);
        watcher.setBlocked(true);
        victims.add(watcher);
    }

    /** Moves a synced watcher past its next revision by queuing the response. Returns false if the queue is full. */
    boolean tryEnqueue(Watcher watcher) {
        boolean hadBacklog = watcher.stream.hasBacklog();
        boolean first = watcher.stream.sendQueue().isEmpty();
        if (!watcher.stream.sendQueue().offer(watcher)) {
            return false;
        }
        watcher.advanceTo(watcher.nextRevision() + 1);
        addQueuedResponses(watcher, 1);
        if (first) {
            victims.addQueued(watcher.stream, hadBacklog);
        }
        return true;
    }

    /** Removes the head of a stream's send queue, which has been written or is no longer needed. */
    void dequeue(StreamState stream) {
        if (stream.isClosed()) {
            return;
        }
        addQueuedResponses(stream.sendQueue().remove().watcher(), -1);
        if (stream.sendQueue().isEmpty()) {
            victims.removeQueued(stream);
            onUnblocked.accept(stream);
        }
    }

    private void addQueuedResponses(Watcher watcher, int delta) {
        WatcherState before = watcher.reportedState();
        watcher.addQueuedResponses(delta);
        if (watcher.reportedState() != before) {
            observer.watcherStateChanged(before, watcher.reportedState());
        }
    }

    /**
     * Records that an unsynced watcher has received everything below a revision. It becomes synced or waits for another
     * pass.
     */
    void advance(Watcher watcher, long nextRevision) {
        watcher.advanceTo(nextRevision);
        unblock(watcher);
        if (synced.canJoin(watcher)) {
            toSynced(watcher);
        } else {
            unsynced.add(watcher);
        }
    }

    /** Queues an unsynced watcher for another pass from its current revision. */
    void retry(Watcher watcher) {
        unblock(watcher);
        unsynced.add(watcher);
    }

    /**
     * Returns whether a watcher taken from the unsynced group should join a pass. If not, moves it to its proper state.
     */
    boolean prepareCatchUp(Watcher watcher) {
        if (watcher.state() != WatcherState.UNSYNCED) {
            return false;
        }
        if (!watcher.stream.isWritableFor(watcher)) {
            toVictim(watcher);
        } else if (synced.canJoin(watcher)) {
            toSynced(watcher);
        } else if (history.isLost(watcher.nextRevision())) {
            cancelCompacted(watcher);
        } else {
            return true;
        }
        return false;
    }

    /** Removes a watcher from its open stream. */
    void cancel(Watcher watcher) {
        watcher.stream.remove(watcher);
        unblock(watcher);
        release(watcher);
    }

    /** Adds a new watcher whose start revision is compacted, and cancels it. */
    void registerCompacted(Watcher watcher) {
        watcher.stream.add(watcher);
        count++;
        cancelCompacted(watcher);
        scheduler.schedule();
    }

    /**
     * Ends a watcher with a response that carries {@code compact_revision}. While the {@link RetryThrottle} delays that
     * response, the watcher gets nothing else and counts as unsynced, so that no progress notification covers it.
     */
    void cancelCompacted(Watcher watcher) {
        setState(watcher, WatcherState.UNSYNCED);
        watcher.markCompacted();
        watcher.stream.endPriority(watcher);
        unblock(watcher);
        if (watcher.stream.sink().throttlesRetries()) {
            unsynced.addDelayed(watcher, () -> cancelCompactedNow(watcher));
        } else {
            cancelCompactedNow(watcher);
        }
    }

    void cancelCompactedNow(Watcher watcher) {
        if (!watcher.stream.isClosed()) {
            cancel(watcher);
            watcher.stream.addCompactedId(watcher.id);
            writer.writeCompacted(watcher, history.compactedRevision());
        }
    }

    /** Releases what a watcher holds in the shard. A queue that contains it skips it later. */
    void release(Watcher watcher) {
        unsynced.removeDelayed(watcher);
        watcher.stream.releaseMemory(watcher);
        setState(watcher, WatcherState.CLOSED);
        watcher.dropKeys(); // which are no longer charged
        count--;
        deactivateIfEmpty();
    }

    private void unblock(Watcher watcher) {
        if (watcher.setBlocked(false) && !watcher.stream.hasBlockedWatchers()) {
            onUnblocked.accept(watcher.stream);
        }
    }

    private void setState(Watcher watcher, WatcherState to) {
        WatcherState from = watcher.recordedState();
        if (!isLegal(watcher, to)) {
            throw new IllegalStateException("watcher " + watcher.id + " cannot change from " + from + " to " + to);
        }
        if (to != WatcherState.UNSYNCED) {
            watcher.stream.endPriority(watcher);
        }
        if (from == WatcherState.SYNCED) {
            synced.remove(watcher);
        }
        if (isLagging(to) && !isLagging(from)) {
            watcher.stream.countLagging(1);
            firstLagging = Watcher.push(firstLagging, watcher);
        } else if (isLagging(from) && !isLagging(to)) {
            watcher.stream.countLagging(-1);
            if (laggingIterator == watcher) {
                laggingIterator = watcher.next();
            }
            firstLagging = Watcher.unlink(firstLagging, watcher);
        }
        WatcherState reported = watcher.reportedState();
        watcher.setState(to);
        observer.watcherStateChanged(reported, watcher.reportedState());
    }

    private static boolean isLegal(Watcher watcher, WatcherState to) {
        return switch (watcher.recordedState()) {
            case SYNCED -> to != WatcherState.SYNCED;
            case UNSYNCED -> true;
            case VICTIM -> to == WatcherState.UNSYNCED || to == WatcherState.CLOSED;
            case CLOSED -> watcher.isNew() && (to == WatcherState.SYNCED || to == WatcherState.UNSYNCED);
        };
    }

    private static boolean isLagging(WatcherState state) {
        return state == WatcherState.UNSYNCED || state == WatcherState.VICTIM;
    }

    /** Makes the apply thread wake the shard from now on, and returns whether it was inactive. */
    boolean activate() {
        if (active) {
            return false;
        }
        active = true;
        // Pairs with the fence in WatchShard.onPublish().
        VarHandle.fullFence();
        return true;
    }

    void deactivateIfEmpty() {
        if (count == 0) {
            active = false;
        }
    }

    /** Thread-safe. */
    boolean isActive() {
        return active;
    }

    /** Returns whether revisions at or below the cursor are still needed. */
    boolean hasLagging() {
        return firstLagging != null || !victims.queuedStreams().isEmpty();
    }

    /**
     * Returns the lowest revision that lagging watchers and send queues need and that can still be read, or 0 if they are
     * too many to visit.
     */
    long oldestNeededRevision() {
        long oldest = Long.MAX_VALUE;
        int visits = 0;
        for (Watcher watcher = firstLagging; watcher != null; watcher = watcher.next()) {
            if (watcher.state() != WatcherState.CLOSED) {
                oldest = minReadable(oldest, watcher.nextRevision());
            }
            if (++visits > MAX_VISITS) {
                return 0;
            }
        }
        for (StreamState stream : victims.queuedStreams()) {
            oldest = minReadable(oldest, stream.sendQueue().firstRevision());
            if (++visits > MAX_VISITS) {
                return 0;
            }
        }
        return oldest;
    }

    /** Returns the highest revision at or below the cursor that may still be needed. */
    long newestNeededRevision() {
        return firstLagging != null || victims.queuedStreams().size() > MAX_VISITS
                ? Long.MAX_VALUE
                : victims.queuedStreams().stream()
                        .mapToLong(stream -> stream.sendQueue().lastRevision())
                        .reduce(0, Math::max);
    }

    private long minReadable(long oldest, long revision) {
        return revision < oldest && !history.isLost(revision) ? revision : oldest;
    }

    /**
     * Restarts the one iteration over lagging watchers. It may span tasks, and omits watchers that start lagging later.
     */
    void rewindLagging() {
        laggingIterator = firstLagging;
    }

    @Nullable
    Watcher nextLagging() {
        Watcher watcher = laggingIterator;
        if (watcher != null) {
            laggingIterator = watcher.next();
        }
        return watcher;
    }
}
