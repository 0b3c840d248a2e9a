/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import dev.nightjar.mvcc.range.KeySelector;
import dev.nightjar.watch.match.WatchedRange;
import dev.nightjar.watch.model.WatchOptions;
import dev.nightjar.watch.model.WatcherState;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * One or more watched key ranges with one position in history. A server may have millions, so the state is packed into
 * few fields.
 */
final class Watcher extends WatchedRange.Member<Watcher> {
    /** No event was sent since the last periodic progress check. */
    private static final int IDLE = 1;

    /** The start revision is above the cursor. No progress is reported until it is reached. */
    private static final int FUTURE_START = 1 << 1;

    /** The next revision is both the start revision and the compacted one, so its events have no previous values. */
    private static final int STARTS_AT_COMPACTION = 1 << 2;

    /** The range has too many keys or changes for a {@code KeyLookup}. */
    private static final int DENSE = 1 << 3;

    /** The watcher has advanced past the last revision sent to the client, which would resume further back. */
    private static final int UNREPORTED = 1 << 4;

    /** It was lagging when a compaction was announced, and is due a progress notification when it is synced. */
    private static final int PROGRESS_DEFERRED = 1 << 5;

    private static final int BLOCKED = 1 << 6;

    /** Distinguishes a closed watcher from a new one, whose state is also {@code CLOSED}. */
    private static final int REGISTERED = 1 << 7;

    /** The watcher has been sent events since it became synced, so its client is not ahead of the send queue. */
    private static final int SENT_SINCE_SYNCED = 1 << 8;

    /** The history that the watcher needs is compacted, and only its final response is left to send. */
    private static final int COMPACTED = 1 << 9;

    final StreamState stream;
    final long id;
    final WatchOptions options;
    private long nextRevision;
    private WatcherState state = WatcherState.CLOSED;
    private short flags = IDLE;
    private short queuedResponses;
    private @Nullable Watcher nextInQueue;

    Watcher(StreamState stream, long id, KeySelector keys, WatchOptions options, long nextRevision) {
        super(keys);
        this.stream = stream;
        this.id = id;
        this.options = options.intern();
        this.nextRevision = nextRevision;
    }

    /** Returns the state, which is {@code CLOSED} as soon as the stream is closed or the history is lost. */
    WatcherState state() {
        return stream.isClosed() || has(COMPACTED) ? WatcherState.CLOSED : state;
    }

    /** Returns the group that still contains the watcher; those of a closed stream are removed gradually. */
    WatcherState recordedState() {
        return state;
    }

    /** Returns the state for metrics and stats, in which a synced watcher with queued responses counts as a victim. */
    WatcherState reportedState() {
        return state == WatcherState.SYNCED && queuedResponses > 0 ? WatcherState.VICTIM : state;
    }

    /** For {@link WatcherStateMachine} only. */
    void addQueuedResponses(int delta) {
        queuedResponses = (short) (queuedResponses + delta);
    }

    /** Returns the revision of the watcher's first response in the send queue, or 0 if there is none. */
    long firstQueuedRevision() {
        return queuedResponses > 0 ? stream.sendQueue().firstRevisionOf(this) : 0;
    }

    void markCompacted() {
        set(COMPACTED, true);
    }

    boolean isNew() {
        return !has(REGISTERED);
    }

    /** For {@link WatcherStateMachine} only. */
    void setState(WatcherState state) {
        set(REGISTERED, true);
        this.state = state;
    }

    /**
     * Returns the lowest revision that has been neither written nor queued; etcd's {@code minRev}. For an idle synced watcher it trails
     * the cursor.
     */
    long nextRevision() {
        return nextRevision;
    }

    /** Advances the next revision without sending anything. Never moves back. */
    void advanceTo(long revision) {
        if (revision > nextRevision) {
            startIfReached(nextRevision);
            nextRevision = revision;
            set(STARTS_AT_COMPACTION, false);
            set(UNREPORTED, true);
        }
    }

    /** Records a response from which the client will resume after {@code revision}. */
    void onReported(long revision) {
        advanceTo(revision + 1);
        set(UNREPORTED, nextRevision > revision + 1);
    }

    void onEventsSent() {
        set(IDLE, false);
        set(SENT_SINCE_SYNCED, true);
        stream.onEventsSent();
    }

    void onSynced() {
        set(PROGRESS_DEFERRED | DENSE | SENT_SINCE_SYNCED, false);
        if (!hasFutureStart()) {
            stream.forbidBroadcastBelow(nextRevision - 1);
        }
    }

    /** Returns whether no event was sent since the previous call. */
    boolean checkAndResetIdle() {
        return !set(IDLE, true);
    }

    /** Returns whether a client that reconnected now might ask for this revision or an older one. */
    boolean resumesAtOrBelow(long revision) {
        return has(UNREPORTED) || nextRevision <= revision;
    }

    void deferProgress() {
        set(PROGRESS_DEFERRED, true);
    }

    boolean needsDeferredProgress() {
        return has(PROGRESS_DEFERRED) && has(UNREPORTED) && !hasFutureStart();
    }

    /**
     * Returns whether a progress notification at the stream's {@linkplain StreamState#sentRevision sent revision} would
     * be correct, and would not be below the start revision or the revision of an earlier response.
     */
    boolean canReportProgress(long revision) {
        startIfReached(revision);
        if (state() != WatcherState.SYNCED) {
            return false;
        }
        return hasQueuedResponses() ? has(SENT_SINCE_SYNCED) : !hasFutureStart() && nextRevision <= revision + 1;
    }

    boolean hasQueuedResponses() {
        return queuedResponses > 0;
    }

    boolean hasFutureStart() {
        return has(FUTURE_START);
    }

    void setFutureStart(boolean future) {
        if (set(FUTURE_START, future)) {
            stream.countFuture(future ? 1 : -1);
        }
    }

    void startIfReached(long cursor) {
        if (hasFutureStart() && nextRevision <= cursor) {
            stream.forbidBroadcastBelow(nextRevision);
            setFutureStart(false);
        }
    }

    /**
     * Marks a watcher as having a response that could not be written yet. It stays blocked until it is served, and
     * delays progress notifications on its stream.
     *
     * @return whether the flag changed
     */
    boolean setBlocked(boolean blocked) {
        boolean changed = set(BLOCKED, blocked);
        if (changed) {
            stream.countBlocked(blocked ? 1 : -1);
        }
        return changed;
    }

    boolean isDense() {
        return has(DENSE);
    }

    void setDense(boolean dense) {
        set(DENSE, dense);
    }

    void markStartsAtCompaction() {
        set(STARTS_AT_COMPACTION, true);
    }

    /** Returns the revision whose events get no previous value, or 0. */
    long noPrevKvRevision() {
        return has(STARTS_AT_COMPACTION) ? nextRevision : 0;
    }

    private boolean has(int flag) {
        return (flags & flag) != 0;
    }

    /** Returns whether the flag changed. */
    private boolean set(int flag, boolean value) {
        int before = flags;
        flags = (short) (value ? flags | flag : flags & ~flag);
        return flags != before;
    }

    /**
     * An intrusive FIFO queue, so a watcher can be in only one at a time. A watcher that is closed stays queued;
     * consumers must check the state.
     */
    static class Queue {

        private @Nullable Watcher head;
        private @Nullable Watcher tail;

        boolean isEmpty() {
            return head == null;
        }

        void add(Watcher watcher) {
            if (tail == null) {
                head = watcher;
            } else {
                tail.nextInQueue = watcher;
            }
            tail = watcher;
        }

        @Nullable
        Watcher poll() {
            Watcher first = head;
            if (first != null) {
                head = first.nextInQueue;
                first.nextInQueue = null;
                if (head == null) {
                    tail = null;
                }
            }
            return first;
        }

        Watcher remove() {
            return Objects.requireNonNull(poll());
        }

        /** Drops leading closed watchers and returns the first open one, or null. */
        @Nullable
        Watcher peekOpen() {
            while (head != null && head.state() == WatcherState.CLOSED) {
                poll();
            }
            return head;
        }

        /** Empties the queue without unlinking. The watchers must not be queued again. */
        void clear() {
            head = null;
            tail = null;
        }
    }
}
