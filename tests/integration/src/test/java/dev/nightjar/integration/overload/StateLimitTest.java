/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.overload;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.etcdserverpb.MemberAddRequest;
import dev.nightjar.proto.etcdserverpb.MemberPromoteRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.StatusRequest;
import io.grpc.Metadata;
import io.grpc.stub.MetadataUtils;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The members of a cluster whose leased keys have reached their memory limit. */
@Timeout(value = 10, unit = TimeUnit.MINUTES)
@Tag("memory")
class StateLimitTest {
    private static final int KEY_BYTES = 900;
    private static final String OUTGROWN = "this member needs more memory";

    private final Cluster cluster;

    StateLimitTest(@TempDir Path directory) {
        cluster = Cluster.start(
                ServerKind.NIGHTJAR,
                directory,
                3,
                "-Xmx128m",
                "--strict-reconfig-check=false",
                "--snapshot-count=20",
                "--snapshot-catchup-entries=5");
    }

    @AfterEach
    void stop() {
        cluster.close();
    }

    @Test
    void follower_installs_a_snapshot_next_to_its_old_state_and_then_frees_that() {
        int leader = cluster.leader();
        ApiClient api = cluster.api(leader);
        ServerUnderTest follower = cluster.server((leader + 1) % 3);
        ManyKeys.writeUntilOutOfMemory(api, KEY_BYTES, api.grant(3600));
        cluster.awaitConvergence();
        long oneStateBytes = follower.liveHeapBytes().orElseThrow();

        follower.kill();
        for (int i = 0; i < 200; i++) {
            api.put("other", "value");
        }
        follower.start();

        cluster.awaitConvergence();
        assertThat(ServerHttp.metric(follower, "etcd_snap_db_save_total_duration_seconds_count"))
                .isPositive();
        Await.until(
                "the old state is freed",
                Duration.ofMinutes(1),
                () -> follower.liveHeapBytes().orElseThrow() < oneStateBytes * 5 / 4);
    }

    @Test
    void small_read_replica_fails_its_health_check_instead_of_limiting_the_cluster() {
        ServerUnderTest replica = cluster.server(cluster.addReplica());
        replica.kill();
        replica.launchWith("--memory-budget-bytes=" + (64 << 20));
        replica.output().await(ServerUnderTest.READY, ServerUnderTest.START_TIMEOUT);
        awaitHealth(replica, 200);
        ApiClient api = cluster.api(0);

        ManyKeys.writeUntilOutOfMemory(api, KEY_BYTES, api.grant(3600));

        replica.output().await(OUTGROWN, Duration.ofMinutes(1));
        awaitHealth(replica, 503);
    }

    @Test
    void status_warns_only_callers_that_ask_until_writes_are_rejected() {
        ApiClient api = cluster.api(0);
        Metadata headers = new Metadata();
        headers.put(Metadata.Key.of("nightjar-warnings", Metadata.ASCII_STRING_MARSHALLER), "true");
        ApiClient asking = api.withInterceptor(MetadataUtils.newAttachHeadersInterceptor(headers));
        long lease = api.grant(3600);
        while (errors(asking).isEmpty()) {
            long revision = api.revision();
            var _ = api.fill(500, i -> leasedPut(revision + "/" + i, lease));
        }
        assertThat(errors(api)).isEmpty();

        ManyKeys.writeUntilOutOfMemory(api, KEY_BYTES / 2, lease);

        assertThat(errors(api)).singleElement().asString().contains("delete some of them or add memory");
    }

    private static List<String> errors(ApiClient api) {
        return api.maintenance().status(StatusRequest.getDefaultInstance()).getErrorsList();
    }

    private static PutRequest leasedPut(String prefix, long lease) {
        return ApiClient.putRequest(prefix + "k".repeat(KEY_BYTES), ManyKeys.VALUE).toBuilder()
                .setLease(lease)
                .build();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void new_member_stops_no_write_and_gets_no_vote_until_it_has_enough_memory(boolean asLearner) {
        ApiClient api = cluster.api((cluster.leader() + 1) % 3);
        long lease = api.grant(3600);
        var _ = api.fill(12_000, i -> leasedPut("before" + i, lease));
        var add =
                MemberAddRequest.newBuilder().addPeerURLs(cluster.nextPeerUrl()).setIsLearner(asLearner);
        long id = api.cluster().memberAdd(add.build()).getMember().getID();
        var promote = MemberPromoteRequest.newBuilder().setID(id).build();
        ServerUnderTest small = cluster.server(cluster.prepareToJoin());

        small.launchWith("--memory-budget-bytes=" + (40 << 20));

        small.output().await(OUTGROWN, Duration.ofMinutes(1));
        if (asLearner) {
            small.output().await(ServerUnderTest.READY, ServerUnderTest.START_TIMEOUT);
            assertThatThrownBy(() -> api.cluster().memberPromote(promote)).hasMessageContaining("too little memory");
        } else {
            cluster.server(cluster.leader()).output().await("too little memory", Duration.ofMinutes(1));
        }
        var _ = api.fill(100, i -> leasedPut("after" + i, lease));

        small.kill();
        small.start(); // a voter is ready only once it votes
        if (asLearner) {
            assertThat(api.cluster().memberPromote(promote).getMembersList()).noneMatch(Member::getIsLearner);
        }
    }

    private static void awaitHealth(ServerUnderTest server, int status) {
        Await.until(
                "health status " + status,
                Duration.ofMinutes(1),
                () -> ServerHttp.get(server, "/health").statusCode() == status);
    }
}
