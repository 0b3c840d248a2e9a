/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import dev.nightjar.watch.source.WatchHistory;
import dev.nightjar.watch.stats.WatchStats.StalledStream;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.SequencedMap;
import java.util.SequencedSet;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * The streams that have a backlog. Backpressure applies per stream, so victims and responses are queued on their stream,
 * and this class tracks the streams. It also reports those that stay blocked.
 */
final class VictimGroup {
    /** A stream that is blocked for this long is reported as stalled. */
    static final long STALL_THRESHOLD_NANOS = TimeUnit.SECONDS.toNanos(30);

    private static final long STALL_CHECK_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final ShardScheduler scheduler;
    private final WatchHistory history;
    private final WatchObserver observer;

    /** Streams that may be able to send a part of their backlog. */
    private final SequencedSet<StreamState> ready = new LinkedHashSet<>();

    /** Streams whose send queue is not empty. */
    private final Set<StreamState> queued = new LinkedHashSet<>();

    /** When each blocked stream last accepted data, oldest first. The stall check removes entries that are obsolete. */
    private final SequencedMap<StreamState, Long> blockedSince = new LinkedHashMap<>();

    private boolean checkScheduled;
    private int reportedStalls;

    VictimGroup(ShardScheduler scheduler, WatchHistory history, WatchObserver observer) {
        this.scheduler = scheduler;
        this.history = history;
        this.observer = observer;
    }

    void add(Watcher watcher) {
        if (!watcher.stream.hasBacklog()) {
            restartStallTimer(watcher.stream);
        }
        watcher.stream.addVictim(watcher);
    }

    /** Tracks a stream whose send queue has got its first entry. */
    void addQueued(StreamState stream, boolean hadBacklog) {
        queued.add(stream);
        if (!hadBacklog) {
            restartStallTimer(stream);
        }
        if (stream.sink().isWritable()) {
            markReady(stream); // the response waits for the store, not for the client
        }
    }

    void removeQueued(StreamState stream) {
        queued.remove(stream);
    }

    Set<StreamState> queuedStreams() {
        return queued;
    }

    /** Queues a stream for the {@link BacklogSender}, if it has a backlog. */
    void markReady(StreamState stream) {
        if (!stream.isClosed() && stream.hasBacklog() && ready.add(stream)) {
            restartStallTimer(stream);
            scheduler.schedule();
        }
    }

    boolean hasReady() {
        return !ready.isEmpty();
    }

    StreamState removeReady() {
        return ready.removeFirst();
    }

    /** Records that a stream has been waiting for its client since now. */
    private void restartStallTimer(StreamState stream) {
        blockedSince.putLast(stream, scheduler.nanoTime());
        scheduleCheck();
    }

    void remove(StreamState stream) {
        queued.remove(stream);
        blockedSince.remove(stream);
    }

    private void scheduleCheck() {
        if (!checkScheduled && !blockedSince.isEmpty()) {
            checkScheduled = true;
            scheduler.runAfter(STALL_CHECK_INTERVAL_NANOS, () -> {
                checkScheduled = false;
                reportStalls(scheduler.nanoTime());
                scheduleCheck();
            });
        }
    }

    private void reportStalls(long nowNanos) {
        int stalls = 0;
        StalledStream longest = null;
        for (var entries = blockedSince.entrySet().iterator(); entries.hasNext(); ) {
            Map.Entry<StreamState, Long> entry = entries.next();
            StreamState stream = entry.getKey();
            long sinceNanos = entry.getValue();
            if (nowNanos - sinceNanos < STALL_THRESHOLD_NANOS) {
                break;
            }
            long waitingRevision = stream.waitingRevision();
            if (waitingRevision == 0) {
                entries.remove();
            } else if (!stream.sink().isWritable()) {
                stalls++;
                if (longest == null) {
                    long lag = history.publishedRevision() + 1 - waitingRevision;
                    longest = new StalledStream(stream.info(), lag, sinceNanos, nowNanos);
                }
            }
        }
        if (stalls > 0 || reportedStalls > 0) {
            observer.streamsStalled(stalls - reportedStalls, longest);
            reportedStalls = stalls;
        }
    }
}
