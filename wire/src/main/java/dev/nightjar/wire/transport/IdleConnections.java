/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.transport;

import io.netty.channel.Channel;
import java.util.LinkedHashSet;
import java.util.SequencedSet;

/**
 * The HTTP/1.1 connections of a port that are waiting for a request, longest wait first. They have no call in progress,
 * so they are the first to be closed when the port runs short of connections. Thread-safe.
 */
public final class IdleConnections {
    /** A server has up to three ports that share its file descriptors, besides the peer port. */
    private static final int IDLE_SHARE_DIVISOR = 4;

    private final SequencedSet<Channel> channels = new LinkedHashSet<>();
    private final int share;

    /** @param maxConnections the connection limit of the port */
    public IdleConnections(int maxConnections) {
        share = maxConnections / IDLE_SHARE_DIVISOR;
    }

    public synchronized void add(Channel channel) {
        channels.addLast(channel);
    }

    public synchronized void remove(Channel channel) {
        channels.remove(channel);
    }

    /** Returns whether idle connections take more than their share of the connection limit. */
    public synchronized boolean exceedsShare() {
        return channels.size() > share;
    }

    /** Closes the connection that has been idle for the longest time. Returns false if there is none. */
    public boolean tryEvict() {
        Channel oldest;
        synchronized (this) {
            if (channels.isEmpty()) {
                return false;
            }
            oldest = channels.removeFirst();
        }
        var _ = oldest.close();
        return true;
    }
}
