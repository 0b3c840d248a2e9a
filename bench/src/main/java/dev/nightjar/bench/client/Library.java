/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.nightjar.Watch;
import dev.nightjar.client.NightjarClient;
import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.options.WatchOption;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongConsumer;

/** The calls that are measured, on one of the two Java client libraries. Thread-safe. */
sealed interface Library extends AutoCloseable {

    String name();

    /** Returns the revision. */
    CompletableFuture<Long> put(String key, String value);

    /** Reads a key that exists, linearizably. */
    CompletableFuture<String> get(String key);

    /** Reports the revision of each event until the library is closed. */
    void watch(String key, long startRevision, LongConsumer revisions);

    @Override
    void close();

    record Nightjar(NightjarClient client) implements Library {
        private static final int MAX_ATTEMPTS = 100;

        /** Returns a client that uses the given member. A new client chooses one at random. */
        static Nightjar connect(List<URI> endpoints, URI member) {
            for (int i = 0; i < MAX_ATTEMPTS; i++) {
                NightjarClient client =
                        NightjarClient.builder().endpoints(endpoints).build();
                boolean chosen = false;
                try {
                    client.awaitConnected(Duration.ofMinutes(1));
                    chosen = client.endpoint().equals(Optional.of(member));
                    if (chosen) {
                        return new Nightjar(client);
                    }
                } finally {
                    if (!chosen) {
                        client.close();
                    }
                }
            }
            throw new IllegalStateException("no client has chosen " + member);
        }

        @Override
        public String name() {
            return "NightjarClient";
        }

        @Override
        public CompletableFuture<Long> put(String key, String value) {
            return client.store().async().put(key, value).thenApply(response -> response.revision());
        }

        @Override
        public CompletableFuture<String> get(String key) {
            return client.store()
                    .async()
                    .get(key)
                    .thenApply(found -> found.orElseThrow().value().toString());
        }

        @Override
        public void watch(String key, long startRevision, LongConsumer revisions) {
            var _ = client.store()
                    .watch(
                            Watch.key(key).withStartRevision(startRevision),
                            batch -> batch.events()
                                    .forEach(event ->
                                            revisions.accept(event.entry().modRevision())));
        }

        @Override
        public void close() {
            client.close();
        }
    }

    record Jetcd(Client client) implements Library {
        static Jetcd connect(List<URI> endpoints) {
            return new Jetcd(Client.builder()
                    .endpoints(endpoints)
                    .loadBalancerPolicy("round_robin")
                    .build());
        }

        @Override
        public String name() {
            return "jetcd";
        }

        @Override
        public CompletableFuture<Long> put(String key, String value) {
            return client.getKVClient()
                    .put(bytes(key), bytes(value))
                    .thenApply(response -> response.getHeader().getRevision());
        }

        @Override
        public CompletableFuture<String> get(String key) {
            return client.getKVClient()
                    .get(bytes(key))
                    .thenApply(
                            response -> response.getKvs().getFirst().getValue().toString(UTF_8));
        }

        @Override
        public void watch(String key, long startRevision, LongConsumer revisions) {
            client.getWatchClient()
                    .watch(
                            bytes(key),
                            WatchOption.builder().withRevision(startRevision).build(),
                            response -> response.getEvents()
                                    .forEach(event ->
                                            revisions.accept(event.getKeyValue().getModRevision())));
        }

        private static ByteSequence bytes(String text) {
            return ByteSequence.from(text, UTF_8);
        }

        @Override
        public void close() {
            client.close();
        }
    }
}
