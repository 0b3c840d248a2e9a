/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.standby;

import static dev.nightjar.integration.standby.StandbyFixture.restart;
import static dev.nightjar.integration.standby.StandbyFixture.standbyOf;
import static dev.nightjar.integration.standby.Standbys.TIMEOUT;
import static dev.nightjar.integration.standby.Standbys.alarm;
import static dev.nightjar.integration.standby.Standbys.alarms;
import static dev.nightjar.integration.standby.Standbys.assertFails;
import static dev.nightjar.integration.standby.Standbys.assertFenced;
import static dev.nightjar.integration.standby.Standbys.assertReadOnly;
import static dev.nightjar.integration.standby.Standbys.awaitEqualHashes;
import static dev.nightjar.integration.standby.Standbys.awaitFollowing;
import static dev.nightjar.integration.standby.Standbys.awaitState;
import static dev.nightjar.integration.standby.Standbys.awaitStatus;
import static dev.nightjar.integration.standby.Standbys.eventually;
import static dev.nightjar.integration.standby.Standbys.forcePromotion;
import static dev.nightjar.integration.standby.Standbys.get;
import static dev.nightjar.integration.standby.Standbys.leasedPut;
import static dev.nightjar.integration.standby.Standbys.promote;
import static dev.nightjar.integration.standby.Standbys.range;
import static dev.nightjar.integration.standby.Standbys.revoke;
import static dev.nightjar.integration.standby.Standbys.status;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.Deployment;
import dev.nightjar.integration.support.driver.KeepAliveCall;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.etcdserverpb.AlarmMember;
import dev.nightjar.proto.etcdserverpb.AlarmRequest.AlarmAction;
import dev.nightjar.proto.etcdserverpb.AlarmType;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.v1.StandbyStatus;
import dev.nightjar.proto.v1.StandbyStatus.State;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Tests planned and forced promotions, and how the promoted cluster guards its former source. */
@Tag("standby")
class PromotionTest {
    @RegisterExtension
    final StandbyFixture fixture = new StandbyFixture();

    @Test
    void leases_are_taken_over_and_held_until_the_source_has_stopped() {
        Cluster source = fixture.startSource();
        ApiClient etcd = source.api(0);
        long revoked = etcd.grant(600);
        Cluster cluster = fixture.startStandby(1, standbyOf(source));
        ApiClient standby = cluster.api(0);
        long lock = etcd.grant(5);
        long keyless;
        try (KeepAliveCall renewals = KeepAliveCall.open(etcd);
                Loops holder = new Loops()) {
            holder.add(() -> renewals.renew(lock));
            etcd.kv().put(leasedPut("lock", lock));
            revoke(etcd, revoked);
            keyless = etcd.grant(600);
            assertThat(promote(standby).getHeldLeases()).isEqualTo(2);
        }
        assertThat(standby.timeToLive(revoked)).isEqualTo(-1);

        cluster.server(0).kill();
        restart(cluster);
        awaitState(standby, State.PROMOTED);
        try (KeepAliveCall renewals = KeepAliveCall.open(standby)) {
            assertThat(renewals.renew(lock)).isEqualTo(5);
        }
        long own = standby.grant(7);
        Await.until("the expiry of a longer, new lease", TIMEOUT, () -> standby.timeToLive(own) < 0);
        assertThat(get(standby, "lock")).isNotNull();
        assertThat(standby.timeToLive(keyless)).isEqualTo(600);
        assertThat(status(standby).getWaitingForList())
                .singleElement()
                .asString()
                .contains(source.server(0).endpoint());
        assertFails(Status.Code.FAILED_PRECONDITION, "", () -> forcePromotion(standby));

        long stopNanos = System.nanoTime();
        source.server(0).kill();
        awaitState(standby, State.DETACHED);
        assertThat(standby.timeToLive(keyless))
                .isGreaterThanOrEqualTo(
                        599 - Duration.ofNanos(System.nanoTime() - stopNanos).toSeconds());
        eventually(() -> assertThat(get(standby, "lock")).isNull());
        assertThat(standby.timeToLive(keyless)).isBetween(1L, 599L);
        assertThat(promote(standby).getState()).isEqualTo(State.DETACHED);
    }

    @Test
    void suspended_source_keeps_its_leases_held_until_it_is_stopped() {
        Cluster source = fixture.startSource();
        long lease = source.api(0).grant(600);
        ApiClient standby = fixture.startStandby(1, standbyOf(source)).api(0);
        promote(standby);

        source.server(0).pause();
        assertFails(Status.Code.FAILED_PRECONDITION, "accepts connections", () -> forcePromotion(standby));
        assertThat(status(standby).getState()).isEqualTo(State.PROMOTED);
        assertThat(standby.timeToLive(lease)).isEqualTo(600);

        source.server(0).kill();
        long revision = standby.revision();
        assertThat(forcePromotion(standby).getHeldLeases()).isZero();
        eventually(() -> assertThat(standby.timeToLive(lease)).isBetween(1L, 598L));
        assertThat(standby.revision()).isEqualTo(revision);
    }

    @Test
    void lifted_fence_is_restored_and_the_keys_written_meanwhile_are_reported() {
        Cluster source = fixture.startSource();
        ApiClient etcd = source.api(0);
        Cluster cluster = fixture.startStandby(1, fixture.relayedStandbyOf(source));
        ApiClient standby = cluster.api(0);
        promote(standby);

        disarm(etcd);
        eventually(() -> assertFenced(etcd));
        assertThat(status(standby).getConflict()).isEmpty();

        fixture.disconnect();
        eventually(() -> {
            disarm(etcd);
            etcd.put("stray-key", "1");
        });
        fixture.reconnect();
        eventually(() -> assertFenced(etcd));
        eventually(() -> assertThat(status(standby).getConflict()).contains("stray-key"));
        assertThat(ServerHttp.metric(cluster.server(0), "nightjar_standby_conflict"))
                .isOne();
        assertThat(get(standby, "stray-key")).isNull();
    }

    static void disarm(ApiClient etcd) {
        alarms(etcd).forEach(alarm -> alarm(etcd, AlarmAction.DEACTIVATE, alarm.getAlarm(), alarm.getMemberID()));
    }

    /** In etcd 3.5, raising or clearing NOSPACE ends the effect of a CORRUPT alarm that is still listed. */
    @Test
    void fence_of_etcd_3_5_is_restored_after_a_nospace_alarm() {
        Cluster source = fixture.startSource(Deployment.ETCD_3_5);
        ApiClient etcd = source.api(0);
        promote(fixture.startStandby(1, standbyOf(source)).api(0));

        for (AlarmAction action : List.of(AlarmAction.ACTIVATE, AlarmAction.DEACTIVATE)) {
            alarm(etcd, action, AlarmType.NOSPACE, source.id(0));
            eventually(() -> assertFenced(etcd));
        }
    }

    @Test
    void promotion_is_refused_while_the_source_is_corrupt_or_away() {
        Cluster source = fixture.startSource();
        ApiClient etcd = source.api(0);
        ApiClient standby =
                fixture.startStandby(1, fixture.relayedStandbyOf(source)).api(0);

        alarm(etcd, AlarmAction.ACTIVATE, AlarmType.CORRUPT, source.id(0));
        assertFails(Status.Code.FAILED_PRECONDITION, "CORRUPT", () -> promote(standby));
        assertThat(alarms(etcd)).extracting(AlarmMember::getMemberID).containsExactly(source.id(0));
        disarm(etcd);

        fixture.disconnect();
        assertThatThrownBy(() -> promote(standby)).isInstanceOf(StatusRuntimeException.class);
        assertReadOnly(() -> standby.put("a", "standby"));
        fixture.reconnect();
        etcd.put("a", "source");
        awaitEqualHashes(etcd, standby);
        awaitFollowing(standby);
    }

    /** The fence fails the health checks of a load balancer, which then closes its connections. */
    @Test
    void failed_promotion_lifts_its_fence_through_the_members_behind_a_load_balancer() throws IOException {
        ApiClient etcd = fixture.startSource().api(0);
        CompletableFuture<Boolean> fenced = new CompletableFuture<>();
        SourceProxy balancer = fixture.own(new SourceProxy(etcd, (method, _) -> {
            if (method.endsWith("/LeaseRevoke")) {
                fenced.complete(!alarms(etcd).isEmpty());
            }
        }));
        var _ = fenced.thenRun(balancer::close);
        ApiClient standby =
                fixture.startStandby(1, standbyOf(List.of(balancer.endpoint()))).api(0);

        assertFails(Status.Code.FAILED_PRECONDITION, "", () -> promote(standby));

        assertThat(fenced).isCompletedWithValue(true);
        eventually(() -> etcd.put("a", "source"));
        assertReadOnly(() -> standby.put("a", "standby"));
    }

    @Test
    void forced_promotion_invalidates_lost_revisions_and_fences_a_returning_source() {
        Cluster source = fixture.startSource();
        ApiClient etcd = source.api(0);
        long lease = etcd.grant(600);
        long copied = etcd.kv().put(leasedPut("copied", lease)).getHeader().getRevision();
        ApiClient standby =
                fixture.startStandby(1, fixture.relayedStandbyOf(source)).api(0);
        assertFails(Status.Code.FAILED_PRECONDITION, "", () -> forcePromotion(standby));

        fixture.disconnect();
        long lost = etcd.put("lost-key", "1");
        assertFails(Status.Code.FAILED_PRECONDITION, "not listed in --standby-of", () -> forcePromotion(standby));
        source.server(0).kill();
        fixture.reconnect(); // the relay now closes each connection, as a proxy without a server does
        StandbyStatus status = forcePromotion(standby);

        assertThat(status.getForced()).isTrue();
        assertThat(status.getPromotedRevision()).isEqualTo(copied);
        assertThat(standby.put("new", "1")).isGreaterThan(lost + 1);
        assertFails(
                Status.Code.OUT_OF_RANGE,
                "compacted",
                () -> standby.kv().range(range("lost-key").setRevision(lost).build()));
        WatchCall watch = fixture.own(WatchCall.open(standby));
        watch.create(WatchCall.allKeys().setStartRevision(lost + 1));
        assertThat(watch.until(WatchResponse::getCanceled).getLast().getCompactRevision())
                .isGreaterThan(lost + 1);
        assertThat(get(standby, "copied")).isNotNull();
        eventually(() -> assertThat(standby.timeToLive(lease)).isBetween(1L, 598L));

        restart(source);
        eventually(() -> assertFenced(etcd));
        eventually(() -> assertThat(status(standby).getConflict()).contains("lost-key"));
    }

    @Test
    void member_without_a_quorum_prevents_force_although_it_is_not_an_endpoint() {
        Cluster source = fixture.own(Cluster.start(ServerKind.ETCD, fixture.path("source"), 2));
        ApiClient standby = fixture.startStandby(
                        1, standbyOf(List.of(source.server(0).endpoint())))
                .api(0);

        source.server(0).kill();
        assertFails(Status.Code.FAILED_PRECONDITION, source.server(1).endpoint(), () -> forcePromotion(standby));
        assertThat(status(standby).getAddressesList())
                .extracting(address -> address.getMember() + " " + address.getOutcome())
                .containsOnly("m0 REFUSED", "m1 RESPONDED");

        source.server(1).kill();
        assertThat(forcePromotion(standby).getForced()).isTrue();
    }

    @Test
    void other_standby_reports_the_fence_and_confirms_no_read() {
        Cluster source = fixture.startSource();
        source.api(0).put("a", "source");
        ApiClient first = fixture.startStandby(1, standbyOf(source)).api(0);
        ApiClient second = fixture.own(Cluster.start(ServerKind.NIGHTJAR, fixture.path("second"), 1, standbyOf(source)))
                .api(0);
        awaitFollowing(second);

        promote(first);
        first.put("a", "promoted");

        assertFails(Status.Code.UNAVAILABLE, "", () -> get(second, "a"));
        assertThat(awaitStatus(second, StandbyStatus::getFencedByOther).getError())
                .contains("another standby");
        assertFails(Status.Code.FAILED_PRECONDITION, "another standby", () -> promote(second));
        assertFails(Status.Code.FAILED_PRECONDITION, "", () -> forcePromotion(second));
        assertThat(alarms(source.api(0))).hasSize(1);
    }
}
