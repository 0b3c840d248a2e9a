/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.server;

import io.netty.channel.Channel;
import io.netty.channel.EventLoop;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The connections of one event loop whose protocol is not known yet, because they have sent nothing or are in a TLS
 * handshake. Not thread-safe; confined to that event loop.
 *
 * <p>A legitimate client passes this stage within milliseconds, so both the duration and the number of such connections
 * are limited; at the limit, the oldest is closed. Opening thousands of idle connections therefore cannot exhaust
 * memory or file descriptors.
 */
@SuppressWarnings("FutureReturnValueIgnored") // close cannot fail
final class PendingHandshakes {

    private static final Logger LOG = LoggerFactory.getLogger(PendingHandshakes.class);

    private static final long LOG_INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(1);

    private final EventLoop eventLoop;
    private final int maxPending;
    private final long timeoutNanos;

    /** In arrival order, which is also deadline order. */
    private final LinkedHashMap<Channel, Long> deadlines = new LinkedHashMap<>();

    private boolean sweepScheduled;
    private long lastLogNanos;

    PendingHandshakes(EventLoop eventLoop, int maxPending, Duration timeout) {
        this.eventLoop = eventLoop;
        this.maxPending = maxPending;
        timeoutNanos = timeout.toNanos();
        lastLogNanos = System.nanoTime() - LOG_INTERVAL_NANOS;
    }

    /** Starts tracking a new connection. */
    void add(Channel channel) {
        long now = System.nanoTime();
        if (deadlines.size() >= maxPending) {
            closeOldest();
            logOverflow(now);
        }
        deadlines.put(channel, now + timeoutNanos);
        channel.closeFuture().addListener(closed -> deadlines.remove(channel));
        if (!sweepScheduled) {
            sweepScheduled = true;
            eventLoop.schedule(this::sweep, timeoutNanos, TimeUnit.NANOSECONDS);
        }
    }

    /** Stops tracking a connection whose protocol is now known. */
    void remove(Channel channel) {
        deadlines.remove(channel);
    }

    /** Closes expired connections and reschedules itself for the next deadline. */
    private void sweep() {
        Map.Entry<Channel, Long> oldest = deadlines.firstEntry();
        while (oldest != null) {
            long remainingNanos = oldest.getValue() - System.nanoTime();
            if (remainingNanos > 0) {
                eventLoop.schedule(this::sweep, remainingNanos, TimeUnit.NANOSECONDS);
                return;
            }
            closeOldest();
            oldest = deadlines.firstEntry();
        }
        sweepScheduled = false;
    }

    private void closeOldest() {
        Map.Entry<Channel, Long> oldest = deadlines.pollFirstEntry();
        if (oldest != null) {
            oldest.getKey().close();
        }
    }

    private void logOverflow(long now) {
        if (now - lastLogNanos >= LOG_INTERVAL_NANOS) {
            lastLogNanos = now;
            LOG.warn("more than {} pending handshakes on one event loop; closing the oldest connections", maxPending);
        }
    }
}
