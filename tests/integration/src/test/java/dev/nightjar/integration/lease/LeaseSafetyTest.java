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
import dev.nightjar.integration.support.driver.KeepAliveCall;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.MoveLeaderRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.PutResponse;
import dev.nightjar.proto.etcdserverpb.StatusRequest;
import dev.nightjar.server.FaultHooks;
import dev.nightjar.server.StartupException;
import dev.nightjar.testkit.LocalCluster;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.LongAdder;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A holder that keeps renewing keeps its lock through disk stalls and write bursts, and loses it when it stops. */
final class LeaseSafetyTest {
    private static final int MEMBERS = 3;

    /** Long enough that a busy machine does not keep the holder from renewing. */
    private static final long TTL_SECONDS = 15;

    /** Short, so that the lease expires if its renewals wait behind the writes. */
    private static final long BURST_TTL_SECONDS = 4;

    /** One-way latency between members. */
    private static final Duration PEER_DELAY = Duration.ofMillis(25);

    private static final int WRITERS = 500;
    private static final int VALUE_BYTES = 40_000;

    private final LocalCluster cluster;
    private final List<ApiClient> clients;
    private final int leader;
    private final int follower;
    private final int otherFollower;

    LeaseSafetyTest() throws StartupException {
        cluster = LocalCluster.start(MEMBERS);
        clients = cluster.endpoints().stream().map(LeaseSafetyTest::connect).toList();
        leader = cluster.leader();
        follower = (leader + 1) % MEMBERS;
        otherFollower = (leader + 2) % MEMBERS;
    }

    private static ApiClient connect(String endpoint) {
        return new ApiClient(URI.create(endpoint).getAuthority());
    }

    @AfterEach
    void stop() {
        cluster.members().forEach(member -> member.disk().repair());
        clients.forEach(ApiClient::close);
        cluster.close();
    }

    /** Longer than the TTL plus the second that a new leader adds. */
    private static Duration faultDuration(long ttlSeconds) {
        return Duration.ofSeconds(ttlSeconds + 2);
    }

    private ContendedLock lockHeldThrough(int member, long ttlSeconds) {
        return new ContendedLock("lock" + member, ttlSeconds, clients.get(member), clients.get(otherFollower));
    }

    @Test
    void holders_keep_their_locks_while_a_stalled_leader_gives_way() throws Exception {
        try (ContendedLock lock = lockHeldThrough(follower, TTL_SECONDS);
                ContendedLock atLeader = lockHeldThrough(leader, TTL_SECONDS)) {
            cluster.member(leader).disk().freeze();
            var _ = clients.get(leader).asyncKv().put(ApiClient.putRequest("key", ByteString.EMPTY));
            assertThat(cluster.leader(leader)).isNotEqualTo(leader);
            lock.assertHeldFor(faultDuration(TTL_SECONDS));
            atLeader.assertHeldFor(Duration.ZERO);
            atLeader.assertRenewalsAreAcknowledged();
            lock.assertExpiresAfterItsTtl();
        }
    }

    /** The followers have nothing to write, so only a probe shows that they could not take over. */
    @Test
    void leader_keeps_its_role_if_the_other_disks_freeze_after_its_own() {
        long lease = clients.get(leader).grant(60);
        cluster.member(leader).disk().freeze();
        var _ = clients.get(follower).put("key", "");
        var _ = clients.get(otherFollower).revision();
        cluster.members().forEach(member -> member.disk().freeze());
        long endNanos = System.nanoTime() + Duration.ofSeconds(5).toNanos();
        try (KeepAliveCall renewals = KeepAliveCall.open(clients.get(follower))) {
            Await.until("a renewal after the leader would have withdrawn", Duration.ofMinutes(1), () -> {
                assertThat(renewals.renew(lease)).isEqualTo(60);
                return System.nanoTime() - endNanos > 0;
            });
        }
    }

    @Test
    void stalled_follower_finds_the_next_leader() {
        long lease = clients.get(follower).grant(60);
        cluster.member(follower).disk().freezeStore();
        var _ = clients.get(leader).put("key", "blocks the apply thread, which reports elections");
        long successor = clients.get(otherFollower)
                .maintenance()
                .status(StatusRequest.getDefaultInstance())
                .getHeader()
                .getMemberId();
        var _ = clients.get(leader)
                .maintenance()
                .moveLeader(
                        MoveLeaderRequest.newBuilder().setTargetID(successor).build());
        try (KeepAliveCall renewals = KeepAliveCall.open(clients.get(follower))) {
            assertThat(renewals.renew(lease)).isEqualTo(60);
        }
    }

    @Test
    void renewal_of_a_long_lease_survives_the_leader() {
        ApiClient api = clients.get(follower);
        long renewed = api.grant(3600);
        long abandoned = api.grant(3600);
        FaultHooks hooks =
                Objects.requireNonNull(cluster.member(leader).server()).faultHooks();
        assertThat(hooks.advanceLeaseClockTo(hooks.leaseClockMillis() + 1_800_000)
                        .join())
                .isTrue();
        try (KeepAliveCall renewals = KeepAliveCall.open(api)) {
            assertThat(renewals.renew(renewed)).isEqualTo(3600);
        }
        cluster.member(leader).kill();
        var _ = cluster.leader(leader);
        assertThat(api.timeToLive(renewed)).isBetween(3500L, 3600L);
        assertThat(api.timeToLive(abandoned)).isBetween(1800L, 2100L);
    }

    @Test
    @Tag("overload")
    void holders_keep_their_locks_during_a_write_burst_with_high_peer_latency() {
        for (int from = 0; from < MEMBERS; from++) {
            for (int to = 0; to < MEMBERS; to++) {
                cluster.firewall().delay(from, to, PEER_DELAY);
            }
        }
        AtomicBoolean writing = new AtomicBoolean(true);
        LongAdder written = new LongAdder();
        PutRequest put = ApiClient.putRequest("burst", ByteString.copyFrom(new byte[VALUE_BYTES]));
        try (ContendedLock lock = lockHeldThrough(follower, BURST_TTL_SECONDS);
                ContendedLock atLeader = lockHeldThrough(leader, BURST_TTL_SECONDS);
                ApiClient writers = connect(cluster.member(leader).endpoint())) {
            for (int i = 0; i < WRITERS; i++) {
                keepWriting(writers, put, writing, written);
            }
            lock.assertHeldFor(faultDuration(BURST_TTL_SECONDS));
            lock.assertRenewalsAreAcknowledged();
            atLeader.assertHeldFor(Duration.ZERO);
            atLeader.assertRenewalsAreAcknowledged();
        } finally {
            writing.set(false);
        }
        assertThat(written.sum()).isPositive();
    }

    private static void keepWriting(ApiClient api, PutRequest put, AtomicBoolean writing, LongAdder written) {
        ListenableFuture<PutResponse> response = api.asyncKv().put(put);
        response.addListener(
                () -> {
                    if (response.state() == Future.State.SUCCESS) { // writes may time out under overload
                        written.increment();
                    }
                    if (writing.get()) {
                        keepWriting(api, put, writing, written);
                    }
                },
                ForkJoinPool.commonPool());
    }

    @Test
    void lagging_leader_does_not_renew_a_revoked_lease() {
        ApiClient atLeader = clients.get(leader);
        var _ = clients.get(follower).revision();
        try (KeepAliveCall renewals = KeepAliveCall.open(atLeader)) {
            long lease = atLeader.grant(60);
            cluster.member(leader).disk().freeze();
            var _ = clients.get(follower)
                    .lease()
                    .leaseRevoke(LeaseRevokeRequest.newBuilder().setID(lease).build());
            CompletableFuture<Long> ttl = CompletableFuture.supplyAsync(() -> renewals.renew(lease));
            // Give the leader time to respond from its stale state.
            var _ = ttl.copy().completeOnTimeout(0L, 300, TimeUnit.MILLISECONDS).join();
            cluster.member(leader).disk().repair();
            assertThat(ttl.join()).isZero();
        }
    }
}
