/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit;

import static dev.nightjar.junit.Jetcd.bytes;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.nightjar.CompactedException;
import dev.nightjar.Compare;
import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import dev.nightjar.LocalCache;
import dev.nightjar.NightjarException;
import dev.nightjar.Op;
import dev.nightjar.Store;
import dev.nightjar.Subscription;
import dev.nightjar.Watch;
import dev.nightjar.WatchBatch;
import dev.nightjar.WatchListener;
import dev.nightjar.client.NightjarClient;
import dev.nightjar.recipes.LeaderElection;
import dev.nightjar.recipes.Leadership;
import dev.nightjar.recipes.Lock;
import dev.nightjar.recipes.Ownership;
import dev.nightjar.recipes.Session;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.op.Cmp;
import io.etcd.jetcd.op.CmpTarget;
import io.etcd.jetcd.options.PutOption;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The snippets of the guide for moving from jetcd to the Java client. */
@Tag("packaging")
@Timeout(180)
class JetcdGuideTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    @Test
    @NightjarTest(tls = true, users = @NightjarTest.User(name = "orders", password = "secret", prefixes = "/orders/"))
    void both_clients_connect_with_tls_a_login_and_a_namespace(NightjarCluster cluster) throws Exception {
        List<URI> endpoints = cluster.endpoints();
        Path caFile = cluster.caFile();
        String password = "secret";

        Client jetcd = Client.builder()
                .endpoints(endpoints)
                .sslContext(ssl -> ssl.trustManager(caFile.toFile()))
                .user(bytes("orders"))
                .password(bytes(password))
                .namespace(bytes("/orders/"))
                .build();

        NightjarClient client = NightjarClient.builder()
                .endpoints(endpoints)
                .trustedCertificates(caFile)
                .login("orders", password)
                .namespace("/orders/")
                .build();
        Store store = client.store();

        try (jetcd;
                client) {
            jetcd.getKVClient().put(bytes("a"), bytes("1")).get();
            assertThat(store.get("a").orElseThrow().value()).hasToString("1");
            assertThat(cluster.get("/orders/a")).contains("1");
        }
    }

    @Test
    @NightjarTest(seed = "stock=10")
    void transaction_writes_only_an_unchanged_key(NightjarCluster cluster) throws Exception {
        try (Jetcd jetcd = Jetcd.of(cluster);
                NightjarClient client = connect(cluster)) {
            var kv = jetcd.client().getKVClient();
            Store store = client.store();

            var read = kv.get(bytes("stock")).get().getKvs().get(0);
            boolean succeeded = kv.txn()
                    .If(new Cmp(read.getKey(), Cmp.Op.EQUAL, CmpTarget.modRevision(read.getModRevision())))
                    .Then(io.etcd.jetcd.op.Op.put(read.getKey(), bytes("9"), PutOption.DEFAULT))
                    .commit()
                    .get()
                    .isSucceeded();

            KeyValue entry = store.get("stock").orElseThrow();
            Op.Txn txn = Op.when(Compare.unchanged(entry)).then(Op.put("stock", "8"));
            boolean written = store.txn(txn).succeeded();

            assertThat(succeeded).isTrue();
            assertThat(written).isTrue();
            assertThat(store.txn(txn).succeeded()).isFalse();
        }
    }

    @Test
    @NightjarTest
    void session_reports_the_loss_of_its_lease(NightjarCluster cluster) throws Exception {
        CompletableFuture<Boolean> lost = new CompletableFuture<>();
        Runnable stopWorking = () -> lost.complete(true);
        try (NightjarClient client = connect(cluster)) {
            Store store = client.store();

            Session session = Session.open(store, Duration.ofSeconds(30));
            session.onLost(stopWorking);
            store.put(Op.put("workers/7", "busy").withLease(session.leaseId()));

            try (session) {
                cluster.expireLeaseOf("workers/7");
                assertThat(lost).succeedsWithin(TIMEOUT);
            }
        }
    }

    @Test
    @NightjarTest
    void watch_resumes_silently_and_fails_on_compaction_unlike_a_cache(NightjarCluster cluster) {
        List<String> values = new CopyOnWriteArrayList<>();
        List<NightjarException> errors = new CopyOnWriteArrayList<>();
        try (NightjarClient client = connect(cluster)) {
            Store store = client.store();
            long revision = cluster.put("config/a", "1");

            Watch watch = Watch.prefix("config/").withStartRevision(revision);
            WatchListener listener = new WatchListener() {
                @Override
                public void onEvents(WatchBatch batch) {
                    batch.events().forEach(event -> values.add(event.value().toString()));
                }

                @Override
                public void onError(NightjarException error) {
                    errors.add(error); // the watch has ended
                }
            };
            WatchListener.Registration registration = store.watch(watch, listener);

            await().atMost(TIMEOUT).until(() -> !values.isEmpty());
            cluster.restart();
            long latest = cluster.put("config/a", "2");
            await().atMost(TIMEOUT).until(() -> values.contains("2"));
            registration.close();
            assertThat(values).containsExactly("1", "2");
            assertThat(errors).isEmpty();

            store.compact(latest);
            store.watch(watch, listener);
            await().atMost(TIMEOUT).until(() -> !errors.isEmpty());
            assertThat(errors).singleElement().isInstanceOf(CompactedException.class);

            LocalCache cache = store.cache(Subscription.prefix("config/"));

            try (cache) {
                assertThat(cache.get("config/a").orElseThrow().value()).hasToString("2");
            }
        }
    }

    @Test
    @NightjarTest
    void locks_and_elections_share_their_queues_with_jetcd(NightjarCluster cluster) throws Exception {
        try (Jetcd other = Jetcd.of(cluster);
                NightjarClient client = connect(cluster);
                Session session = Session.open(client.store(), TIMEOUT)) {
            Client jetcd = other.client();
            Store store = client.store();
            long lease = jetcd.getLeaseClient().grant(600).get().getID();
            var locked =
                    jetcd.getLockClient().lock(bytes("locks/report"), lease).get();
            assertThat(new Lock(session, "locks/report").tryLock()).isEmpty();
            jetcd.getLockClient().unlock(locked.getKey()).get();

            try (Ownership held = new Lock(session, "locks/report").lock()) {
                store.txn(Op.when(held.guard()).then(Op.put("report", "done")));
            }

            assertThat(cluster.get("report")).contains("done");

            LeaderElection election = new LeaderElection(store, "scheduler");
            try (Leadership leadership = election.campaign("a")) {
                var next = jetcd.getElectionClient().campaign(bytes("scheduler"), lease, bytes("b"));
                await().atMost(TIMEOUT)
                        .until(() -> store.range(KeyRange.prefix("scheduler/")).count() == 2);
                assertThat(next).isNotDone();
                leadership.resign();
                assertThat(next).succeedsWithin(TIMEOUT);
                assertThat(election.leader().orElseThrow().value()).isEqualTo("b");
            }
        }
    }

    private static NightjarClient connect(NightjarCluster cluster) {
        return NightjarClient.builder()
                .endpoints(cluster.endpoints())
                .requestTimeout(TIMEOUT)
                .build();
    }
}
