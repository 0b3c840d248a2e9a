/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.membership;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.faults.Liveness;
import dev.nightjar.integration.support.faults.Operator;
import dev.nightjar.integration.support.faults.ProxiedCluster;
import dev.nightjar.proto.etcdserverpb.MemberPromoteRequest;
import dev.nightjar.proto.etcdserverpb.MemberRemoveRequest;
import dev.nightjar.proto.etcdserverpb.MoveLeaderRequest;
import dev.nightjar.proto.etcdserverpb.StatusRequest;
import dev.nightjar.proto.etcdserverpb.StatusResponse;
import dev.nightjar.testkit.ClusterSettings;
import dev.nightjar.testkit.ClusterSettings.MemberPorts;
import dev.nightjar.testkit.LocalCluster;
import java.time.Duration;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Membership commands end although a new member responds, but receives the log more slowly than clients write. */
@Tag("faults")
class SlowLearnerTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    /** Below the request timeout of 7 s, which is what a blocked command runs into. */
    private static final long COMMAND_SECONDS = 4;

    private static final long LINK_BITS_PER_SECOND = 4_000_000;

    /** At 50 puts a second, twice what the link carries. */
    private static final ByteString VALUE = ByteString.copyFrom(new byte[20_000]);

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    @Timeout(120)
    void promotion_is_refused_and_neither_move_leader_nor_removal_waits(boolean learner) throws Exception {
        try (ProxiedCluster cluster = new ProxiedCluster(ClusterSettings.of(3).with("strict-reconfig-check", "false"));
                ExecutorService joining = Executors.newSingleThreadExecutor();
                ScheduledExecutorService writer = Executors.newSingleThreadScheduledExecutor()) {
            LocalCluster local = cluster.local();
            local.startAll();
            int leaderIndex = local.leader();
            try (ApiClient leader = new ApiClient(Liveness.endpoint(local.member(leaderIndex)));
                    ApiClient follower = new ApiClient(Liveness.endpoint(local.member((leaderIndex + 1) % 3)))) {
                // A lagging member has 90% of a long log, which is all that etcd asks of a learner.
                for (int i = 0; i < 1500; i++) {
                    var _ = leader.put("small", "");
                }
                MemberPorts ports = cluster.nextPorts();
                long id = Operator.add(leader, ports.peerUrl(), learner);
                for (int from = 0; from < 3; from++) {
                    cluster.links().throttle(from, 3, LINK_BITS_PER_SECOND);
                }
                var joined = joining.submit(() -> local.join(ports));
                if (learner) {
                    var _ = joined.get();
                }
                long start = status(leader).getHeader().getRevision();
                var _ = writer.scheduleAtFixedRate(
                        () -> {
                            var _ = leader.asyncKv().put(ApiClient.putRequest("large", VALUE));
                        },
                        0,
                        20,
                        TimeUnit.MILLISECONDS);
                Await.until(
                        "a lag of seconds",
                        TIMEOUT,
                        () -> status(leader).getHeader().getRevision() > start + 250);

                if (learner) {
                    MemberPromoteRequest promote =
                            MemberPromoteRequest.newBuilder().setID(id).build();
                    assertThatThrownBy(() -> follower.cluster()
                                    .withDeadlineAfter(COMMAND_SECONDS, TimeUnit.SECONDS)
                                    .memberPromote(promote))
                            .hasMessageEndingWith("can only promote a learner member which is in sync with leader");
                }
                long target = status(follower).getHeader().getMemberId();
                var _ = leader.maintenance()
                        .withDeadlineAfter(COMMAND_SECONDS, TimeUnit.SECONDS)
                        .moveLeader(MoveLeaderRequest.newBuilder()
                                .setTargetID(target)
                                .build());
                assertThat(leader.cluster()
                                .withDeadlineAfter(COMMAND_SECONDS, TimeUnit.SECONDS)
                                .memberRemove(MemberRemoveRequest.newBuilder()
                                        .setID(id)
                                        .build())
                                .getMembersList())
                        .hasSize(3);
            } finally {
                writer.shutdownNow();
                joining.shutdownNow();
            }
        }
    }

    private static StatusResponse status(ApiClient api) {
        return api.maintenance().status(StatusRequest.getDefaultInstance());
    }
}
