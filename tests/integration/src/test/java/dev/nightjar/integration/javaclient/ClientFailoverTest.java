/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient;

import static dev.nightjar.client.ConnectionState.CLOSED;
import static dev.nightjar.client.ConnectionState.CONNECTED;
import static dev.nightjar.client.ConnectionState.CONNECTING;
import static dev.nightjar.client.ConnectionState.RECONNECTING;
import static dev.nightjar.integration.javaclient.ClientFixture.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.CompactedException;
import dev.nightjar.KeyRange;
import dev.nightjar.Lease;
import dev.nightjar.Op;
import dev.nightjar.OutcomeUnknownException;
import dev.nightjar.Result;
import dev.nightjar.Store;
import dev.nightjar.UnavailableException;
import dev.nightjar.Watch;
import dev.nightjar.client.ConnectionState;
import dev.nightjar.client.NightjarClient;
import dev.nightjar.integration.javaclient.ClientFixture.Fault;
import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.Ports;
import dev.nightjar.integration.support.driver.Relay;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.authpb.Permission;
import dev.nightjar.proto.etcdserverpb.AuthDisableRequest;
import dev.nightjar.proto.etcdserverpb.MemberRemoveRequest;
import dev.nightjar.recipes.Session;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Scenarios for the choice of a member, and for the failures that users of jetcd have reported. */
@Tag("java-client")
@Tag("scenario")
class ClientFailoverTest extends OnBothClusters {
    private static final Logger LOG = LoggerFactory.getLogger(ClientFailoverTest.class);
    private static final AtomicInteger NEXT_NAMESPACE = new AtomicInteger();
    private static final Duration SHORT_TIMEOUT = Duration.ofMillis(500);

    private final String namespace = NEXT_NAMESPACE.incrementAndGet() + "/";
    private final WriteLog writes = new WriteLog();

    /** jetcd#1055, jetcd#1261. */
    @Test
    void streams_survive_one_failover_after_another() {
        NightjarClient client = cluster.connect(settings());
        List<StreamCopy> copies = StreamCopy.ofEachKind(client.store());
        Store direct = directStore();

        for (int i = 0; i < 6; i++) {
            cluster.inject(Fault.RESET_CONNECTIONS, cluster.memberOf(client));
            timed("a reset connection", () -> assertFollow(direct, copies));
        }
    }

    @Test
    void compacted_events_end_a_watch_and_reload_a_subscription_and_a_cache() {
        int member = cluster.follower();
        Store store =
                cluster.connect(cluster.settings(member).namespace(namespace)).store();
        StreamCopy watch = StreamCopy.ofWatch(store);
        List<StreamCopy> reloading = List.of(StreamCopy.ofSubscription(store), StreamCopy.ofCache(store));
        Store direct = cluster.directStore(member).withNamespace(namespace);
        assertFollow(direct, reloading);

        cluster.inject(Fault.DROP_TRAFFIC, member);
        long missed = writes.writeAcknowledged(direct);
        compactAfterOtherWrites(direct);
        cluster.heal();
        cluster.inject(Fault.RESET_CONNECTIONS, member);

        assertFollow(direct, reloading);
        assertThat(watch.reaches(missed)).isFalse();
        assertThat(watch.failure()).containsInstanceOf(CompactedException.class);
    }

    /** jetcd#1383, jetcd#1322. */
    @Test
    void keep_alives_continue_when_the_leader_hangs() {
        int leader = cluster.members().leader();
        int follower = ClientFixture.next(leader);
        try (Session onLeader =
                        Session.open(cluster.connectTo(leader, settings()).store(), TIMEOUT);
                Session onFollower =
                        Session.open(cluster.connectTo(follower, settings()).store(), TIMEOUT)) {
            cluster.inject(Fault.PAUSE, leader);

            timed(
                    "a renewal that was forwarded to a paused leader",
                    () -> onFollower.store().renewLease(onFollower.leaseId()));
            // An election also extends leases. After this time, only renewals can keep them nearly full.
            LockSupport.parkNanos(TimeUnit.SECONDS.toNanos(4));
            for (Session session : List.of(onLeader, onFollower)) {
                Await.until("a renewal", TIMEOUT, () -> {
                    Lease lease = session.store().lease(session.leaseId()).orElseThrow();
                    return lease.ttl().minus(lease.remaining()).toSeconds() <= 1;
                });
                assertThat(session.isValid()).isTrue();
            }
        }
    }

    @Test
    void the_backlog_of_a_slow_listener_does_not_hide_a_silent_member() {
        NightjarClient client = cluster.connect(settings().failoverTimeout(Duration.ofSeconds(1)));
        int events = 150;
        AtomicInteger received = new AtomicInteger();
        var _ = client.store().watch(Watch.key("key"), _ -> {
            received.incrementAndGet();
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(200));
        });
        Store direct = directStore();
        for (int i = 0; i < events; i++) {
            var _ = direct.put("key", "x".repeat(4000));
        }
        int before = received.get();

        cluster.inject(Fault.DROP_TRAFFIC, cluster.memberOf(client));

        assertThat(client.store().get("key")).isPresent();
        assertThat(received.get() - before).isLessThan(events / 2);
    }

    /** jetcd#970, jetcd#1226. */
    @Test
    void a_hung_member_is_reported_and_calls_end_at_their_deadline() {
        int member = cluster.follower();
        NightjarClient client = cluster.connect(cluster.settings(member));
        List<ConnectionState> states = statesOf(client);
        Store impatient = client.store().withTimeout(SHORT_TIMEOUT);

        cluster.inject(Fault.DROP_TRAFFIC, member);

        assertThatThrownBy(() -> impatient.put("key", "value")).isInstanceOf(OutcomeUnknownException.class);
        assertThatThrownBy(() -> impatient.get("key")).isExactlyInstanceOf(UnavailableException.class);
        assertThatThrownBy(() -> StreamCopy.ofWatch(impatient)).isExactlyInstanceOf(UnavailableException.class);
        awaitState(states, RECONNECTING);
        assertThat(client.endpoint()).isEmpty();
        cluster.heal();
        awaitState(states, CONNECTED);
        client.close();
        awaitState(states, CLOSED);
    }

    /** jetcd#970, jetcd#1226. */
    @Test
    void hung_and_dead_endpoints_do_not_block_the_start() {
        cluster.inject(Fault.DROP_TRAFFIC, 0);
        cluster.inject(Fault.DROP_TRAFFIC, 1);
        String relays = cluster.relays().stream().map(Relay::endpoint).collect(Collectors.joining(","));
        // A client that waited for a hung endpoint would miss the deadline.
        var settings = settings().endpoints(relays, "127.0.0.1:" + Ports.free()).failoverTimeout(Duration.ofHours(1));

        List<NightjarClient> clients =
                Stream.generate(() -> cluster.build(settings)).limit(5).toList();

        timed(
                "bad endpoints at the start",
                () -> assertThat(clients).map(cluster::memberOf).containsOnly(2));
    }

    /** jetcd#970, jetcd#1226. */
    @Test
    void a_client_waits_for_a_cluster_that_starts_later() {
        cluster.servers().forEach(ServerUnderTest::kill);
        String[] endpoints = cluster.servers().map(ServerUnderTest::endpoint).toArray(String[]::new);
        NightjarClient client =
                cluster.build(settings().endpoints(endpoints).requestTimeout(ServerUnderTest.START_TIMEOUT));
        List<ConnectionState> states = statesOf(client);

        assertThatThrownBy(() -> client.store().withTimeout(SHORT_TIMEOUT).put("key", "value"))
                .isExactlyInstanceOf(UnavailableException.class)
                .hasMessageContaining("127.0.0.1:");
        var read = client.store().async().range(Op.get("key"));
        cluster.heal();

        assertThat(read.join().entries()).isEmpty();
        awaitState(states, CONNECTED);
        assertThat(List.copyOf(states)).startsWith(CONNECTING, CONNECTED);
    }

    @Test
    void a_learner_among_the_endpoints_fails_no_call() {
        Cluster members = cluster.members();
        int learner = members.addLearner();
        long id = members.id(learner);
        try {
            cluster.inject(Fault.DROP_TRAFFIC, 0); // so that the learner responds first
            NightjarClient client = cluster.build(settings()
                    .endpoints(
                            members.server(learner).endpoint(),
                            cluster.relays().getFirst().endpoint()));
            assertThat(client.store().range(Op.get("key").withSerializable()).entries())
                    .isEmpty();

            var write = CompletableFuture.supplyAsync(
                    () -> writes.writeAcknowledged(client.store().withNamespace("x/")));
            var copies = CompletableFuture.supplyAsync(() -> StreamCopy.ofEachKind(client.store()));
            cluster.heal();

            assertThat(write).succeedsWithin(TIMEOUT);
            assertFollow(client.store(), copies.join());
        } finally {
            members.server(learner).kill();
            var _ = members.api(0)
                    .cluster()
                    .memberRemove(MemberRemoveRequest.newBuilder().setID(id).build());
        }
    }

    @Test
    void a_user_logs_in_again_on_a_discovered_member() {
        int leader = cluster.members().leader();
        int member = ClientFixture.next(leader);
        ApiClient admin = cluster.members().api(leader);
        Accounts.addRole(admin, "app", Permission.Type.READWRITE, namespace, namespace + "z");
        Accounts.addUser(admin, "app", "app");
        var _ = Accounts.enable(admin);
        try {
            NightjarClient client = cluster.connect(cluster.settings(member)
                    .discovery(true)
                    .namespace(namespace)
                    .login("app", "app"));
            List<StreamCopy> copies = StreamCopy.ofEachKind(client.store());
            assertFollow(client.store(), copies);

            cluster.inject(Fault.PAUSE, member);

            timed("a paused follower, with a login", () -> assertFollow(client.store(), copies));
        } finally {
            var _ = Accounts.logIn(admin, Accounts.ROOT).auth().authDisable(AuthDisableRequest.getDefaultInstance());
        }
    }

    @Test
    void serializable_reads_work_and_fail_over_without_a_quorum() {
        NightjarClient client = cluster.connectTo(0, settings().failoverTimeout(Duration.ofSeconds(1)));
        long revision = writes.writeAcknowledged(client.store());
        cluster.members().awaitConvergence();
        Op.Range read = Op.get("key").withSerializable();

        cluster.inject(Fault.ISOLATE, 0);
        cluster.inject(Fault.ISOLATE, 1);
        Await.until("the loss of the leader", TIMEOUT, () -> isRejectedWithoutLeader(client.store()));
        Await.until("a failed health check", TIMEOUT, () -> client.state() == RECONNECTING);

        assertThat(client.store().range(read).revision()).isGreaterThanOrEqualTo(revision);
        Store late = cluster.build(cluster.settings(0).failoverTimeout(SHORT_TIMEOUT))
                .store();
        assertThat(late.range(read).revision()).isGreaterThanOrEqualTo(revision);

        // The connections stay silent after the relay is healed, and only new ones work.
        cluster.inject(Fault.DROP_TRAFFIC, 0);
        assertThatThrownBy(() -> late.withTimeout(SHORT_TIMEOUT).range(read)).isInstanceOf(UnavailableException.class);
        assertThat(client.store().range(read).revision()).isGreaterThanOrEqualTo(revision);
        cluster.relays().getFirst().heal();
        assertThat(late.range(read).revision()).isGreaterThanOrEqualTo(revision);
    }

    private static boolean isRejectedWithoutLeader(Store store) {
        try {
            var _ = store.withTimeout(SHORT_TIMEOUT).get("key");
            return false;
        } catch (UnavailableException e) {
            return e.toString().contains("no leader");
        }
    }

    /** Each transfer takes longer than a failover, so a client that gave up on the connection would never finish. */
    @Test
    void a_slow_link_does_not_cause_a_failover_loop() {
        String value = "x".repeat(100_000);
        var _ = directStore().put("download", value);
        var settings = settings().failoverTimeout(Duration.ofSeconds(1));
        Store reader = cluster.connect(settings).store();
        Store writer = cluster.connect(settings).store();
        Store watcher = cluster.connect(settings).store();
        StreamCopy watch = StreamCopy.ofWatch(watcher);

        cluster.relays().forEach(relay -> relay.throttle(25_000));
        var download = reader.async().range(Op.get("download"));
        var upload = writer.async().put(Op.put("upload", value));
        long event = directStore().put("a/event", value).revision();

        assertThat(upload).succeedsWithin(TIMEOUT);
        assertThat(download.join().entries()).hasSize(1);
        watch.awaitRevision(event);
    }

    private NightjarClient.Builder settings() {
        return cluster.settings().namespace(namespace);
    }

    private Store directStore() {
        return cluster.directStore(0).withNamespace(namespace);
    }

    private static void compactAfterOtherWrites(Store store) {
        var _ = store.put("other", "1");
        store.compact(store.put("other", "2").revision());
    }

    /** Writes, waits for the streams, and checks all that they have delivered. */
    private void assertFollow(Store writer, List<StreamCopy> copies) {
        long revision = writes.writeAcknowledged(writer);
        copies.forEach(copy -> copy.awaitRevision(revision));
        Result.Range stored = writer.range(KeyRange.between("a", "d"));
        assertThat(copies).flatMap(copy -> copy.violations(stored)).isEmpty();
    }

    private static List<ConnectionState> statesOf(NightjarClient client) {
        List<ConnectionState> states = new CopyOnWriteArrayList<>();
        var _ = client.addStateListener(states::add);
        return states;
    }

    private static void awaitState(List<ConnectionState> states, ConnectionState expected) {
        Await.until("the state " + expected, TIMEOUT, () -> !states.isEmpty() && states.getLast() == expected);
    }

    private void timed(String fault, Runnable recovery) {
        long start = System.nanoTime();
        recovery.run();
        LOG.info("{} {}: recovered in {} ms", kind, fault, TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - start));
    }
}
