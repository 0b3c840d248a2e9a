/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.lease;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.KeepAliveCall;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.server.FaultHooks;
import dev.nightjar.server.StartupException;
import dev.nightjar.testkit.ClusterSettings;
import dev.nightjar.testkit.LocalCluster;
import dev.nightjar.testkit.LocalDisk;
import dev.nightjar.testkit.LocalMember;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Every member serves renewals while no disk of the cluster can be written. */
@ParameterizedClass
@ValueSource(ints = {1, 3})
final class FrozenDiskLeaseTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);
    private static final long TTL_SECONDS = 60;

    /** Long enough that a busy machine does not depose the leader, because frozen members cannot elect another. */
    private static final long ELECTION_SECONDS = 3;

    private final LocalCluster cluster;
    private final List<ApiClient> clients;
    private final ApiClient leader;
    private final long lease;

    FrozenDiskLeaseTest(int members) throws StartupException {
        cluster = LocalCluster.start(
                ClusterSettings.of(members).with("election-timeout", String.valueOf(1000 * ELECTION_SECONDS)));
        clients = cluster.members().stream()
                .map(member -> new ApiClient(address(member)))
                .toList();
        leader = clients.get(cluster.leader());
        lease = leader.grant(TTL_SECONDS);
    }

    private static String address(LocalMember member) {
        return URI.create(member.endpoint()).getAuthority();
    }

    @AfterEach
    void stop() {
        cluster.members().forEach(member -> member.disk().repair());
        clients.forEach(ApiClient::close);
        cluster.close();
    }

    @Test
    void idle_cluster_does_not_touch_its_disks() {
        long hour = leader.grant(3600);
        clients.forEach(ApiClient::revision);
        cluster.members().forEach(member -> member.disk().freeze());
        Await.until("a blocked write would have been detected", TIMEOUT, () -> {
            renewEverywhere();
            return leader.timeToLive(hour) < 3600 - 3 * ELECTION_SECONDS;
        });
        assertThat(cluster.members()).noneMatch(FrozenDiskLeaseTest::isStalled);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void renewals_do_not_wait_for_blocked_writes(boolean committed) {
        long other = leader.grant(TTL_SECONDS);
        cluster.members().stream()
                .map(LocalMember::disk)
                .forEach(committed ? LocalDisk::freezeStore : LocalDisk::freeze);
        var _ = leader.asyncKv().put(ApiClient.putRequest("key", ByteString.EMPTY));
        var _ = leader.asyncLease()
                .leaseRevoke(LeaseRevokeRequest.newBuilder().setID(other).build());
        Await.until("all members are stalled", TIMEOUT, () -> {
            boolean stalled = cluster.members().stream().allMatch(FrozenDiskLeaseTest::isStalled);
            renewEverywhere();
            return stalled;
        });
    }

    @Test
    void renewal_that_must_be_logged_does_not_hold_up_the_other_leases_of_its_stream() {
        long hour = leader.grant(3600);
        FaultHooks hooks = Objects.requireNonNull(
                        cluster.member(cluster.leader()).server())
                .faultHooks();
        assertThat(hooks.advanceLeaseClockTo(1_200_000).join()).isTrue();
        long lock = leader.grant(TTL_SECONDS);
        cluster.members().forEach(member -> member.disk().freeze());
        try (KeepAliveCall renewals = KeepAliveCall.open(leader)) {
            renewals.send(hour);
            renewals.send(lock);
            assertThat(renewals.next().getID()).isEqualTo(lock);
            cluster.members().forEach(member -> member.disk().repair());
            assertThat(renewals.next().getTTL()).isEqualTo(3600);
        }
    }

    private void renewEverywhere() {
        for (ApiClient api : clients) {
            try (KeepAliveCall renewals = KeepAliveCall.open(api)) {
                assertThat(renewals.renew(lease)).isEqualTo(TTL_SECONDS);
                assertThat(renewals.renew(-lease)).isZero();
            }
        }
    }

    private static boolean isStalled(LocalMember member) {
        return ServerHttp.metricSum(address(member), "nightjar_server_stalled") > 0;
    }
}
