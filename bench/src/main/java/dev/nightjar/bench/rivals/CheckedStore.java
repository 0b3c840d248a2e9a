/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.rivals;

import com.google.protobuf.ByteString;
import dev.nightjar.bench.kv.Dataset;
import dev.nightjar.bench.load.Check;
import dev.nightjar.bench.load.Load;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.stream.Stream;

/** The operations on one cluster, with the same checks for every store. Thread-safe. */
final class CheckedStore {
    /** Keys as long as in the other scenarios, which are also valid in NATS, and children of ZooKeeper's root. */
    private static final Dataset DATA = new Dataset(ByteString.copyFromUtf8("/nightjar-bench-rivals-kv"));

    private static final int FILL_CLIENTS = 100;

    private final List<Connection> connections;
    private final int keys;
    private final ByteString watchedKey;

    /** The highest acknowledged revision of the store, and of each key. */
    private final AtomicLong revision = new AtomicLong();

    private final AtomicLongArray keyRevisions;

    /** Never completes normally. It keeps a failure that happens between two deliveries. */
    private final CompletableFuture<?> watchFailure = new CompletableFuture<>();

    private volatile int watchers;
    private volatile Delivery delivery = new Delivery(ByteString.EMPTY, 0);

    /** The put that the watchers are waiting for. */
    private record Delivery(ByteString value, AtomicInteger missing, CompletableFuture<Boolean> done) {
        Delivery(ByteString value, int watchers) {
            this(value, new AtomicInteger(watchers), new CompletableFuture<>());
        }
    }

    /** @param connections used in turn, so adjacent ones should go to different members */
    CheckedStore(List<Connection> connections, int keys) {
        this.connections = List.copyOf(connections);
        this.keys = keys;
        watchedKey = DATA.key(keys);
        keyRevisions = new AtomicLongArray(keys);
    }

    /** Creates the keys that puts overwrite and gets read. */
    void fill() throws InterruptedException {
        Load.closedLoop(
                        FILL_CLIENTS,
                        (client, number) -> connection(client).create(DATA.key(number), DATA.value(number)))
                .run(keys);
    }

    CompletableFuture<?> put(long connection, long sequence) {
        int number = (int) Dataset.scatter(sequence, keys);
        return write(connection, DATA.key(number), DATA.value(number))
                .thenAccept(written -> keyRevisions.accumulateAndGet(number, written, Math::max));
    }

    /** All puts to a key have the same value, so only the revision shows a stale read or a lost put. */
    CompletableFuture<?> get(long connection, long sequence) {
        int number = (int) Dataset.scatter(sequence, keys);
        long acknowledged = keyRevisions.get(number);
        return connection(connection).get(DATA.key(number)).thenAccept(entry -> {
            Check.equal("value", DATA.value(number), entry.value());
            Check.atLeast("revision of a get", acknowledged, entry.revision());
        });
    }

    /** Creates watchers of one key on every connection. Returns false if the store has no watches with values. */
    boolean watch(int perConnection) throws IOException, InterruptedException {
        for (Connection connection : connections) {
            if (!connection.watch(
                    watchedKey,
                    Stream.<Connection.Watcher>generate(CheckingWatcher::new)
                            .limit(perConnection)
                            .toList())) {
                return false;
            }
        }
        watchers = perConnection * connections.size();
        return true;
    }

    /** Puts a new value to the watched key, and completes when every watcher has it. Only one may be in flight. */
    CompletableFuture<?> putUntilDelivered(long connection, long sequence) {
        Delivery next = new Delivery(DATA.value(sequence), watchers);
        delivery = next;
        return write(connection, watchedKey, next.value())
                .thenCompose(_ -> CompletableFuture.anyOf(watchFailure, next.done()));
    }

    private CompletableFuture<Long> write(long connection, ByteString key, ByteString value) {
        long before = revision.get();
        return connection(connection).put(key, value).thenApply(written -> {
            Check.atLeast("revision of a put", before + 1, written);
            revision.accumulateAndGet(written, Math::max);
            return written;
        });
    }

    private Connection connection(long number) {
        return connections.get((int) (number % connections.size()));
    }

    private final class CheckingWatcher implements Connection.Watcher {
        private ByteString previous = ByteString.EMPTY;

        @Override
        public void onEvent(Connection.Entry entry) {
            Delivery current = delivery;
            try {
                Check.equal("value of an event", current.value(), entry.value());
                Check.that(!entry.value().equals(previous), "a watcher must receive each put once");
            } catch (Check.FailedException e) {
                onError(e);
                return;
            }
            previous = current.value();
            if (current.missing().decrementAndGet() == 0) {
                current.done().complete(true);
            }
        }

        @Override
        public void onError(Throwable error) {
            watchFailure.completeExceptionally(error);
        }
    }
}
