/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.server;

import io.netty.channel.Channel;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.concurrent.Future;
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

    private final int maxPending;
    private final long timeoutNanos;
    /** The timeout task of each connection, in arrival order. */
    private final LinkedHashMap<Channel, Future<?>> timeouts = new LinkedHashMap<>();

    private long lastLogNanos = System.nanoTime() - LOG_INTERVAL_NANOS;

    PendingHandshakes(int maxPending, Duration timeout) {
        this.maxPending = maxPending;
        timeoutNanos = timeout.toNanos();
    }

    /** Starts tracking a new connection. */
    void add(Channel channel) {
        if (timeouts.size() >= maxPending) {
            close(timeouts.firstEntry().getKey());
            logOverflow();
        }
        timeouts.put(channel, channel.eventLoop().schedule(() -> close(channel), timeoutNanos, TimeUnit.NANOSECONDS));
        channel.closeFuture().addListener(_ -> remove(channel));
    }

    /** Stops tracking a connection, if it is still tracked. */
    void remove(Channel channel) {
        Future<?> timeout = timeouts.remove(channel);
        if (timeout != null) {
            timeout.cancel(false);
        }
    }

    private void close(Channel channel) {
        remove(channel); // closing a TLS connection may complete later
        channel.close();
    }

    private void logOverflow() {
        long now = System.nanoTime();
        if (now - lastLogNanos >= LOG_INTERVAL_NANOS) {
            lastLogNanos = now;
            LOG.warn("more than {} pending handshakes on one event loop; closing the oldest connections", maxPending);
        }
    }
}
