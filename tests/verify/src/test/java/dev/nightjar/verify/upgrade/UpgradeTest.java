/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.upgrade;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.api.authpb.Permission;
import dev.nightjar.api.etcdserverpb.HashKVRequest;
import dev.nightjar.api.etcdserverpb.HashKVResponse;
import dev.nightjar.api.etcdserverpb.LeaseGrpc;
import dev.nightjar.api.etcdserverpb.LeaseKeepAliveRequest;
import dev.nightjar.api.etcdserverpb.LeaseKeepAliveResponse;
import dev.nightjar.api.etcdserverpb.LeaseTimeToLiveRequest;
import dev.nightjar.api.etcdserverpb.MoveLeaderRequest;
import dev.nightjar.api.etcdserverpb.PutRequest;
import dev.nightjar.api.etcdserverpb.RangeRequest;
import dev.nightjar.api.mvccpb.Event;
import dev.nightjar.api.mvccpb.KeyValue;
import dev.nightjar.common.tls.KeyMaterial;
import dev.nightjar.verify.driver.Accounts;
import dev.nightjar.verify.driver.ApiClient;
import dev.nightjar.verify.driver.Await;
import dev.nightjar.verify.driver.CertificateFiles;
import dev.nightjar.verify.driver.Cluster;
import dev.nightjar.verify.driver.FreshServer;
import dev.nightjar.verify.driver.Replicas;
import dev.nightjar.verify.driver.ServerHttp;
import dev.nightjar.verify.driver.ServerUnderTest;
import dev.nightjar.verify.driver.WatchCall;
import io.grpc.CallOptions;
import io.grpc.netty.GrpcSslContexts;
import io.grpc.stub.ClientCalls;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import io.netty.pkitesting.CertificateBuilder;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Upgrades from the real release 0.2.0. One class, so that only one test JVM waits for that release to be built. */
@Tag("upgrade")
@Timeout(900)
final class UpgradeTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final long LONG_TTL_SECONDS = 3600;
    private static final int WRITES = 70;

    private final Path directory = FreshServer.newDirectory();

    /** The leases that were granted during a rolling upgrade. Each has one key. */
    private final List<Long> leases = new ArrayList<>();

    UpgradeTest() throws IOException {}

    @ParameterizedTest(name = "killed: {0}, --wal-dir: {1}")
    @CsvSource({"false, false", "true, false", "true, true"})
    void data_directory_opens_and_is_then_refused_by_the_old_release(boolean killed, boolean walDir) {
        List<String> flags = new ArrayList<>(List.of("--snapshot-count=50", "--bcrypt-cost=4"));
        if (walDir) {
            flags.add("--wal-dir=" + directory.resolve("log"));
        }
        try (UpgradableServer server = new UpgradableServer(directory, flags)) {
            server.start();
            long lease = populate(server);
            List<Object> before = readState(server, lease);
            if (killed) {
                server.kill();
            } else {
                var _ = server.terminate();
            }

            server.setUpgraded(true);
            server.start();
            assertThat(readState(server, lease)).isEqualTo(before);
            assertOldReleaseIsRefused(server);
            try (ApiClient api = new ApiClient(server.endpoint())) {
                ApiClient root = Accounts.logIn(api, Accounts.ROOT);
                long revision = root.put("upgraded", "yes");
                assertThat(root.log(0))
                        .allMatch(entry ->
                                (entry.getTimeMs() > 0 && entry.hasAuthor()) == (entry.getRevision() == revision));
                assertThat(root.findRevision(1).getOldestRevision()).isEqualTo(revision - 1);
            }
            List<Object> after = readState(server, lease);
            assertOldReleaseIsRefused(server);
            assertThat(readState(server, lease)).isEqualTo(after);
        }
        FreshServer.deleteTree(directory);
    }

    private static void assertOldReleaseIsRefused(UpgradableServer server) {
        var _ = server.terminate();
        server.setUpgraded(false);
        server.launch();
        assertThat(server.awaitExit(TIMEOUT)).isEqualTo(1);
        assertThat(server.output().lines())
                .anyMatch(line -> line.contains("has format 2; this version reads format 1"));
        server.setUpgraded(true);
        server.start();
    }

    /** Writes a history that is compacted at revision {@link #WRITES}, users, and a lease, whose ID it returns. */
    private static long populate(ServerUnderTest server) {
        try (ApiClient api = new ApiClient(server.endpoint())) {
            for (int i = 0; i < 2 * WRITES; i++) {
                api.put("key" + i % 10, "value".repeat(10 * i));
            }
            api.compact(WRITES);
            Replicas.awaitLogTruncation(List.of(server.endpoint()));
            var _ = api.delete("key3");
            long lease = grantWithKey(api, LONG_TTL_SECONDS);
            Accounts.addRole(api, "reader", Permission.Type.READ, "key", "kez");
            Accounts.addUser(api, "alice", "reader");
            var _ = Accounts.enable(api);
            return lease;
        }
    }

    /** Checks the compaction, the lease and the permissions. Returns everything else that must survive an upgrade. */
    private static List<Object> readState(ServerUnderTest server, long lease) {
        try (ApiClient api = new ApiClient(server.endpoint())) {
            ApiClient root = Accounts.logIn(api, Accounts.ROOT);
            ApiClient alice = Accounts.logIn(api, "alice");
            assertThatThrownBy(() -> alice.put("key1", "x")).hasMessageContaining("permission denied");
            assertThatThrownBy(() -> range(root, "key", WRITES - 1)).hasMessageContaining("compacted");
            assertAlive(root, lease);
            HashKVResponse hash = root.maintenance().hashKV(HashKVRequest.getDefaultInstance());
            try (WatchCall watch = WatchCall.open(root)) {
                watch.create(WatchCall.allKeys().setStartRevision(WRITES + 1).setPrevKv(true));
                List<Event> history = watch.events(Math.toIntExact(root.revision() - WRITES)).stream()
                        .flatMap(response -> response.getEventsList().stream())
                        .toList();
                return List.of(
                        hash.getHeader().toBuilder().clearRaftTerm().build(),
                        hash.getHash(),
                        range(alice, "key", 0),
                        range(alice, "key", WRITES),
                        history);
            }
        }
    }

    private Cluster startWithMutualTls(CertificateFiles certificates, int members) {
        return Cluster.start(
                (path, flags) -> new UpgradableServer(path, flags, certificates),
                directory,
                members,
                "--snapshot-count=50",
                "--peer-client-cert-auth");
    }

    /** With two members, each write needs the connection between them. */
    @Test
    @EnabledOnOs(OS.LINUX)
    void only_the_certificates_of_others_need_the_provider_flag_after_an_upgrade() throws Exception {
        CertificateFiles certificates = new CertificateFiles(directory);
        Path ed25519 = certificates.certificate("m1", CertificateBuilder.Algorithm.ed25519);
        SslContext tls = GrpcSslContexts.configure(SslContextBuilder.forClient(), SslProvider.JDK)
                .trustManager(certificates.authority().toFile())
                .keyManager(KeyMaterial.load(ed25519, certificates.key("m1")))
                .build();
        try (Cluster cluster = startWithMutualTls(certificates, 2);
                ApiClient client = new ApiClient(cluster.server(0).endpoint(), tls)) {
            Await.untilSuccess("a write", TIMEOUT, () -> client.put("step/0", ""));
            UpgradableServer ordinary = server(cluster, 0);
            var _ = ordinary.terminate();
            ordinary.setUpgraded(true);
            ordinary.launch();
            ordinary.output().await("set --tls-provider=jdk", TIMEOUT);

            ordinary.kill();
            ordinary.launchWith("--tls-provider=jdk");
            ordinary.output().await(ServerUnderTest.READY, TIMEOUT);
            client.resetBackoff();
            Await.untilSuccess("a write with both versions", TIMEOUT, () -> client.put("step/1", ""));

            upgrade(cluster, 1);
            Await.untilSuccess("a write after the upgrade", TIMEOUT, () -> client.put("step/2", ""));
            Await.untilSuccess(
                    "a read",
                    TIMEOUT,
                    () -> assertThat(range(cluster.api(1), "step/", 0)).hasSize(3));
        }
        FreshServer.deleteTree(directory);
    }

    @Test
    void rolling_upgrade_with_mutual_tls_under_load_loses_nothing() {
        assertRollingUpgrade(startWithMutualTls(new CertificateFiles(directory), 3));
    }

    @Tag("soak")
    @Test
    void rolling_upgrade_in_plaintext_under_load_loses_nothing() {
        assertRollingUpgrade(Cluster.start(UpgradableServer::new, directory, 3, "--snapshot-count=50"));
    }

    private void assertRollingUpgrade(Cluster cluster) {
        try (cluster;
                Traffic traffic = new Traffic(cluster)) {
            assertServes(cluster, traffic, 0);

            server(cluster, 2).setUpgraded(true);
            restartFromSnapshot(cluster, 2); // both possible senders are old
            assertServes(cluster, traffic, 0);
            assertServes(cluster, traffic, 2);

            upgrade(cluster, 1);
            restartFromSnapshot(cluster, 0); // both possible senders are new
            assertServes(cluster, traffic, 0);
            assertServes(cluster, traffic, 1);

            var _ = cluster.server(2).terminate();
            upgrade(cluster, 0);
            Await.untilSuccess("a write", TIMEOUT, () -> cluster.api(0).put("unstamped", ""));
            assertThat(cluster.api(0).findRevision(1).getOldestRevision())
                    .as("no times while a member is down")
                    .isZero();
            rollBack(cluster, 2);
            traffic.awaitProgress();

            upgrade(cluster, 2);
            assertServes(cluster, traffic, 1);
            long stamped = cluster.api(0).put("stamped", "");
            assertThat(cluster.api(2).log(stamped))
                    .isNotEmpty()
                    .allMatch(entry -> entry.getTimeMs() > 0 && entry.hasAuthor());
            traffic.assertNothingLost();
            cluster.awaitConvergence();
        }
        FreshServer.deleteTree(directory);
    }

    private static UpgradableServer server(Cluster cluster, int member) {
        return (UpgradableServer) cluster.server(member);
    }

    private static void upgrade(Cluster cluster, int member) {
        restart(cluster, member, true);
    }

    private static void rollBack(Cluster cluster, int member) {
        restart(cluster, member, false);
    }

    private static void restart(Cluster cluster, int member, boolean upgraded) {
        UpgradableServer server = server(cluster, member);
        if (server.isAlive()) {
            var _ = server.terminate();
        }
        server.setUpgraded(upgraded);
        server.start();
        cluster.api(member).resetBackoff();
    }

    /** Keeps a member down until it can only catch up from a Raft snapshot. */
    private static void restartFromSnapshot(Cluster cluster, int member) {
        ServerUnderTest server = cluster.server(member);
        var _ = server.terminate();
        Replicas.awaitLogTruncation(List.of(
                cluster.server((member + 1) % 3).endpoint(),
                cluster.server((member + 2) % 3).endpoint()));
        server.start();
        cluster.api(member).resetBackoff();
        Await.until("a received snapshot", TIMEOUT, () -> Replicas.snapshotsReceived(server.endpoint()) > 0);
    }

    /** Moves the leadership, then checks writes, watches, and the grant, renewal and expiry of leases on all members. */
    private void assertServes(Cluster cluster, Traffic traffic, int leader) {
        Await.untilSuccess("a leadership transfer", TIMEOUT, () -> {
            var _ = cluster.api(cluster.leader())
                    .maintenance()
                    .moveLeader(MoveLeaderRequest.newBuilder()
                            .setTargetID(cluster.id(leader))
                            .build());
        });
        Await.untilSuccess("a short lease", TIMEOUT, () -> {
            var _ = grantWithKey(cluster.api((leader + 1) % 3), 2);
        });
        traffic.awaitProgress();
        assertReadsAreCurrent(cluster);
        for (int member = 0; member < cluster.size(); member++) {
            ApiClient api = cluster.api(member);
            ServerUnderTest server = cluster.server(member);
            Await.until(
                    "health", TIMEOUT, () -> ServerHttp.get(server, "/health").statusCode() == 200);
            Await.untilSuccess("a lease", TIMEOUT, () -> leases.add(grantWithKey(api, LONG_TTL_SECONDS)));
            Await.untilSuccess("renewals", TIMEOUT, () -> leases.forEach(lease -> assertAlive(api, lease)));
            Await.untilSuccess(
                    "reads",
                    TIMEOUT,
                    () -> Await.until(
                            "the expiry", TIMEOUT, () -> range(api, "ttl/2/", 0).isEmpty()));
        }
    }

    /** Also checks that no member has been sent a request that its version does not know. */
    private static void assertReadsAreCurrent(Cluster cluster) {
        for (int i = 0; i < 30; i++) {
            ApiClient writer = cluster.api(i % 3);
            ApiClient reader = cluster.api(i / 3 % 3);
            Await.untilSuccess("a write and a read", TIMEOUT, () -> {
                long revision = writer.put("current", "");
                assertThat(range(reader, "current", 0).getFirst().getModRevision())
                        .isEqualTo(revision);
            });
        }
        for (int member = 0; member < cluster.size(); member++) {
            assertThat(cluster.server(member).output().lines()).noneMatch(line -> line.contains("malformed request"));
        }
    }

    private static long grantWithKey(ApiClient api, long ttlSeconds) {
        long lease = api.grant(ttlSeconds);
        ByteString key = ByteString.copyFromUtf8("ttl/" + ttlSeconds + "/" + lease);
        var _ = api.kv().put(PutRequest.newBuilder().setKey(key).setLease(lease).build());
        return lease;
    }

    /** Asserts that a lease has its key and can be renewed. */
    private static void assertAlive(ApiClient api, long lease) {
        LeaseTimeToLiveRequest request =
                LeaseTimeToLiveRequest.newBuilder().setID(lease).setKeys(true).build();
        assertThat(api.lease().leaseTimeToLive(request).getKeysList()).hasSize(1);
        // Unlike KeepAliveCall, this reports an election as a gRPC error, which callers can retry.
        LeaseKeepAliveResponse renewed = ClientCalls.blockingUnaryCall(
                api.channel(),
                LeaseGrpc.getLeaseKeepAliveMethod(),
                CallOptions.DEFAULT.withDeadlineAfter(ApiClient.TIMEOUT_SECONDS, TimeUnit.SECONDS),
                LeaseKeepAliveRequest.newBuilder().setID(lease).build());
        assertThat(renewed.getTTL()).isEqualTo(LONG_TTL_SECONDS);
    }

    private static List<KeyValue> range(ApiClient api, String prefix, long revision) {
        ByteString key = ByteString.copyFromUtf8(prefix);
        RangeRequest request = RangeRequest.newBuilder()
                .setKey(key)
                .setRangeEnd(ApiClient.prefixEnd(key))
                .setRevision(revision)
                .build();
        return api.kv().range(request).getKvsList();
    }
}
