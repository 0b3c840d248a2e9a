/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.server;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.wire.RequestBudget;
import dev.nightjar.wire.RequestBudget.Holder;
import dev.nightjar.wire.transport.Connection;
import io.netty.channel.Channel;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Limits the connections, and thus the file descriptors, of the ports that share it. A new connection is always
 * accepted, and the least recently used ones of the client that holds most are closed instead. Thread-safe.
 */
public final class ConnectionLimit {
    /** Connections are closed on their own event loops. Accepting pauses while this many exceed the limit. */
    public static final int OVERDRAFT = 8;

    private static final Logger LOG = LoggerFactory.getLogger(ConnectionLimit.class);
    private static final long LOG_INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(1);

    /** Unauthenticated connections are closed first, but keep this fraction (1/n) so that new clients can log in. */
    private static final int UNAUTHENTICATED_DIVISOR = 8;

    /** A connection without calls counts this many times, because closing it fails nothing. */
    private static final int IDLE_WEIGHT = 4;

    /** A scan of all connections closes up to this fraction (1/n), which amortizes its cost. */
    private static final int BATCH_DIVISOR = 128;

    private final int maxConnections;

    @GuardedBy("this")
    private final Map<Channel, Connection> connections = new HashMap<>();

    @GuardedBy("this")
    private final Set<Channel> pausedListeners = new HashSet<>();

    @GuardedBy("this")
    private int sockets;

    @GuardedBy("this")
    private long evictions;

    @GuardedBy("this")
    private long nextLogNanos = System.nanoTime();

    private record Candidate(Connection connection, long activeNanos) {}

    public ConnectionLimit(int maxConnections) {
        this.maxConnections = maxConnections;
    }

    public int maxConnections() {
        return maxConnections;
    }

    /** Returns the number of connections that were closed for new ones. */
    public synchronized long evictions() {
        return evictions;
    }

    /** Counts a socket before it is handed to its event loop, which may be busy. Runs on the listener's event loop. */
    synchronized void onAccepted(Channel listener) {
        if (++sockets - OVERDRAFT >= maxConnections) {
            pausedListeners.add(listener);
            listener.config().setAutoRead(false);
        }
    }

    /** Tracks an {@linkplain #onAccepted accepted} connection until it closes. Runs on its event loop. */
    synchronized void add(Connection connection) {
        if (connections.size() >= maxConnections) {
            evict();
        }
        Channel channel = connection.channel();
        connections.put(channel, connection);
        var _ = channel.closeFuture().addListener(_ -> onClosed(channel));
    }

    private synchronized void onClosed(Channel channel) {
        connections.remove(channel);
        if (--sockets - OVERDRAFT < maxConnections) {
            pausedListeners.stream()
                    .filter(Channel::isOpen)
                    .forEach(listener -> listener.config().setAutoRead(true));
            pausedListeners.clear();
        }
    }

    @GuardedBy("this")
    private void evict() {
        List<Candidate> held = largestHolder();
        held.sort(Comparator.comparingLong(Candidate::activeNanos));
        int batch = Math.max(1, Math.min(held.size() / 2, maxConnections / BATCH_DIVISOR));
        for (Candidate victim : held.subList(0, batch)) {
            connections.remove(victim.connection.channel());
            victim.connection.eventLoop().execute(victim.connection::abort);
        }
        evictions += batch;
        long now = System.nanoTime();
        if (now - nextLogNanos >= 0) {
            nextLogNanos = now + LOG_INTERVAL_NANOS;
            LOG.atWarn()
                    .addKeyValue(
                            "client", held.getFirst().connection.remoteAddress().toString())
                    .addKeyValue("connections", held.size())
                    .addKeyValue("limit", maxConnections)
                    .log("connection limit reached; closing connections of the largest holder");
        }
    }

    @GuardedBy("this")
    private List<Candidate> largestHolder() {
        List<Connection> unauthenticated = connections.values().stream()
                .filter(connection -> !connection.account().isAuthenticated())
                .toList();
        boolean exceedShare = unauthenticated.size() > maxConnections / UNAUTHENTICATED_DIVISOR;
        Map<Holder, List<Candidate>> holders = new HashMap<>();
        for (Connection connection : exceedShare ? unauthenticated : connections.values()) {
            RequestBudget.Account account = connection.account();
            holders.computeIfAbsent(account.holder(), _ -> new ArrayList<>())
                    .add(new Candidate(connection, account.activeNanos()));
        }
        return Collections.max(holders.entrySet(), Comparator.comparingInt(ConnectionLimit::weight))
                .getValue();
    }

    private static int weight(Map.Entry<Holder, List<Candidate>> holder) {
        return holder.getValue().size() * (holder.getKey().idle() ? IDLE_WEIGHT : 1);
    }
}
