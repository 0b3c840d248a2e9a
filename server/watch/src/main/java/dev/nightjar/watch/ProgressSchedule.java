/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import java.time.Duration;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Decides when the streams of a shard are due for periodic progress notifications.
 *
 * <p>As in etcd, each stream has its own period, the configured interval plus up to 10% jitter, which is counted from
 * the opening of the stream. Clients that connect together are thus notified at different times. The streams that have
 * a {@code progress_notify} watcher are kept in the order of their deadlines, and one timer waits for the first.
 */
final class ProgressSchedule {
    private static final int JITTER_DIVISOR = 10;

    /** Deadlines are compared by their difference, which must not overflow. This is 73 years. */
    private static final long MAX_INTERVAL_NANOS = Long.MAX_VALUE / 4;

    /** The timer fires at a multiple of this, so that many streams do not cause as many wake-ups. */
    private static final long RESOLUTION_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

    /** The current period of one stream. */
    static final class Period {
        private final long lengthNanos;

        /** Changes only while the stream is not in the schedule. */
        private long endNanos;

        Period(long lengthNanos, long startNanos) {
            this.lengthNanos = lengthNanos;
            endNanos = startNanos + lengthNanos;
        }

        /** Skips the periods that have ended. */
        private void advancePast(long nowNanos) {
            if (nowNanos - endNanos >= 0) {
                endNanos += ((nowNanos - endNanos) / lengthNanos + 1) * lengthNanos;
            }
        }
    }

    private final ShardScheduler scheduler;
    private final ShardScheduler.Wakeup wakeup;
    private final RandomGenerator random;
    private final long intervalNanos;
    private final NavigableSet<StreamState> streams = new TreeSet<>(ProgressSchedule::compareDeadlines);

    ProgressSchedule(ShardScheduler scheduler, Duration interval, RandomGenerator random) {
        this.scheduler = scheduler;
        this.random = random;
        wakeup = scheduler.newWakeup();
        intervalNanos = Math.min(interval.toNanos(), MAX_INTERVAL_NANOS);
    }

    /** Returns the first period of a stream that is being opened. */
    Period newPeriod() {
        long jitterNanos = random.nextLong(Math.max(1, intervalNanos / JITTER_DIVISOR));
        return new Period(intervalNanos + jitterNanos, scheduler.nanoTime());
    }

    /** Schedules a stream for the end of its current period, unless it is scheduled already. */
    void add(StreamState stream) {
        if (!streams.contains(stream)) {
            insert(stream, scheduler.nanoTime());
            setTimer();
        }
    }

    void remove(StreamState stream) {
        streams.remove(stream);
    }

    /**
     * Returns a stream whose period has ended, and schedules it again if it still has a {@code progress_notify} watcher.
     * If no period has ended, returns null and sets the timer.
     */
    @Nullable
    StreamState pollDue(long nowNanos) {
        if (streams.isEmpty()) {
            return null;
        }
        if (nowNanos - deadlineOf(streams.first()) < 0) {
            setTimer();
            return null;
        }
        StreamState stream = streams.removeFirst();
        if (stream.hasProgressWatchers()) {
            insert(stream, nowNanos);
        }
        return stream;
    }

    private void insert(StreamState stream, long nowNanos) {
        stream.progress().period().advancePast(nowNanos);
        streams.add(stream);
    }

    private void setTimer() {
        wakeup.scheduleAt(Math.ceilDiv(deadlineOf(streams.first()), RESOLUTION_NANOS) * RESOLUTION_NANOS);
    }

    private static long deadlineOf(StreamState stream) {
        return stream.progress().period().endNanos;
    }

    private static int compareDeadlines(StreamState a, StreamState b) {
        int order = Long.signum(deadlineOf(a) - deadlineOf(b));
        return order != 0 ? order : Long.compare(a.number(), b.number());
    }
}
