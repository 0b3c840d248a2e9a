/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient.store;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.Event;
import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import dev.nightjar.LocalCache;
import dev.nightjar.Op;
import dev.nightjar.Store;
import dev.nightjar.Subscription;
import dev.nightjar.Watch;
import dev.nightjar.client.ConnectionState;
import dev.nightjar.client.NightjarClient;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.ProcessOutput;
import dev.nightjar.integration.support.driver.Relay;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.recipes.Lock;
import dev.nightjar.recipes.Ownership;
import dev.nightjar.recipes.Session;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Backlogs, slow links and many idle things, at which servers and proxies differ. */
@Timeout(180)
abstract class RemoteLoadContract {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);
    private static final Subscription TWO_PREFIXES = Subscription.of(KeyRange.prefix("a/"), KeyRange.prefix("c/"));

    private final Backend server;
    private final Store store;
    private final Relay relay;

    RemoteLoadContract(Backend.Kind kind) {
        server = new Backend(kind);
        store = server.store();
        relay = new Relay(URI.create(server.clientUrl()).getAuthority());
    }

    @AfterEach
    void close() {
        relay.close();
        server.close();
    }

    private Store throughRelay() {
        return server.connect(server.client().endpoints(relay.endpoint()).failoverTimeout(Duration.ofSeconds(2)))
                .store();
    }

    /** Makes the puts, 100 at a time, and returns the last revision. */
    private long putAll(int count, IntFunction<Op.Put> put) {
        long revision = 0;
        for (int first = 0; first < count; first += 100) {
            revision =
                    IntStream.range(first, Math.min(count, first + 100))
                            .mapToObj(i -> store.async().put(put.apply(i)))
                            .toList()
                            .stream()
                            .mapToLong(result -> result.join().revision())
                            .max()
                            .orElseThrow();
        }
        return revision;
    }

    /** etcd#15220. */
    @Test
    void cache_of_two_prefixes_and_a_watch_miss_nothing_under_load_and_across_reconnects() throws Exception {
        Store following = throughRelay();
        LocalCache cache = following.cache(TWO_PREFIXES);
        Recorder watch = Recorder.subscribe(following, Watch.prefix("a/")).request(Long.MAX_VALUE);

        long revision = putAll(4000, i -> {
            if (i % 1500 == 1499) {
                relay.resetConnections();
            }
            return Op.put((i % 2 == 0 ? "a/" : "c/") + i, "value");
        });

        assertThat(cache.awaitRevision(revision).entries()).hasSize(4000);
        assertThat(watch.take(2000)).extracting(Event::key).doesNotHaveDuplicates();
    }

    /** grpc-proxy moves a watcher to the position of another one, after its first 1,000 revisions. */
    @Test
    void watch_catches_up_beside_another_one_of_its_range() throws Exception {
        var _ = Recorder.subscribe(store, Watch.key("a")).request(Long.MAX_VALUE);
        var _ = putAll(2500, _ -> Op.put("a", "value"));
        long deleted = store.delete("a").revision();
        Watch history = Watch.key("a").withStartRevision(1);

        assertThat(Recorder.subscribe(store, history).request(Long.MAX_VALUE).take(2501))
                .extracting(Event::revision)
                .containsExactlyElementsOf(
                        LongStream.rangeClosed(2, deleted).boxed().toList());
        assertThat(Recorder.subscribe(store, history.withOnly(Event.Type.DELETE))
                        .request(1)
                        .take(1))
                .extracting(Event::revision)
                .containsExactly(deleted);
    }

    /** grpc-proxy merges the other watchers of a range into one that was compacted, until its client cancels it. */
    @Test
    void watch_is_not_affected_by_a_compacted_one_of_another_client() throws Exception {
        store.put("a", "1");
        store.compact(store.put("a", "2").revision());
        try (ApiClient other = new ApiClient(URI.create(server.clientUrl()).getAuthority())) {
            WatchCall compacted = WatchCall.open(other);
            var _ = compacted.createAndAwait(WatchCall.key("a").setStartRevision(2));
            assertThat(compacted.next().getCompactRevision()).isEqualTo(3);

            Recorder watch = Recorder.subscribe(store, Watch.key("a").withStartRevision(3))
                    .request(9);
            store.put("a\0", "next key");
            store.put("a", "3");

            assertThat(watch.take(2)).extracting(Event::revision).containsExactly(3L, 5L);
        }
    }

    @Test
    void cache_reaches_a_revision_outside_its_ranges() {
        store.put("a/1", "value");
        LocalCache cache = store.cache(TWO_PREFIXES);

        assertThat(cache.awaitRevision(store.put("z", "value").revision()).entries())
                .hasSize(1);
        store.delete("a/1");
        assertThat(cache.awaitRevision(store.put("z", "value").revision()).entries())
                .isEmpty();
    }

    @Test
    void cache_catches_up_with_more_than_its_heap() throws IOException {
        Process process = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-Xmx64m",
                        "-XX:TieredStopAtLevel=1",
                        "-cp",
                        System.getProperty("java.class.path"),
                        CachePrinter.class.getName(),
                        relay.endpoint())
                .redirectErrorStream(true)
                .start();
        Path log = Files.createTempFile("cache", ".log");
        try {
            ProcessOutput output = new ProcessOutput(process, log);
            output.await("has version 0", TIMEOUT);
            relay.dropTraffic();
            for (int i = 0; i < 150; i++) {
                store.put("key", "x".repeat(500_000));
            }
            relay.heal();
            relay.resetConnections();

            output.await("has version 150", TIMEOUT);
        } finally {
            process.destroyForcibly();
            Files.delete(log);
        }
    }

    /** Logs the version of the key {@code key} whenever it changes. */
    static final class CachePrinter {
        private CachePrinter() {}

        static void main(String[] arguments) throws InterruptedException {
            Logger log = LoggerFactory.getLogger(CachePrinter.class);
            NightjarClient.connect(arguments[0])
                    .store()
                    .withTimeout(TIMEOUT)
                    .cache(Subscription.key("key"))
                    .addListener((snapshot, _) -> log.warn(
                            "has version {}",
                            snapshot.get("key").map(KeyValue::version).orElse(0L)));
            new CountDownLatch(1).await();
        }
    }

    @Test
    void cache_loads_although_each_value_takes_longer_than_a_request_may() {
        store.put("a/1", "x".repeat(500_000));
        Store slow = throughRelay();
        var _ = slow.get("other");
        relay.throttle(100_000);

        assertThat(slow.withTimeout(Duration.ofSeconds(2)).cache(TWO_PREFIXES).asMap())
                .hasSize(1);
    }

    /** nginx allows 128 streams and 1,000 requests on a connection. */
    @Test
    void many_locks_caches_and_requests_cause_no_reconnect() throws Exception {
        NightjarClient client = server.connect(server.client());
        client.awaitConnected(TIMEOUT);
        List<ConnectionState> states = new CopyOnWriteArrayList<>();
        var _ = client.addStateListener(states::add);
        try (Session session = Session.open(client.store(), Duration.ofMinutes(5))) {
            List<Ownership> locks = new ArrayList<>();
            List<LocalCache> caches = new ArrayList<>();
            for (int i = 0; i < 200; i++) {
                locks.add(new Lock(session, "lock" + i).lock());
                caches.add(client.store().cache(Subscription.key("key")));
            }
            for (int i = 0; i < 1200; i++) {
                var _ = client.store().get("key");
            }
            long revision = client.store().put("key", "value").revision();
            store.delete(KeyRange.of(locks.getFirst().key()));

            assertThat(caches)
                    .allMatch(cache -> cache.awaitRevision(revision).get("key").isPresent());
            Await.until("the loss of a lock", TIMEOUT, () -> !locks.getFirst().isHeld());
            assertThat(locks).filteredOn(Ownership::isHeld).hasSize(199);
            assertThat(states).containsExactly(ConnectionState.CONNECTED);
        }
    }

    @Test
    void session_outlasts_its_time_to_live() {
        try (Session session = Session.open(store, Duration.ofSeconds(9))) {
            long clock = store.grantLease(Duration.ofSeconds(10)).id();
            Await.until(
                    "the other lease expires", TIMEOUT, () -> store.lease(clock).isEmpty());

            assertThat(session.isValid()).isTrue();
        }
    }

    @Test
    void idle_watches_share_streams() throws Exception {
        String streams =
                "grpc_server_started_total{grpc_method=\"Watch\",grpc_service=\"etcdserverpb.Watch\",grpc_type=\"bidi_stream\"}";
        for (int i = 0; i < 1100; i++) {
            store.watch(Watch.key("key" + i), _ -> {});
        }

        assertThat(server.metric(streams)).isLessThan(5);
    }

    @Test
    void stopped_server_is_noticed() {
        NightjarClient client = server.connect(server.client().failoverTimeout(Duration.ofSeconds(1)));
        LocalCache cache = client.store().cache(TWO_PREFIXES);

        server.stop();
        Await.until("the cache reconnects", TIMEOUT, () -> cache.state() == LocalCache.State.RECONNECTING);
        server.start();

        assertThat(cache.awaitRevision(store.put("c/1", "value").revision()).entries())
                .hasSize(1);
    }
}
