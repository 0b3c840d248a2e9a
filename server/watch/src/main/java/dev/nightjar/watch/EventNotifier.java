/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import dev.nightjar.base.Throttle;
import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.mvcc.changes.ChangeHistory;
import dev.nightjar.watch.match.MatchCollector;
import dev.nightjar.watch.match.Matches;
import dev.nightjar.watch.match.WatchedRange;
import dev.nightjar.watch.model.WatchLimits;
import dev.nightjar.watch.model.WatcherState;
import dev.nightjar.watch.source.EventHistory;
import dev.nightjar.watch.source.HistoryFetch;
import dev.nightjar.watch.source.WatchHistory;
import java.util.ArrayDeque;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * etcd's {@code notify}: delivers newly published changes to the synced watchers.
 *
 * <p>It works in dispatch rounds, each of which may span several tasks. A round matches a bounded number of whole
 * revisions after the cursor, once per distinct range. It then queues the affected watchers on their streams, advances
 * the cursor, and writes one stream after the other, so that each stream is flushed once. As in etcd, a watcher gets one
 * response per revision, and the responses of a stream are in revision order:
 *
 * <pre>
 *   cursor 7, published 10                  match 8, 9, 10:  range "a": [8, 10], range "b": [9]
 *   stream 1: watchers of "a" and "b"       a@8, b@9, a@10, one flush
 *   stream 2: the same, not writable        the three go to its send queue; a watcher that finds it full becomes a victim
 *   cursor 10
 * </pre>
 *
 * <p>A round with several revisions saves system calls. To encourage that, the next round is throttled if rounds would
 * otherwise take more than half of the event loop's time.
 */
final class EventNotifier {
    /** A shorter round is never followed by a delay, because the timer would cost more than it saves. */
    static final long MIN_THROTTLED_ROUND_NANOS = 50_000;

    private static final int DELAY_FACTOR = 8;

    /** Queuing a watcher is this many times cheaper than matching a change. */
    private static final int WATCHERS_PER_CHANGE = 4;

    private enum Phase {
        /** No round is in progress. */
        IDLE,
        /** The cursor has fallen out of the in-memory history, and a history reader is fetching the next changes. */
        FETCHING,
        /** Matching continues in the next step, with fetched changes or inside a large revision. */
        MATCHING,
        /** The watchers of the matched ranges are being queued on their streams. The cursor advances after that. */
        QUEUING,
        /** Responses are being written. */
        WRITING
    }

    private final SyncedGroup synced;
    private final WatcherStateMachine watchers;
    private final StreamRegistry streams;
    private final ResponseWriter writer;
    private final WatchHistory history;
    private final ShardScheduler scheduler;
    private final WatchLimits limits;
    private final MatchCollector<Watcher> collector;
    private final ChangeHistory.Visitor visitor = this::visit;
    private final ArrayDeque<StreamState> pendingStreams = new ArrayDeque<>();
    private Phase phase = Phase.IDLE;

    // Matching
    private @Nullable HistoryFetch fetched;
    private long visitedRevision;
    private int visitedChanges;
    private long visitedBytes;

    /** A step that resumes inside a revision visits it from its start, and skips this many changes. */
    private int alreadyMatched;

    private int nextRange;

    // Throttling
    private final Throttle throttle;
    private final ShardScheduler.Wakeup throttleWakeup;
    private long roundNanos;
    private boolean roundReachedPublished;

    /**
     * Set at the end of a round and cleared by the next change. A change at or after {@link #busyUntilNanos} is not
     * delayed.
     */
    private boolean awaitingChange;

    private long busyUntilNanos;

    EventNotifier(
            SyncedGroup synced,
            WatcherStateMachine watchers,
            StreamRegistry streams,
            ResponseWriter writer,
            WatchHistory history,
            ShardScheduler scheduler,
            WatchLimits limits) {
        this.synced = synced;
        this.watchers = watchers;
        this.streams = streams;
        this.writer = writer;
        this.history = history;
        this.scheduler = scheduler;
        this.limits = limits;
        collector = new MatchCollector<>(limits.revision());
        throttle = new Throttle(DELAY_FACTOR, limits.maxThrottleDelay());
        throttleWakeup = scheduler.newWakeup();
    }

    /** Does a bounded part of a dispatch round and returns whether more can be done immediately. */
    boolean notifyWatchers() {
        long start = scheduler.nanoTime();
        if (isIdle() && (synced.cursor() >= history.publishedRevision() || isThrottled(start))) {
            return false;
        }
        boolean more = advanceRound();
        long end = scheduler.nanoTime();
        roundNanos += end - start;
        if (isIdle()) {
            endRound(end);
        }
        return more;
    }

    boolean isIdle() {
        return phase == Phase.IDLE;
    }

    long cursor() {
        return synced.cursor();
    }

    /** Lets the next round start without delay. */
    void skipDelay() {
        throttle.reset();
    }

    /**
     * Starts a round without delay before a stream's request is served, so that its response normally follows the events of
     * all writes that were acknowledged before.
     */
    void expedite(StreamState stream) {
        if (!stream.isClosed() && stream.hasWatchers()) {
            skipDelay();
            if (isIdle() && notifyWatchers()) {
                scheduler.schedule();
            }
            drain(stream);
            writer.flushAll();
        }
    }

    /**
     * Moves the cursor to the published revision without notifying. Only valid while there are no synced watchers to
     * serve.
     */
    void skipToPublished() {
        long published = history.publishedRevision();
        if (published > synced.cursor()) {
            synced.setCursor(published);
            if (phase == Phase.MATCHING || phase == Phase.FETCHING) {
                discardMatches();
            }
        }
    }

    /**
     * Writes some of a stream's responses ahead of other streams, and returns whether it has all events up to the
     * cursor. Progress notifications wait for this, so that they never overtake events.
     */
    boolean drain(StreamState stream) {
        if (phase != Phase.QUEUING && stream.hasPending()) {
            writeStream(stream, limits.dispatch().responses());
        }
        return phase != Phase.QUEUING && !stream.hasPending();
    }

    private boolean advanceRound() {
        if (phase == Phase.FETCHING) {
            return false;
        }
        if (phase == Phase.QUEUING) {
            queueWatchers();
        }
        if (phase == Phase.QUEUING || (phase == Phase.WRITING && writeStreams())) {
            return true;
        }
        long published = history.publishedRevision();
        if (synced.isEmpty()) {
            skipToPublished();
        } else if (synced.cursor() < published) {
            match(published);
        }
        return switch (phase) {
            case FETCHING -> false;
            case MATCHING, QUEUING -> true;
            case WRITING -> writeStreams() || synced.cursor() < published;
            case IDLE -> synced.cursor() < published;
        };
    }

    private void match(long publishedRevision) {
        collector.startStep();
        alreadyMatched = visitedChanges;
        visitedChanges = 0;
        visitedBytes = 0;
        visitedRevision = synced.cursor();
        if (fetched != null) {
            matchFetched(fetched);
            return;
        }
        long end = history.recent().read(synced.cursor() + 1, publishedRevision, visitor);
        if (end == EventHistory.EVICTED) {
            fetch(publishedRevision);
        } else if (!pauseIfInside(end)) {
            roundReachedPublished = end > publishedRevision;
            finishMatching(end);
        }
    }

    private void matchFetched(HistoryFetch result) {
        long end = result.end();
        for (Change change : result.changes()) {
            if (!visit(change)) {
                if (pauseIfInside(change.revision())) {
                    return;
                }
                // The remaining changes are fetched again.
                end = change.revision();
                break;
            }
        }
        fetched = null;
        if (result.isPartial()) {
            synced.setMatchedRevision(result.from());
            visitedChanges = 0;
            read(result);
        } else {
            roundReachedPublished = false;
            finishMatching(end);
        }
    }

    private boolean visit(Change change) {
        boolean startsRevision = change.revision() != visitedRevision;
        if (startsRevision
                && (visitedChanges >= limits.dispatch().changes()
                        || visitedBytes >= limits.dispatch().bytes())) {
            return false;
        }
        if (visitedChanges >= alreadyMatched && collector.isStepFull()) {
            return false;
        }
        visitedRevision = change.revision();
        visitedBytes += change.keyValueBytes();
        if (visitedChanges++ >= alreadyMatched) {
            synced.match(change, collector);
        }
        return true;
    }

    /** If matching stopped inside the round's first revision, arranges to continue there and returns true. */
    private boolean pauseIfInside(long stopRevision) {
        boolean inside = stopRevision == synced.cursor() + 1 && visitedRevision == stopRevision;
        if (inside) {
            phase = Phase.MATCHING;
            synced.setMatchedRevision(stopRevision);
        }
        return inside;
    }

    private void finishMatching(long endRevision) {
        visitedChanges = 0;
        synced.setMatchedRevision(endRevision - 1);
        if (visitedRevision >= endRevision) {
            collector.truncate(endRevision);
        }
        collector.combineParts();
        phase = Phase.QUEUING;
        nextRange = 0;
        queueWatchers();
    }

    /** Abandons a round that has not queued any watcher yet. A fetch in progress is ignored when it completes. */
    private void discardMatches() {
        if (phase == Phase.MATCHING) {
            phase = Phase.IDLE;
        }
        visitedChanges = 0;
        if (fetched != null) {
            fetched.close();
            fetched = null;
        }
        collector.clear();
    }

    private void queueWatchers() {
        for (int budget = WATCHERS_PER_CHANGE * limits.dispatch().changes(); budget > 0; budget--) {
            Watcher watcher = nextMatchedWatcher();
            if (watcher == null) {
                synced.setCursor(Math.max(synced.cursor(), synced.matchedRevision()));
                phase = Phase.WRITING;
                return;
            }
            StreamState stream = watcher.stream;
            boolean first = !stream.hasPending();
            if (!stream.isClosed() && addPending(watcher) && first) {
                pendingStreams.add(stream);
            }
        }
    }

    /** Queues a watcher for its next response of the round, and returns whether there is one. */
    private boolean addPending(Watcher watcher) {
        long revision = matchesOf(watcher).nextRevision(watcher.nextRevision(), watcher.options);
        if (revision > synced.matchedRevision()) {
            return false;
        }
        watcher.stream.addPending(watcher, revision);
        return true;
    }

    private static Matches matchesOf(Watcher watcher) {
        return Objects.requireNonNull(watcher.range().matches());
    }

    private @Nullable Watcher nextMatchedWatcher() {
        Watcher watcher = synced.next();
        while (watcher == null && nextRange < collector.ranges().size()) {
            WatchedRange<Watcher> range = collector.ranges().get(nextRange++);
            if (!Objects.requireNonNull(range.matches()).isEmpty()) {
                synced.iterate(range);
                watcher = synced.next();
            }
        }
        return watcher;
    }

    /**
     * Writes responses until the round is complete or the step's budget is used up; returns true in the second case.
     */
    private boolean writeStreams() {
        int budget = limits.dispatch().responses();
        long start = scheduler.nanoTime();
        boolean exhausted = false;
        while (!exhausted && !pendingStreams.isEmpty()) {
            StreamState stream = pendingStreams.element();
            budget -= Math.max(1, writeStream(stream, budget));
            if (!stream.hasPending()) {
                pendingStreams.remove();
            }
            exhausted = budget <= 0 || scheduler.nanoTime() - start >= ShardScheduler.TIME_SLICE_NANOS;
        }
        if (pendingStreams.isEmpty()) {
            collector.clear();
            phase = Phase.IDLE;
        }
        return exhausted;
    }

    /** Writes up to {@code limit} of a stream's responses, in revision order, and returns their number. */
    private int writeStream(StreamState stream, int limit) {
        int count = 0;
        for (; count < limit && stream.hasPending(); count++) {
            Watcher watcher = stream.removePending();
            if (watcher.state() == WatcherState.SYNCED) {
                write(watcher);
            }
        }
        writer.flush(stream);
        return count;
    }

    private void write(Watcher watcher) {
        ResponseWriter.Result result = writer.writeNext(watcher, matchesOf(watcher), 0);
        if (result == ResponseWriter.Result.COMPLETE || watcher.state() == WatcherState.CLOSED) {
            return;
        }
        if (result == ResponseWriter.Result.MORE || watchers.tryEnqueue(watcher)) {
            addPending(watcher);
            return;
        }
        switch (watcher.stream.sendQueue().isEmpty() ? result : ResponseWriter.Result.NOT_WRITABLE) {
            case NOT_WRITABLE -> watchers.toVictim(watcher);
            case OVERSIZED -> watchers.toChunked(watcher);
            case NOT_CACHED -> watchers.toCold(watcher);
            default -> watchers.toUnsynced(watcher);
        }
    }

    /**
     * Reads the revisions after the cursor from disk. If they are compacted, cancels the watchers that may have missed
     * events.
     */
    private void fetch(long publishedRevision) {
        discardMatches();
        long next = synced.cursor() + 1;
        ChangeHistory source = history.sourceOf(next);
        if (source != null) {
            read(new HistoryFetch(source, next, Math.min(publishedRevision, source.publishedRevision()), limits));
            return;
        }
        long compacted = history.compactedRevision();
        for (Watcher watcher : streams.allWatchers()) {
            if (watcher.state() == WatcherState.SYNCED) {
                watcher.advanceTo(next);
                if (watcher.nextRevision() < compacted) {
                    watchers.cancelCompacted(watcher);
                }
            }
        }
        synced.setCursor(compacted - 1);
    }

    private void read(HistoryFetch request) {
        phase = Phase.FETCHING;
        scheduler.readHistory(request::read, _ -> onFetched(request));
    }

    private void onFetched(HistoryFetch result) {
        phase = Phase.MATCHING;
        fetched = result;
        Throwable failure = result.failure();
        if (result.from() != synced.cursor() + 1 || result.isCompacted()) {
            discardMatches();
        } else if (failure != null) {
            discardMatches();
            for (Watcher watcher : streams.allWatchers()) {
                if (watcher.state() == WatcherState.SYNCED) {
                    writer.fail(watcher.stream, failure);
                }
            }
            skipToPublished();
        }
    }

    private boolean isThrottled(long nowNanos) {
        if (awaitingChange && nowNanos - busyUntilNanos >= 0) {
            throttle.reset();
        }
        awaitingChange = false;
        long delayNanos = throttle.remainingNanos(nowNanos);
        if (delayNanos > 0) {
            throttleWakeup.scheduleIn(delayNanos);
        }
        return delayNanos > 0;
    }

    private void endRound(long nowNanos) {
        // A round that left a backlog is not followed by a delay.
        if (roundReachedPublished && roundNanos >= MIN_THROTTLED_ROUND_NANOS) {
            throttle.record(roundNanos, synced.cursor(), nowNanos);
        } else {
            throttle.reset();
        }
        awaitingChange = true;
        busyUntilNanos = nowNanos + roundNanos;
        roundNanos = 0;
    }
}
