/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import io.netty.channel.Channel;
import io.netty.channel.EventLoop;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Connections of one loop that have not yet shown what they speak: silent ones, and those within a TLS handshake. Owned
 * by that loop.
 *
 * <p>An honest client is through here within milliseconds. So there is little time, and room for few: when the room is
 * used up, whoever has been here longest makes place for the next. Somebody who opens thousands of connections and says
 * nothing then takes neither memory nor descriptors from those who speak.
 */
@SuppressWarnings("FutureReturnValueIgnored") // a close cannot fail
public final class Newcomers {

    private static final Logger LOG = LoggerFactory.getLogger(Newcomers.class);

    /** A flood is told of this often. */
    private static final long TELL_NANOS = TimeUnit.MINUTES.toNanos(1);

    /**
     * How much patience there is.
     *
     * @param patience how long a connection may take
     * @param most how many there may be at a time, on all loops together
     */
    public record Limits(Duration patience, int most) {

        /** As long as etcd waits for a handshake. */
        private static final Duration PATIENCE = Duration.ofSeconds(10);

        /** A handshake under way takes some 50 KiB: 200 MiB at worst. */
        private static final int MOST = 4096;

        static Limits defaults() {
            return new Limits(PATIENCE, MOST);
        }

        /** One loop's share; at least half of a port's connections is left for clients that speak. */
        public int ofLoop(int loops, int maxConnections) {
            return Math.max(1, Math.min(most, maxConnections / 2) / loops);
        }
    }

    private final EventLoop loop;
    private final int most;
    private final long patienceNanos;

    /** When each has to be through, in the order of arrival, which is also that of these times. */
    private final LinkedHashMap<Channel, Long> deadlines = new LinkedHashMap<>();

    private boolean sweeping;
    private long toldNanos;

    public Newcomers(EventLoop loop, int most, Duration patience) {
        this.loop = loop;
        this.most = most;
        patienceNanos = patience.toNanos();
        toldNanos = System.nanoTime() - TELL_NANOS;
    }

    /** A connection was opened. */
    public void arrived(Channel channel) {
        long now = System.nanoTime();
        if (deadlines.size() >= most) {
            closeFirst();
            tell(now);
        }
        deadlines.put(channel, now + patienceNanos);
        channel.closeFuture().addListener(closed -> deadlines.remove(channel));
        if (!sweeping) {
            sweeping = true;
            loop.schedule(this::sweep, patienceNanos, TimeUnit.NANOSECONDS);
        }
    }

    /** It speaks. */
    public void settled(Channel channel) {
        deadlines.remove(channel);
    }

    /** Closes those whose time is over, and comes again when the next one's will be. */
    private void sweep() {
        Map.Entry<Channel, Long> first = deadlines.firstEntry();
        while (first != null) {
            long left = first.getValue() - System.nanoTime();
            if (left > 0) {
                loop.schedule(this::sweep, left, TimeUnit.NANOSECONDS);
                return;
            }
            closeFirst();
            first = deadlines.firstEntry();
        }
        sweeping = false;
    }

    private void closeFirst() {
        Map.Entry<Channel, Long> first = deadlines.pollFirstEntry();
        if (first != null) {
            first.getKey().close();
        }
    }

    private void tell(long now) {
        if (now - toldNanos >= TELL_NANOS) {
            toldNanos = now;
            LOG.warn(
                    "more than {} connections on a loop say nothing or are in a handshake; the oldest are closed",
                    most);
        }
    }
}
