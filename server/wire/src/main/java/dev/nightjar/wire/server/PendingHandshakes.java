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
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The connections of one event loop whose protocol is not known yet, because they have sent nothing or are in a TLS
 * handshake. Not thread-safe; confined to that event loop.
 *
 * <p>Their number is limited, and the oldest is closed at the limit, so that opening thousands of idle connections cannot
 * exhaust memory or file descriptors. As in etcd, a plaintext connection may stay silent, as in a client's pool.
 */
@SuppressWarnings("FutureReturnValueIgnored") // close cannot fail
final class PendingHandshakes {
    private static final Logger LOG = LoggerFactory.getLogger(PendingHandshakes.class);
    private static final long LOG_INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(1);

    private final int maxPending;
    private final long timeoutNanos;
    /** The timeout task of each connection, if it has been started, in arrival order. */
    private final LinkedHashMap<Channel, @Nullable Future<?>> timeouts = new LinkedHashMap<>();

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
        timeouts.put(channel, null);
        channel.closeFuture().addListener(_ -> remove(channel));
    }

    /** Starts the timeout of a tracked connection, unless it is running. */
    void startTimeout(Channel channel) {
        if (timeouts.containsKey(channel) && timeouts.get(channel) == null) {
            timeouts.put(
                    channel, channel.eventLoop().schedule(() -> close(channel), timeoutNanos, TimeUnit.NANOSECONDS));
        }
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
