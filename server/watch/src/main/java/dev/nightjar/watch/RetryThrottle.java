/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import dev.nightjar.mvcc.range.KeySelector;
import java.util.LinkedHashMap;
import java.util.SequencedMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLongArray;

/**
 * Delays the responses on which a client may retry without a pause. etcd serves past revisions in a pass every 100 ms,
 * and clients rely on that to limit their loops. Two things wait for the next such pass here:
 *
 * <ul>
 *   <li>the response that cancels a watcher as compacted;
 *   <li>the catch-up of a watcher that repeats an earlier one's range and start revision. The first starts at once.
 * </ul>
 *
 * <p>Passes are at the same times on all shards, so a client gains nothing from a new stream or connection.
 */
final class RetryThrottle {
    static final long PERIOD_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private static final int MAX_ACTIONS_PER_STEP = 250;

    /** Hashes of recent catch-up requests, shared by all shards. A collision adds or skips one delay. Thread-safe. */
    static final class RecentRequests {
        private static final int SLOT_BITS = 12;
        private static final long MULTIPLIER = 0x9E3779B97F4A7C15L;

        private final AtomicLongArray hashes = new AtomicLongArray(1 << SLOT_BITS);

        /** Returns false if the request is known already. */
        private boolean add(KeySelector keys, long startRevision) {
            long hash = (startRevision * MULTIPLIER + keys.hashCode()) * MULTIPLIER;
            return hashes.getAndSet((int) (hash >>> (Long.SIZE - SLOT_BITS)), hash) != hash;
        }
    }

    private record Delayed(long dueNanos, Runnable action) {}

    private final ShardScheduler scheduler;
    private final ShardScheduler.Wakeup wakeup;
    private final RecentRequests recent;
    private final SequencedMap<Watcher, Delayed> delayed = new LinkedHashMap<>();

    RetryThrottle(ShardScheduler scheduler, RecentRequests recent) {
        this.scheduler = scheduler;
        this.recent = recent;
        wakeup = scheduler.newWakeup();
    }

    /** Records a new watcher that starts in the past, and returns whether it repeats an earlier one. */
    boolean isRetry(Watcher watcher) {
        return !recent.add(watcher.range().keys(), watcher.nextRevision());
    }

    /** Runs an action in the next pass, instead of any other for this watcher. */
    void delay(Watcher watcher, Runnable action) {
        long now = scheduler.nanoTime();
        long delayNanos = PERIOD_NANOS - Math.floorMod(now, PERIOD_NANOS);
        delayed.putLast(watcher, new Delayed(now + delayNanos, action));
        wakeup.scheduleIn(delayNanos);
    }

    void remove(Watcher watcher) {
        delayed.remove(watcher);
    }

    /** Runs a bounded number of the actions that are due, and returns whether more may be. */
    boolean runDue() {
        for (int budget = MAX_ACTIONS_PER_STEP; budget > 0 && !delayed.isEmpty(); budget--) {
            long remainingNanos = delayed.firstEntry().getValue().dueNanos() - scheduler.nanoTime();
            if (remainingNanos > 0) {
                wakeup.scheduleIn(remainingNanos);
                return false;
            }
            delayed.pollFirstEntry().getValue().action().run();
        }
        return !delayed.isEmpty();
    }
}
