/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch;

import java.util.ArrayDeque;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Queue;
import java.util.SequencedMap;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;

/**
 * The victims and the queued responses, which wait for a stream that is not writable. Backpressure applies per stream, so
 * they are queued on their stream, and this class tracks the streams.
 */
final class VictimGroup {
    private static final long STALL_CHECK_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final ShardScheduler scheduler;
    private final LongConsumer stallCheck;

    /** Streams that are writable again and still have a backlog. */
    private final ArrayDeque<StreamState> writable = new ArrayDeque<>();

    /** Streams whose send queue is not empty. */
    private final Set<StreamState> queued = new LinkedHashSet<>();

    /** When each blocked stream last accepted data, oldest first. The stall check removes entries that are obsolete. */
    private final SequencedMap<StreamState, Long> blockedSince = new LinkedHashMap<>();

    private boolean checkScheduled;

    /** @param stallCheck called periodically with the current time while any stream is blocked */
    VictimGroup(ShardScheduler scheduler, LongConsumer stallCheck) {
        this.scheduler = scheduler;
        this.stallCheck = stallCheck;
    }

    void add(Watcher watcher) {
        if (!watcher.stream.hasBacklog()) {
            restartStallTimer(watcher.stream);
        }
        watcher.stream.victims.add(watcher);
    }

    /** Tracks a stream whose send queue has got its first entry. */
    void addQueued(StreamState stream) {
        queued.add(stream);
        if (stream.victims.isEmpty()) {
            restartStallTimer(stream);
        }
        if (stream.sink.isWritable()) {
            addWritable(stream); // the response waits for the store, not for the client
        }
    }

    void removeQueued(StreamState stream) {
        queued.remove(stream);
    }

    Set<StreamState> queuedStreams() {
        return queued;
    }

    /** Queues a stream's backlog for the {@link SyncVictimsLoop}. */
    void addWritable(StreamState stream) {
        if (!stream.resumingVictims && stream.hasBacklog()) {
            stream.resumingVictims = true;
            restartStallTimer(stream);
            writable.add(stream);
            scheduler.schedule();
        }
    }

    Queue<StreamState> writableStreams() {
        return writable;
    }

    /** Records that a stream has been waiting for its client since now. */
    void restartStallTimer(StreamState stream) {
        blockedSince.putLast(stream, scheduler.nanoTime());
        scheduleCheck();
    }

    SequencedMap<StreamState, Long> blockedSince() {
        return blockedSince;
    }

    void remove(StreamState stream) {
        stream.victims.clear();
        queued.remove(stream);
        blockedSince.remove(stream);
    }

    private void scheduleCheck() {
        if (!checkScheduled && !blockedSince.isEmpty()) {
            checkScheduled = true;
            scheduler.runAfter(STALL_CHECK_INTERVAL_NANOS, () -> {
                checkScheduled = false;
                stallCheck.accept(scheduler.nanoTime());
                scheduleCheck();
            });
        }
    }
}
