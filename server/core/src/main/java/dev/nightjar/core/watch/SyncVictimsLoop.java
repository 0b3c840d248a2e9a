/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch;

import dev.nightjar.core.watch.history.WatchHistory;
import dev.nightjar.core.watch.model.WatcherState;
import dev.nightjar.core.watch.stats.WatchStats.StalledStream;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.TimeUnit;

/**
 * etcd's {@code syncVictimsLoop}: once a stream is writable, writes its queued responses and then moves its victims to the
 * unsynced group. etcd retries on a timer; this loop is driven by the stream's writability. It also reports streams that
 * stay blocked.
 */
final class SyncVictimsLoop {
    /** About as many responses as a stream accepts before it is full again. */
    static final int MAX_VICTIMS_PER_STEP = 1000;

    /** A stream that is blocked for this long is reported as stalled. */
    static final long STALL_THRESHOLD_NANOS = TimeUnit.SECONDS.toNanos(30);

    private final VictimGroup victims;
    private final WatcherStateMachine watchers;
    private final ResponseWriter writer;
    private final QueuedSender queuedSender;
    private final ProgressNotifier progress;
    private final WatchHistory history;
    private final ShardScheduler scheduler;
    private final WatchObserver observer;
    private int reportedStalls;

    SyncVictimsLoop(
            VictimGroup victims,
            WatcherStateMachine watchers,
            ResponseWriter writer,
            QueuedSender queuedSender,
            ProgressNotifier progress,
            WatchHistory history,
            ShardScheduler scheduler,
            WatchObserver observer) {
        this.victims = victims;
        this.watchers = watchers;
        this.writer = writer;
        this.queuedSender = queuedSender;
        this.progress = progress;
        this.history = history;
        this.scheduler = scheduler;
        this.observer = observer;
    }

    /** Serves a bounded part of the backlog, round-robin by stream, and returns whether more is ready. */
    boolean moveVictims() {
        Queue<StreamState> streams = victims.writableStreams();
        long start = scheduler.nanoTime();
        int budget = MAX_VICTIMS_PER_STEP;
        while (budget > 0 && !streams.isEmpty()) {
            StreamState stream = streams.remove();
            prioritizeFirstVictim(stream);
            for (; budget > 0 && QueuedSender.canSend(stream); budget--) {
                if (!progress.trySendQueued(stream)) {
                    queuedSender.sendNextRevision(stream);
                }
                if (scheduler.nanoTime() - start >= ShardScheduler.TIME_SLICE_NANOS) {
                    budget = 0;
                }
            }
            writer.flush(stream);
            for (; budget > 0 && canMoveVictim(stream); budget--) {
                Watcher watcher = Objects.requireNonNull(stream.victims.poll());
                if (watcher.state() == WatcherState.VICTIM) {
                    watchers.toUnsynced(watcher);
                }
            }
            stream.resumingVictims = QueuedSender.canSend(stream) || canMoveVictim(stream);
            if (stream.resumingVictims) {
                streams.add(stream);
            }
            budget--;
        }
        return !streams.isEmpty();
    }

    /** Chooses the {@link StreamState#priorityWatcher}, which overtakes no queued response of an earlier revision. */
    private void prioritizeFirstVictim(StreamState stream) {
        Watcher first = stream.victims.peekOpen();
        if (first != null
                && stream.priorityWatcher == null
                && stream.watchers.size() > 1
                && first.nextRevision() <= stream.sendQueue.firstRevision()
                && stream.sendQueue.progressRevision == 0
                && stream.sink.isWritable()) {
            stream.priorityWatcher = stream.victims.poll();
            watchers.toUnsynced(first);
        }
    }

    private static boolean canMoveVictim(StreamState stream) {
        return !stream.victims.isEmpty() && stream.isWritable();
    }

    /** Reports stalled streams to the observer. */
    void checkStalledStreams(long nowNanos) {
        int stalls = 0;
        StalledStream longest = null;
        for (var entries = victims.blockedSince().entrySet().iterator(); entries.hasNext(); ) {
            Map.Entry<StreamState, Long> entry = entries.next();
            StreamState stream = entry.getKey();
            long sinceNanos = entry.getValue();
            if (nowNanos - sinceNanos < STALL_THRESHOLD_NANOS) {
                break;
            }
            long waitingRevision = waitingRevision(stream);
            if (waitingRevision == 0) {
                entries.remove();
            } else if (!stream.sink.isWritable()) {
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

    /** Returns the revision of the stream's next response, or 0 if none is waiting. */
    private static long waitingRevision(StreamState stream) {
        ResponseQueue.Entry head = stream.sendQueue.peek();
        if (head != null) {
            return head.revision();
        }
        Watcher waiting = stream.chunked.watcher != null ? stream.chunked.watcher : stream.victims.peekOpen();
        return waiting == null ? 0 : waiting.nextRevision();
    }
}
