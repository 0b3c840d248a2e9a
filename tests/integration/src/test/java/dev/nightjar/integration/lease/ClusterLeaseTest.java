/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.lease;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.util.concurrent.ListenableFuture;
import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.KeepAliveCall;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.etcdserverpb.LeaseLeasesRequest;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.LeaseTimeToLiveRequest;
import dev.nightjar.proto.etcdserverpb.LeaseTimeToLiveResponse;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.StatusRequest;
import dev.nightjar.proto.etcdserverpb.StatusResponse;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ExecutionException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Lease requests work on every member, although only the leader tracks expiry. */
@OnEveryServer(ClusterSize.ONE)
@Timeout(300)
@Tag("faults")
final class ClusterLeaseTest {
    private static final int MEMBERS = 3;
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final String NO_LEADER = "etcdserver: no leader";

    private final ServerKind kind;
    private final Path directory;
    private final Cluster cluster;

    ClusterLeaseTest(ServerKind kind) throws IOException {
        this.kind = kind;
        directory = FreshServer.newDirectory();
        cluster = Cluster.start(kind, directory, MEMBERS);
    }

    @AfterEach
    void stop() {
        cluster.close();
        FreshServer.deleteTree(directory);
    }

    private static void attach(ApiClient api, String key, long lease) {
        var _ = api.kv()
                .put(PutRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8(key))
                        .setLease(lease)
                        .build());
    }

    private static LeaseTimeToLiveRequest timeToLiveRequest(long lease) {
        return LeaseTimeToLiveRequest.newBuilder().setID(lease).setKeys(true).build();
    }

    private static boolean isListed(ApiClient api, long lease) {
        return api.lease().leaseLeases(LeaseLeasesRequest.getDefaultInstance()).getLeasesList().stream()
                .anyMatch(listed -> listed.getID() == lease);
    }

    @Test
    void every_member_serves_a_lease_granted_through_another() {
        for (int grantor = 0; grantor < MEMBERS; grantor++) {
            long lease = cluster.api(grantor).grant(60);
            String key = "key" + grantor;
            attach(cluster.api((grantor + 1) % MEMBERS), key, lease);
            for (int member = 0; member < MEMBERS; member++) {
                ApiClient api = cluster.api(member);
                LeaseTimeToLiveResponse response = api.lease().leaseTimeToLive(timeToLiveRequest(lease));
                assertThat(response.getKeysList()).containsExactly(ByteString.copyFromUtf8(key));
                assertThat(response.getGrantedTTL()).isEqualTo(60);
                assertThat(response.getTTL()).isBetween(40L, 60L);
                try (KeepAliveCall renewals = KeepAliveCall.open(api)) {
                    assertThat(renewals.renew(lease)).isEqualTo(60);
                }
                Await.until("the lease is listed", TIMEOUT, () -> isListed(api, lease));
            }
            var _ = cluster.api((grantor + 2) % MEMBERS)
                    .lease()
                    .leaseRevoke(LeaseRevokeRequest.newBuilder().setID(lease).build());
            for (int member = 0; member < MEMBERS; member++) {
                assertThat(cluster.api(member).timeToLive(lease)).isEqualTo(-1);
                try (KeepAliveCall renewals = KeepAliveCall.open(cluster.api(member))) {
                    assertThat(renewals.renew(lease)).isZero();
                }
            }
        }
    }

    @Test
    void leases_survive_a_leader_change_and_expire_under_the_new_leader() {
        int leader = cluster.leader();
        ApiClient api = cluster.api((leader + 1) % MEMBERS);
        long startNanos = System.nanoTime();
        long shortLease = api.grant(5);
        attach(api, "brief", shortLease);
        long longLease = api.grant(60);
        Await.until("the TTL has decreased", TIMEOUT, () -> api.timeToLive(longLease) <= 56);
        long killedNanos = System.nanoTime();
        cluster.server(leader).kill();
        var _ = cluster.leader();
        var _ = api.put("after", "the election"); // until then, etcd may fail a lookup with "leader changed"
        long remainingTtl = api.timeToLive(longLease);
        long elapsedSeconds = Duration.ofNanos(System.nanoTime() - killedNanos).toSeconds();
        assertThat(remainingTtl).as("restarted by the new leader").isBetween(59 - elapsedSeconds, 60L);
        Await.until(
                "the short lease expires",
                TIMEOUT,
                () -> api.kv().range(key("brief")).getCount() == 0);
        assertThat(System.nanoTime() - startNanos)
                .isGreaterThanOrEqualTo(Duration.ofSeconds(5).toNanos());
        assertThat(api.timeToLive(longLease)).isPositive();
    }

    @Test
    void paused_leader_does_not_expire_a_lease_that_its_successor_has_renewed() {
        Assumptions.assumeTrue(kind.isNightjar()); // etcd expires the lease
        Duration ttl = Duration.ofSeconds(5);
        int paused = cluster.leader();
        List<ApiClient> others = List.of(cluster.api((paused + 1) % MEMBERS), cluster.api((paused + 2) % MEMBERS));
        others.forEach(ApiClient::revision);
        long lease = cluster.api(paused).grant(ttl.toSeconds());
        long grantedNanos = System.nanoTime();
        cluster.server(paused).pause();
        Await.until("a new leader is elected", TIMEOUT, () -> others.stream().anyMatch(ClusterLeaseTest::isLeader));
        ApiClient successor = isLeader(others.getFirst()) ? others.getFirst() : others.getLast();
        long sentNanos = System.nanoTime();
        try (KeepAliveCall renewals = KeepAliveCall.open(successor)) {
            assertThat(renewals.renew(lease)).isEqualTo(ttl.toSeconds());
        }
        Await.until(
                "the original deadline passes",
                TIMEOUT,
                () -> System.nanoTime() - grantedNanos > ttl.plusMillis(300).toNanos());
        cluster.server(paused).resume();
        Await.until("the lease expires", TIMEOUT, () -> successor.timeToLive(lease) == -1);
        assertThat(Duration.ofNanos(System.nanoTime() - sentNanos)).isGreaterThanOrEqualTo(ttl);
    }

    private static boolean isLeader(ApiClient api) {
        StatusResponse status = api.maintenance().status(StatusRequest.getDefaultInstance());
        return status.getLeader() == status.getHeader().getMemberId();
    }

    private static RangeRequest key(String name) {
        return RangeRequest.newBuilder().setKey(ByteString.copyFromUtf8(name)).build();
    }

    /** The error lets clients fail over to another member. */
    @Test
    void member_without_a_leader_fails_with_no_leader() {
        int leader = cluster.leader();
        int survivor = (leader + 1) % MEMBERS;
        ApiClient api = cluster.api(survivor);
        long lease = api.grant(300);
        Metadata requireLeader = new Metadata();
        requireLeader.put(Metadata.Key.of("hasleader", Metadata.ASCII_STRING_MARSHALLER), "true");
        try (WatchCall leaderWatch = WatchCall.open(api, requireLeader);
                WatchCall plainWatch = WatchCall.open(api);
                KeepAliveCall renewals = KeepAliveCall.open(api)) {
            var _ = leaderWatch.createAndAwait(WatchCall.key("key"));
            var _ = plainWatch.createAndAwait(WatchCall.key("key"));
            cluster.server((leader + 2) % MEMBERS).kill();
            cluster.server(leader).kill();
            renewals.send(lease);
            ListenableFuture<LeaseTimeToLiveResponse> timeToLive =
                    api.asyncLease().leaseTimeToLive(timeToLiveRequest(lease));
            assertNoLeader(leaderWatch.awaitEnd());
            try (WatchCall lateWatch = WatchCall.open(api, requireLeader)) {
                assertNoLeader(lateWatch.awaitEnd());
            }
            assertThat(isListed(api, lease)).isTrue();
            assertNoLeader(renewals.awaitEnd());
            assertThat(timeToLive)
                    .failsWithin(TIMEOUT)
                    .withThrowableOfType(ExecutionException.class)
                    .havingCause()
                    .isInstanceOf(StatusRuntimeException.class)
                    .withMessageEndingWith(NO_LEADER);
            assertThat(plainWatch.nextWithin(Duration.ZERO)).isEmpty();
        }
    }

    private static void assertNoLeader(Status status) {
        assertThat(status.getCode()).isEqualTo(Status.Code.UNAVAILABLE);
        assertThat(status.getDescription()).isEqualTo(NO_LEADER);
    }
}
