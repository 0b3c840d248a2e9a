/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit;

import static org.assertj.core.api.Assertions.assertThat;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.ClientBuilder;
import io.etcd.jetcd.Watch;
import io.etcd.jetcd.options.GetOption;
import io.etcd.jetcd.options.PutOption;
import io.etcd.jetcd.options.WatchOption;
import io.etcd.jetcd.watch.WatchResponse;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** A network client with blocking calls. */
final class Jetcd implements AutoCloseable {
    private final Client client;

    Jetcd(ClientBuilder builder) {
        client = builder.build();
    }

    static Jetcd of(NightjarCluster cluster) {
        return new Jetcd(Client.builder().endpoints(cluster.endpoints()));
    }

    static Jetcd of(ClusterMember member) {
        return new Jetcd(Client.builder().endpoints(new URI[] {member.endpoint()}));
    }

    static ByteSequence bytes(String text) {
        return ByteSequence.from(text, StandardCharsets.UTF_8);
    }

    static <T> T await(CompletableFuture<T> future) {
        return future.orTimeout(60, TimeUnit.SECONDS).join();
    }

    Client client() {
        return client;
    }

    void put(String key, String value) {
        await(client.getKVClient().put(bytes(key), bytes(value)));
    }

    /** Writes a key with a new lease, and returns the lease. */
    long putLeased(String key, long ttlSeconds) {
        long lease = await(client.getLeaseClient().grant(ttlSeconds)).getID();
        await(client.getKVClient()
                .put(
                        bytes(key),
                        bytes(""),
                        PutOption.builder().withLeaseId(lease).build()));
        return lease;
    }

    /** Reads from the member's own state, so that a member that lags is noticed. */
    CompletableFuture<Optional<String>> getLocallyAsync(String key) {
        return client.getKVClient()
                .get(bytes(key), GetOption.builder().withSerializable(true).build())
                .thenApply(response -> response.getKvs().stream()
                        .findAny()
                        .map(entry -> entry.getValue().toString(StandardCharsets.UTF_8)));
    }

    Optional<String> getLocally(String key) {
        return await(getLocallyAsync(key));
    }

    /** Returns once the server has created the watch. */
    Events watch(String prefix) throws InterruptedException {
        Events events = new Events();
        WatchOption option =
                WatchOption.builder().isPrefix(true).withCreateNotify(true).build();
        client.getWatchClient().watch(bytes(prefix), option, Watch.listener(events::add, events.queue::add));
        assertThat(events.created.await(60, TimeUnit.SECONDS)).isTrue();
        return events;
    }

    @Override
    public void close() {
        client.close();
    }

    /** What a watch has received: strings such as {@code "PUT key"}, and errors. */
    static final class Events {
        private final BlockingQueue<Object> queue = new LinkedBlockingQueue<>();
        private final CountDownLatch created = new CountDownLatch(1);

        private void add(WatchResponse response) {
            created.countDown();
            response.getEvents()
                    .forEach(event -> queue.add(event.getEventType() + " "
                            + event.getKeyValue().getKey().toString(StandardCharsets.UTF_8)));
        }

        Object next() throws InterruptedException {
            return Objects.requireNonNull(queue.poll(60, TimeUnit.SECONDS), "the watch has received nothing");
        }
    }
}
