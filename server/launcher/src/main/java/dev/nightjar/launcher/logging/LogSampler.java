/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher.logging;

import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.filter.Filter;
import ch.qos.logback.core.spi.FilterReply;
import dev.nightjar.config.LogLevel;
import java.util.concurrent.atomic.AtomicLongArray;

/**
 * Samples repeated log lines as etcd's zap logger does: per message, level and second, it passes the first 100 lines
 * and then every 100th. Also drops lines below the configured level, which may be above Logback's highest. Thread-safe.
 *
 * <p>Messages are hashed to a fixed number of counters, so two messages occasionally share one. A counter holds the
 * second in its upper bits and the count in its lower bits, and is updated atomically.
 */
final class LogSampler extends Filter<ILoggingEvent> {
    static final int FIRST = 100;

    static final int THEREAFTER = 100;

    /** Makes collisions between the server's messages rare; 32 KiB. */
    private static final int COUNTERS = 4096;

    private static final int COUNT_BITS = 24;
    private static final long COUNT_MASK = (1L << COUNT_BITS) - 1;

    private final LogLevel minLevel;
    private final AtomicLongArray counters = new AtomicLongArray(COUNTERS);

    LogSampler(LogLevel minLevel) {
        this.minLevel = minLevel;
    }

    @Override
    public FilterReply decide(ILoggingEvent event) {
        LogLevel level = LineEncoder.level(event);
        if (level.compareTo(minLevel) < 0) {
            return FilterReply.DENY;
        }
        String message = event.getMessage();
        int hash =
                31 * (message == null ? 0 : message.hashCode()) + level.text().hashCode();
        long count = increment(Math.floorMod(hash ^ (hash >>> 16), COUNTERS), event.getTimeStamp() / 1000);
        boolean sampled = count <= FIRST || (count - FIRST) % THEREAFTER == 0;
        return sampled ? FilterReply.NEUTRAL : FilterReply.DENY;
    }

    /** Increments a counter, resetting it in a new second, and returns the count. */
    private long increment(int index, long second) {
        long after = counters.updateAndGet(index, before -> {
            boolean same = before >>> COUNT_BITS == second && (before & COUNT_MASK) < COUNT_MASK;
            return same ? before + 1 : second << COUNT_BITS | 1;
        });
        return after & COUNT_MASK;
    }
}
