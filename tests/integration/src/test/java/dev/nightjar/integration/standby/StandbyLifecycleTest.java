/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.standby;

import static dev.nightjar.integration.standby.StandbyFixture.apis;
import static dev.nightjar.integration.standby.StandbyFixture.restart;
import static dev.nightjar.integration.standby.StandbyFixture.standbyOf;
import static dev.nightjar.integration.standby.Standbys.TIMEOUT;
import static dev.nightjar.integration.standby.Standbys.alarm;
import static dev.nightjar.integration.standby.Standbys.alarms;
import static dev.nightjar.integration.standby.Standbys.assertFails;
import static dev.nightjar.integration.standby.Standbys.assertReadOnly;
import static dev.nightjar.integration.standby.Standbys.awaitEqualHashes;
import static dev.nightjar.integration.standby.Standbys.awaitFollowing;
import static dev.nightjar.integration.standby.Standbys.awaitState;
import static dev.nightjar.integration.standby.Standbys.awaitStatus;
import static dev.nightjar.integration.standby.Standbys.eventually;
import static dev.nightjar.integration.standby.Standbys.forcePromotion;
import static dev.nightjar.integration.standby.Standbys.get;
import static dev.nightjar.integration.standby.Standbys.getSerializable;
import static dev.nightjar.integration.standby.Standbys.promote;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.etcdserverpb.AlarmRequest.AlarmAction;
import dev.nightjar.proto.etcdserverpb.MemberPromoteRequest;
import dev.nightjar.proto.etcdserverpb.MoveLeaderRequest;
import dev.nightjar.proto.v1.StandbyStatus.State;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests the first start of a standby, later members, and changes of {@code --standby-of}. */
@Tag("standby")
class StandbyLifecycleTest {
    @RegisterExtension
    final StandbyFixture fixture = new StandbyFixture();

    @Test
    void standby_serves_no_data_before_its_first_snapshot() {
        Cluster source = fixture.startSource();
        source.api(0).put("a", "1");
        String flag = fixture.relayedStandbyOf(source);
        fixture.disconnect();
        ServerUnderTest server = fixture.own(ServerKind.NIGHTJAR.newServer(fixture.path("standby"), List.of(flag)));
        ApiClient standby = fixture.own(new ApiClient(server.endpoint()));

        for (int start = 0; start < 2; start++) {
            server.close();
            server.launch();
            awaitState(standby, State.BOOTSTRAPPING);
            assertFails(Status.Code.UNAVAILABLE, "", () -> getSerializable(standby, "a"));
            assertFails(Status.Code.UNAVAILABLE, "", () -> standby.put("a", "2"));
            assertThatThrownBy(() -> forcePromotion(standby)).isInstanceOf(StatusRuntimeException.class);
            assertThat(ServerHttp.get(server, "/readyz").statusCode()).isEqualTo(503);
        }

        fixture.reconnect();
        awaitFollowing(standby);
        assertThat(get(standby, "a")).isEqualTo("1");
    }

    @Test
    void member_and_replica_can_be_added_later() {
        Cluster source = fixture.startSource();
        ApiClient etcd = source.api(0);
        RandomWrites writes = new RandomWrites(List.of(etcd), Seeds.generator(Seeds.seed(), 0));
        writes.run(100);
        Cluster standby = fixture.startStandby(1, standbyOf(source));
        writes.run(100);

        int member = standby.addLearner();
        int replica = standby.addReplica();
        long id = standby.id(member);
        eventually(() -> standby.api(0)
                .cluster()
                .memberPromote(MemberPromoteRequest.newBuilder().setID(id).build()));
        eventually(() -> standby.api(0)
                .maintenance()
                .moveLeader(MoveLeaderRequest.newBuilder().setTargetID(id).build()));
        writes.run(100);

        etcd.put("a", "1");
        for (ApiClient api : apis(standby)) {
            eventually(() -> assertThat(get(api, "a")).isEqualTo("1"));
            assertReadOnly(() -> api.put("a", "2"));
            awaitEqualHashes(etcd, api);
        }
        promote(standby.api(replica));
        standby.api(replica).put("a", "2");
        standby.awaitConvergence();
    }

    @ParameterizedTest
    @EnumSource(names = {"NIGHTJAR", "ETCD"})
    void flag_is_refused_on_other_data(ServerKind owner) {
        Cluster source = fixture.startSource();
        Cluster other = fixture.own(Cluster.start(owner, fixture.path("other"), 1));
        other.api(0).put("a", "1");
        other.server(0).kill();
        String peerUrl = other.peerUrl(0);
        ServerUnderTest standby = fixture.own(ServerKind.NIGHTJAR.newServer(
                fixture.path("standby"),
                List.of(
                        standbyOf(source),
                        "--name=m0",
                        "--initial-cluster=m0=" + peerUrl,
                        "--initial-advertise-peer-urls=" + peerUrl)));
        standby.collideWith(other.server(0), ServerUnderTest.Collision.DATA_DIRECTORY);

        standby.launch();

        assertThat(standby.awaitExit(TIMEOUT)).isNotZero();
        assertThat(standby.output().tail()).contains("--standby-of");
        restart(other);
        eventually(() -> assertThat(get(other.api(0), "a")).isEqualTo("1"));
        other.api(0).put("a", "2");
    }

    @Test
    void removing_the_flag_does_not_promote_and_leaving_it_does_not_follow_again() {
        Cluster source = fixture.startSource();
        ApiClient etcd = source.api(0);
        ServerUnderTest server = fixture.own(ServerKind.NIGHTJAR.newServer(fixture.path("standby"), List.of()));
        ApiClient standby = fixture.own(new ApiClient(server.endpoint()));
        etcd.put("a", "1");
        server.launchWith(standbyOf(source));
        awaitFollowing(standby);

        server.kill();
        etcd.put("a", "2");
        server.start();
        awaitStatus(standby, status -> !status.getError().isEmpty());
        assertReadOnly(() -> standby.put("a", "3"));
        assertFails(Status.Code.UNAVAILABLE, "not following its source", () -> get(standby, "a"));
        assertThat(getSerializable(standby, "a")).isEqualTo("1");

        server.kill();
        server.launchWith(standbyOf(source));
        awaitFollowing(standby);
        promote(standby);
        assertThat(get(standby, "a")).isEqualTo("2");

        server.kill();
        alarms(etcd).forEach(alarm -> alarm(etcd, AlarmAction.DEACTIVATE, alarm.getAlarm(), alarm.getMemberID()));
        etcd.put("a", "source");
        server.launchWith(standbyOf(source));
        awaitStatus(standby, status -> !status.getConflict().isEmpty());
        assertThat(get(standby, "a")).isEqualTo("2");
        standby.put("a", "promoted");
    }

    @Test
    void lost_source_is_forgotten_once_the_flag_is_removed() {
        Cluster source = fixture.startSource();
        ServerUnderTest server = fixture.own(ServerKind.NIGHTJAR.newServer(fixture.path("standby"), List.of()));
        ApiClient standby = fixture.own(new ApiClient(server.endpoint()));
        server.launchWith(standbyOf(source));
        awaitFollowing(standby);
        source.server(0).kill();
        assertThat(forcePromotion(standby).getState()).isEqualTo(State.PROMOTED);

        server.kill();
        server.start();

        awaitState(standby, State.DETACHED);
        standby.put("a", "1");
    }
}
