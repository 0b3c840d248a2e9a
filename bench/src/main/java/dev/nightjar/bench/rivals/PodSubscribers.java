/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.rivals;

import com.google.protobuf.ByteString;
import dev.nightjar.bench.kv.Dataset;
import dev.nightjar.bench.load.Check;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/** Subscribers of one pod's name on any node, and the puts that they receive. Thread-safe. */
final class PodSubscribers {
    private static final Dataset DATA = new Dataset(ByteString.EMPTY);

    private final List<Connection> connections;
    private final int subscribersPerName;
    private final AtomicLong puts = new AtomicLong();

    /** The puts that some subscriber has yet to receive, by their value. */
    private final Map<ByteString, Delivery> deliveries = new ConcurrentHashMap<>();

    /** Never completes normally. */
    private final CompletableFuture<?> failure = new CompletableFuture<>();

    private record Delivery(int name, AtomicInteger missing, CompletableFuture<Boolean> done) {}

    private PodSubscribers(List<Connection> connections, int subscribersPerName) {
        this.connections = connections;
        this.subscribersPerName = subscribersPerName;
    }

    /** Spreads the subscribers evenly over the names and the connections, and waits until all exist. */
    static PodSubscribers open(List<Connection> connections, int subscribers, int names)
            throws IOException, InterruptedException {
        var pods = new PodSubscribers(connections, subscribers / names);
        for (int first = 0; first < connections.size(); first++) {
            Connection connection = connections.get(first);
            List<Connection.Match> matches = new ArrayList<>();
            for (int i = first; i < subscribers; i += connections.size()) {
                matches.add(
                        new Connection.Match(pods.path(connection, "*", i % names), pods.new Subscriber(i % names)));
            }
            connection.match(matches);
        }
        return pods;
    }

    private ByteString path(Connection connection, String node, int name) {
        return ByteString.copyFromUtf8(String.join(connection.separator(), "nodes", node, "pods", "pod-" + name));
    }

    /**
     * Puts a new value, and completes when it is acknowledged and every subscriber of the name has it.
     *
     * @param node must have no other put in flight, because NATS KV drops a value that is overwritten before its delivery
     */
    CompletableFuture<?> putUntilDelivered(int node, long sequence, int name) {
        ByteString value = DATA.value(puts.incrementAndGet());
        var delivery = new Delivery(name, new AtomicInteger(subscribersPerName), new CompletableFuture<>());
        deliveries.put(value, delivery);
        Connection connection = connections.get((int) (sequence % connections.size()));
        return connection
                .put(path(connection, "node-" + node, name), value)
                .thenCompose(_ -> CompletableFuture.anyOf(failure, delivery.done()));
    }

    private final class Subscriber implements Connection.Watcher {
        private final int name;
        private long revision;

        Subscriber(int name) {
            this.name = name;
        }

        @Override
        public void onEvent(Connection.Entry entry) {
            Delivery delivery = deliveries.get(entry.value());
            if (delivery == null || delivery.name() != name || entry.revision() <= revision) {
                onError(new Check.FailedException("a subscriber must receive only its own puts, once and in order"));
            } else if (delivery.missing().decrementAndGet() == 0) {
                deliveries.remove(entry.value());
                delivery.done().complete(true);
            }
            revision = entry.revision();
        }

        @Override
        public void onError(Throwable error) {
            failure.completeExceptionally(error);
        }
    }
}
