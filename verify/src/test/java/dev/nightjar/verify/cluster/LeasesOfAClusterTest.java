/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.util.concurrent.ListenableFuture;
import com.google.protobuf.ByteString;
import dev.nightjar.api.etcdserverpb.LeaseLeasesRequest;
import dev.nightjar.api.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.api.etcdserverpb.LeaseTimeToLiveRequest;
import dev.nightjar.api.etcdserverpb.LeaseTimeToLiveResponse;
import dev.nightjar.api.etcdserverpb.PutRequest;
import dev.nightjar.api.etcdserverpb.RangeRequest;
import dev.nightjar.api.etcdserverpb.StatusRequest;
import dev.nightjar.api.etcdserverpb.StatusResponse;
import dev.nightjar.verify.driver.ApiClient;
import dev.nightjar.verify.driver.Await;
import dev.nightjar.verify.driver.Cluster;
import dev.nightjar.verify.driver.FreshServer;
import dev.nightjar.verify.driver.Members;
import dev.nightjar.verify.driver.OnEveryServer;
import dev.nightjar.verify.driver.RenewalCall;
import dev.nightjar.verify.driver.ServerKind;
import dev.nightjar.verify.driver.WatchCall;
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
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Leases where any member may be asked, while only the leader keeps their time. */
@OnEveryServer(Members.ONE)
@Timeout(300)
final class LeasesOfAClusterTest {
    private static final int MEMBERS = 3;
    private static final Duration PATIENCE = Duration.ofSeconds(60);
    private static final String NO_LEADER = "etcdserver: no leader";

    private final ServerKind kind;
    private final Path directory;
    private final Cluster cluster;

    LeasesOfAClusterTest(ServerKind kind) throws IOException {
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

    private static LeaseTimeToLiveRequest withKeys(long lease) {
        return LeaseTimeToLiveRequest.newBuilder().setID(lease).setKeys(true).build();
    }

    private static boolean lists(ApiClient api, long lease) {
        return api.lease().leaseLeases(LeaseLeasesRequest.getDefaultInstance()).getLeasesList().stream()
                .anyMatch(listed -> listed.getID() == lease);
    }

    @Test
    void every_member_answers_for_a_lease_that_another_one_has_granted() {
        for (int granting = 0; granting < MEMBERS; granting++) {
            long lease = cluster.api(granting).grant(60);
            String key = "key" + granting;
            attach(cluster.api((granting + 1) % MEMBERS), key, lease);
            for (int asked = 0; asked < MEMBERS; asked++) {
                ApiClient api = cluster.api(asked);
                LeaseTimeToLiveResponse answer = api.lease().leaseTimeToLive(withKeys(lease));
                assertThat(answer.getKeysList()).containsExactly(ByteString.copyFromUtf8(key));
                assertThat(answer.getGrantedTTL()).isEqualTo(60);
                assertThat(answer.getTTL()).isBetween(40L, 60L);
                try (RenewalCall renewals = RenewalCall.open(api)) {
                    assertThat(renewals.renew(lease)).isEqualTo(60);
                }
                Await.until("the lease in the list", PATIENCE, () -> lists(api, lease));
            }
            var _ = cluster.api((granting + 2) % MEMBERS)
                    .lease()
                    .leaseRevoke(LeaseRevokeRequest.newBuilder().setID(lease).build());
            for (int asked = 0; asked < MEMBERS; asked++) {
                assertThat(cluster.api(asked).timeToLive(lease)).isEqualTo(-1);
                try (RenewalCall renewals = RenewalCall.open(cluster.api(asked))) {
                    assertThat(renewals.renew(lease)).isZero();
                }
            }
        }
    }

    @Test
    void leases_outlive_a_leader_and_end_through_the_next_one() {
        int leader = cluster.leader();
        ApiClient api = cluster.api((leader + 1) % MEMBERS);
        long begunNanos = System.nanoTime();
        long brief = api.grant(5);
        attach(api, "brief", brief);
        long lasting = api.grant(60);
        Await.until("some time passes", PATIENCE, () -> api.timeToLive(lasting) <= 56);
        cluster.server(leader).kill();
        var _ = cluster.leader();
        long left = api.timeToLive(lasting);
        // A leader of etcd gives each lease its whole time again.
        assertThat(left).isBetween(40L, kind == ServerKind.NIGHTJAR ? 58L : 60L);
        Await.until(
                "the end of the brief lease",
                PATIENCE,
                () -> api.kv().range(key("brief")).getCount() == 0);
        assertThat(System.nanoTime() - begunNanos)
                .isGreaterThanOrEqualTo(Duration.ofSeconds(5).toNanos());
        assertThat(api.timeToLive(lasting)).isPositive();
    }

    @Test
    void a_paused_leader_does_not_expire_a_lease_that_its_successor_has_renewed() {
        Assumptions.assumeTrue(kind.isNightjar()); // etcd does
        Duration ttl = Duration.ofSeconds(5);
        int paused = cluster.leader();
        List<ApiClient> others = List.of(cluster.api((paused + 1) % MEMBERS), cluster.api((paused + 2) % MEMBERS));
        others.forEach(ApiClient::revision);
        long lease = cluster.api(paused).grant(ttl.toSeconds());
        long grantedNanos = System.nanoTime();
        cluster.server(paused).halt();
        Await.until("a successor", PATIENCE, () -> others.stream().anyMatch(LeasesOfAClusterTest::leads));
        ApiClient successor = leads(others.getFirst()) ? others.getFirst() : others.getLast();
        long sentNanos = System.nanoTime();
        try (RenewalCall renewals = RenewalCall.open(successor)) {
            assertThat(renewals.renew(lease)).isEqualTo(ttl.toSeconds());
        }
        Await.until(
                "the original deadline",
                PATIENCE,
                () -> System.nanoTime() - grantedNanos > ttl.plusMillis(300).toNanos());
        cluster.server(paused).resume();
        Await.until("the end of the lease", PATIENCE, () -> successor.timeToLive(lease) == -1);
        assertThat(Duration.ofNanos(System.nanoTime() - sentNanos)).isGreaterThanOrEqualTo(ttl);
    }

    private static boolean leads(ApiClient api) {
        StatusResponse status = api.maintenance().status(StatusRequest.getDefaultInstance());
        return status.getLeader() == status.getHeader().getMemberId();
    }

    private static RangeRequest key(String name) {
        return RangeRequest.newBuilder().setKey(ByteString.copyFromUtf8(name)).build();
    }

    /** So that clients know to go elsewhere. */
    @Test
    void a_member_without_a_leader_says_so() {
        int leader = cluster.leader();
        int alone = (leader + 1) % MEMBERS;
        ApiClient api = cluster.api(alone);
        long lease = api.grant(300);
        Metadata wanting = new Metadata();
        wanting.put(Metadata.Key.of("hasleader", Metadata.ASCII_STRING_MARSHALLER), "true");
        try (WatchCall bound = WatchCall.open(api, wanting);
                WatchCall free = WatchCall.open(api);
                RenewalCall renewals = RenewalCall.open(api)) {
            var _ = bound.created(WatchCall.key("key"));
            var _ = free.created(WatchCall.key("key"));
            cluster.server((leader + 2) % MEMBERS).kill();
            cluster.server(leader).kill();
            renewals.send(lease);
            ListenableFuture<LeaseTimeToLiveResponse> time = api.asyncLease().leaseTimeToLive(withKeys(lease));
            assertNoLeader(bound.end());
            try (WatchCall late = WatchCall.open(api, wanting)) {
                assertNoLeader(late.end());
            }
            assertThat(lists(api, lease)).isTrue();
            assertNoLeader(renewals.end());
            assertThat(time)
                    .failsWithin(PATIENCE)
                    .withThrowableOfType(ExecutionException.class)
                    .havingCause()
                    .isInstanceOf(StatusRuntimeException.class)
                    .withMessageEndingWith(NO_LEADER);
            assertThat(free.nextWithin(Duration.ZERO)).isEmpty();
        }
    }

    private static void assertNoLeader(Status status) {
        assertThat(status.getCode()).isEqualTo(Status.Code.UNAVAILABLE);
        assertThat(status.getDescription()).isEqualTo(NO_LEADER);
    }
}
