/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch;

import dev.nightjar.core.watch.history.WatchHistory;
import dev.nightjar.core.watch.model.WatcherState;
import dev.nightjar.core.watch.stats.WatchStats.StalledStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.TimeUnit;

/**
 * etcd's {@code syncVictimsLoop}: moves victims to the unsynced group once their stream is writable. etcd retries on a
 * timer; this loop is driven by the stream's writability. It also reports streams that stay blocked.
 */
final class SyncVictimsLoop {
    /** About as many responses as a stream accepts before it is full again. */
    static final int MAX_VICTIMS_PER_STEP = 1000;

    /** A stream that is blocked for this long is reported as stalled. */
    static final long STALL_THRESHOLD_NANOS = TimeUnit.SECONDS.toNanos(30);

    /** A chunked response keeps files open, so it is aborted when its stream is blocked for this long. */
    private static final long CHUNK_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(60);

    private final VictimGroup victims;
    private final WatcherStateMachine watchers;
    private final ChunkedSender chunkedSender;
    private final WatchHistory history;
    private final WatchObserver observer;
    private int reportedStalls;

    SyncVictimsLoop(
            VictimGroup victims,
            WatcherStateMachine watchers,
            ChunkedSender chunkedSender,
            WatchHistory history,
            WatchObserver observer) {
        this.victims = victims;
        this.watchers = watchers;
        this.chunkedSender = chunkedSender;
        this.history = history;
        this.observer = observer;
    }

    /** Moves a bounded number of victims, round-robin by stream, and returns whether more are ready. */
    boolean moveVictims() {
        Queue<StreamState> streams = victims.writableStreams();
        int budget = MAX_VICTIMS_PER_STEP;
        while (budget > 0 && !streams.isEmpty()) {
            StreamState stream = streams.remove();
            int moved = 0;
            for (; moved < budget && !stream.victims.isEmpty() && stream.sink.isWritable(); moved++) {
                Watcher watcher = Objects.requireNonNull(stream.victims.poll());
                if (watcher.state() == WatcherState.VICTIM) {
                    watchers.toUnsynced(watcher);
                }
            }
            stream.resumingVictims = moved == budget && !stream.victims.isEmpty();
            if (stream.resumingVictims) {
                streams.add(stream);
            }
            budget -= 1 + moved;
        }
        return !streams.isEmpty();
    }

    /** Reports stalled streams to the observer and aborts their chunked responses after a timeout. */
    void checkStalledStreams(long nowNanos) {
        int stalls = 0;
        StalledStream longest = null;
        List<StreamState> timedOut = new ArrayList<>();
        for (var entries = victims.blockedSince().entrySet().iterator(); entries.hasNext(); ) {
            Map.Entry<StreamState, Long> entry = entries.next();
            StreamState stream = entry.getKey();
            long sinceNanos = entry.getValue();
            if (nowNanos - sinceNanos < STALL_THRESHOLD_NANOS) {
                break;
            }
            Watcher waiting = stream.chunked.watcher != null ? stream.chunked.watcher : stream.victims.peekOpen();
            if (waiting == null) {
                entries.remove();
            } else if (!stream.sink.isWritable()) {
                stalls++;
                if (nowNanos - sinceNanos >= CHUNK_TIMEOUT_NANOS) {
                    timedOut.add(stream);
                }
                if (longest == null) {
                    long lag = history.publishedRevision() + 1 - waiting.nextRevision();
                    longest = new StalledStream(stream.info(), lag, sinceNanos, nowNanos);
                }
            }
        }
        if (stalls > 0 || reportedStalls > 0) {
            observer.streamsStalled(stalls - reportedStalls, longest);
            reportedStalls = stalls;
        }
        timedOut.forEach(chunkedSender::abort);
    }
}
