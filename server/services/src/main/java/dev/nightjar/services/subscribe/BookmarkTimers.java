/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.subscribe;

import io.netty.channel.EventLoop;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Tells the subscriptions of one event loop when they have been idle for their bookmark interval. Confined to that loop.
 *
 * <p>An interval is divided into ticks, and the subscriptions that are due at the same tick share a timer and a flush. One
 * that stays idle is due at the same tick of each interval, so it writes no reference. A timer for each would cost
 * several times more in garbage collection than the bookmarks themselves.
 */
final class BookmarkTimers {
    private static final int TICKS_PER_INTERVAL = 500;

    /** Bounds one task on the event loop. */
    private static final int MAX_STREAMS_PER_TASK = 500;

    /** A stream that needs bookmarks. */
    interface Stream {
        /** Returns the time since the last response. */
        long idleNanos();

        /** Called at most one tick early, and once in each interval for as long as the stream is idle. Must not throw. */
        void onIdle();
    }

    /** The times that leave this remainder when they are divided by the interval. */
    private record Phase(long intervalNanos, long offsetNanos) {}

    private final EventLoop eventLoop;
    private final Map<Phase, Group> groups = new HashMap<>();

    BookmarkTimers(EventLoop eventLoop) {
        this.eventLoop = eventLoop;
    }

    /** Starts to watch a stream. */
    Timer start(Stream stream, long intervalNanos) {
        Timer timer = new Timer(stream);
        timer.join(intervalNanos, intervalNanos);
        return timer;
    }

    /** The timer of one stream. */
    final class Timer {
        private final Stream stream;
        private @Nullable Group group;

        private Timer(Stream stream) {
            this.stream = stream;
        }

        private void join(long intervalNanos, long delayNanos) {
            long tickNanos = intervalNanos / TICKS_PER_INTERVAL;
            long now = System.nanoTime();
            long offsetNanos = Math.floorMod(now + delayNanos, intervalNanos) / tickNanos * tickNanos;
            group = groups.computeIfAbsent(new Phase(intervalNanos, offsetNanos), phase -> new Group(phase, now));
            group.timers.add(this);
        }

        private void check(long intervalNanos) {
            long remainingNanos = intervalNanos - stream.idleNanos();
            if (remainingNanos <= intervalNanos / TICKS_PER_INTERVAL) {
                stream.onIdle();
            } else {
                cancel();
                join(intervalNanos, remainingNanos);
            }
        }

        /** Idempotent. */
        void cancel() {
            if (group != null) {
                group.remove(this);
                group = null;
            }
        }
    }

    private final class Group {
        private final Phase phase;
        private final Set<Timer> timers = new HashSet<>();
        private Future<?> next;

        Group(Phase phase, long nowNanos) {
            this.phase = phase;
            next = schedule(nowNanos);
        }

        private Future<?> schedule(long nowNanos) {
            long delayNanos = Math.floorMod(phase.offsetNanos() - nowNanos, phase.intervalNanos());
            return eventLoop.schedule(this::onTick, delayNanos, TimeUnit.NANOSECONDS);
        }

        private void onTick() {
            next = schedule(System.nanoTime());
            check(List.copyOf(timers).iterator());
        }

        private void check(Iterator<Timer> due) {
            for (int i = 0; i < MAX_STREAMS_PER_TASK && due.hasNext(); i++) {
                Timer timer = due.next();
                if (timer.group == this) {
                    timer.check(phase.intervalNanos());
                }
            }
            if (due.hasNext()) {
                var _ = eventLoop.schedule(() -> check(due), 0, TimeUnit.NANOSECONDS);
            }
        }

        void remove(Timer timer) {
            timers.remove(timer);
            if (timers.isEmpty()) {
                groups.remove(phase);
                next.cancel(false);
            }
        }
    }
}
