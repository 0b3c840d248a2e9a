/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.standby;

import static dev.nightjar.integration.standby.StandbyFixture.apis;
import static dev.nightjar.integration.standby.StandbyFixture.restart;
import static dev.nightjar.integration.standby.StandbyFixture.standbyOf;
import static dev.nightjar.integration.standby.Standbys.TIMEOUT;
import static dev.nightjar.integration.standby.Standbys.assertFails;
import static dev.nightjar.integration.standby.Standbys.assertFenced;
import static dev.nightjar.integration.standby.Standbys.assertReadOnly;
import static dev.nightjar.integration.standby.Standbys.awaitEqualHashes;
import static dev.nightjar.integration.standby.Standbys.awaitFollowing;
import static dev.nightjar.integration.standby.Standbys.awaitStatus;
import static dev.nightjar.integration.standby.Standbys.eventually;
import static dev.nightjar.integration.standby.Standbys.get;
import static dev.nightjar.integration.standby.Standbys.getSerializable;
import static dev.nightjar.integration.standby.Standbys.leasedPut;
import static dev.nightjar.integration.standby.Standbys.prefixDeletion;
import static dev.nightjar.integration.standby.Standbys.promote;
import static dev.nightjar.integration.standby.Standbys.range;
import static dev.nightjar.integration.standby.Standbys.revoke;
import static dev.nightjar.integration.standby.Standbys.status;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.Deployment;
import dev.nightjar.integration.support.driver.KeepAliveCall;
import dev.nightjar.integration.support.driver.NightjarProcess;
import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.integration.support.driver.SmallDisk;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.etcdserverpb.DefragmentRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.mvccpb.KeyValue;
import dev.nightjar.proto.v1.StandbyStatus.State;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests what a standby copies from etcd, and what it serves. */
@Tag("standby")
class FollowingTest {
    @RegisterExtension
    final StandbyFixture fixture = new StandbyFixture();

    @ParameterizedTest
    @EnumSource(names = {"ETCD_3_5", "ETCD_3_6", "ETCD"})
    void hashes_and_events_equal_those_of_etcd(Deployment version) {
        Cluster source = fixture.startSource(version);
        ApiClient etcd = source.api(0);
        RandomWrites writes = new RandomWrites(List.of(etcd), Seeds.generator(Seeds.seed(), 0));
        writes.run(200);
        ApiClient standby = fixture.startStandby(1, standbyOf(source)).api(0);
        awaitEqualHashes(etcd, standby);
        // A compaction during the standby's own comparison would put it off for a minute.
        awaitStatus(standby, status -> status.getVerifiedRevision() > 0);

        long first = etcd.put("first", "");
        RevisionLog original = fixture.own(new RevisionLog(etcd, first));
        RevisionLog copy = fixture.own(new RevisionLog(standby, first));
        try (Loops watchers = new Loops()) {
            watchers.add(original::poll);
            watchers.add(copy::poll);
            writes.run(500);
            long last = etcd.put("last", "");
            assertThat(standby.revision()).isGreaterThanOrEqualTo(last);
            original.await(last);
            copy.await(last);
        }

        awaitEqualHashes(etcd, standby);
        RevisionLog.assertConsistent(List.of(original, copy), writes.compactedRevision());
        assertThat(promote(standby).getState()).isEqualTo(State.PROMOTED);
        assertFenced(etcd);
    }

    @Test
    void compactions_of_an_idle_source_are_followed() {
        Cluster source = fixture.startSource();
        ApiClient etcd = source.api(0);
        ApiClient standby = fixture.startStandby(1, standbyOf(source)).api(0);
        awaitEqualHashes(etcd, standby);
        etcd.put("a", "1");
        long put = etcd.put("a", "2");
        long deletion = etcd.delete("a").getHeader().getRevision();

        for (long revision : List.of(put, deletion)) {
            etcd.compact(revision);
            awaitEqualHashes(etcd, standby);
        }

        // Hashes are compared at a restart, now at a compacted revision.
        source.server(0).kill();
        restart(source);
        eventually(() -> etcd.put("b", "1"));
        awaitEqualHashes(etcd, standby);
        awaitFollowing(standby);
    }

    @Test
    void changes_are_rejected_with_the_name_of_the_source() {
        Cluster source = fixture.startSource();
        long lease = source.api(0).grant(600);
        source.api(0).kv().put(leasedPut("a", lease));
        ApiClient standby = fixture.startStandby(1, standbyOf(source)).api(0);
        TxnRequest txn = TxnRequest.newBuilder()
                .addFailure(RequestOp.newBuilder().setRequestPut(leasedPut("a", 0)))
                .build();

        assertFails(Status.Code.FAILED_PRECONDITION, source.server(0).endpoint(), () -> standby.put("a", "1"));
        assertReadOnly(() -> standby.delete("a"));
        assertReadOnly(() -> standby.kv().txn(txn));
        assertReadOnly(() -> standby.compact(2));
        assertReadOnly(() -> standby.grant(10));
        assertReadOnly(() -> revoke(standby, lease));
        assertReadOnly(() -> Accounts.addUser(standby, "user"));
        try (KeepAliveCall renewals = KeepAliveCall.open(standby)) {
            renewals.send(lease);
            assertThat(renewals.awaitEnd().getCode()).isEqualTo(Status.Code.FAILED_PRECONDITION);
        }
        awaitEqualHashes(source.api(0), standby);
    }

    @Test
    void revision_of_many_megabytes_stays_atomic() {
        int keys = 6000;
        String padding = "x".repeat(1000);
        Cluster source = fixture.startSource();
        ApiClient etcd = source.api(0);
        ApiClient standby = fixture.startStandby(1, standbyOf(source)).api(0);
        etcd.fill(keys, i -> leasedPut("deleted/" + i + padding, 0));
        WatchCall watch = fixture.own(WatchCall.open(standby));
        watch.createAndAwait(WatchCall.allKeys().addFilters(WatchCreateRequest.FilterType.NOPUT));

        etcd.kv().deleteRange(prefixDeletion("deleted/"));
        assertThat(watch.next().getEventsCount()).isEqualTo(keys);

        long lease = etcd.grant(5);
        try (KeepAliveCall renewals = KeepAliveCall.open(etcd);
                Loops holder = new Loops()) {
            holder.add(() -> renewals.renew(lease));
            etcd.fill(keys, i -> leasedPut("expired/" + i + padding, lease));
        }
        assertThat(watch.next().getEventsCount()).isEqualTo(keys);
        awaitEqualHashes(etcd, standby);
    }

    @Test
    void only_watches_and_serializable_reads_are_served_while_the_source_is_away() {
        Cluster source = fixture.startSource();
        long first = source.api(0).put("a", "1");
        Cluster cluster = fixture.startStandby(1, fixture.relayedStandbyOf(source));
        ApiClient standby = cluster.api(0);
        Metadata requireLeader = new Metadata();
        requireLeader.put(Metadata.Key.of("hasleader", Metadata.ASCII_STRING_MARSHALLER), "true");
        WatchCall strict = fixture.own(WatchCall.open(standby, requireLeader));
        strict.createAndAwait(WatchCall.key("a"));

        fixture.disconnect();
        source.api(0).put("a", "2");

        assertThatThrownBy(() -> get(standby, "a")).isInstanceOf(StatusRuntimeException.class);
        assertThat(strict.awaitEnd().getDescription()).isEqualTo("etcdserver: no leader");
        assertThat(status(standby).getError()).isNotEmpty();
        assertFails(Status.Code.UNAVAILABLE, "not following its source", () -> get(standby, "a"));

        cluster.server(0).kill();
        restart(cluster);
        eventually(() -> assertThat(getSerializable(standby, "a")).isEqualTo("1"));
        eventually(() -> assertThat(ServerHttp.get(cluster.server(0), "/readyz").statusCode())
                .isEqualTo(200));
        WatchCall watch = fixture.own(WatchCall.open(standby));
        watch.createAndAwait(WatchCall.key("a").setStartRevision(first));
        assertThat(watch.next().getEvents(0).getKv().getModRevision()).isEqualTo(first);

        fixture.heal();
        assertThat(watch.next().getEvents(0).getKv().getModRevision()).isEqualTo(first + 1);
        awaitFollowing(standby);
        assertThat(get(standby, "a")).isEqualTo("2");
    }

    @Test
    void compaction_past_the_standby_cancels_its_watchers_and_its_backup_continues() {
        Cluster source = fixture.startSource();
        ApiClient etcd = source.api(0);
        String archive = fixture.path("archive").toUri().toString();
        etcd.put("kept", "1");
        Cluster cluster = fixture.startStandby(
                1, fixture.relayedStandbyOf(source), "--backup-url=" + archive, "--backup-interval=100ms");
        etcd.put("deleted", "1");
        long beforeGap = etcd.put("changed", "1");
        awaitBackup(cluster, beforeGap);
        WatchCall watch = fixture.own(WatchCall.open(cluster.api(0)));
        watch.createAndAwait(WatchCall.allKeys());

        fixture.disconnect();
        etcd.delete("deleted");
        etcd.put("changed", "2");
        long compacted = etcd.put("changed", "3");
        etcd.compact(compacted);
        fixture.reconnect();

        WatchResponse cancel = watch.next();
        assertThat(cancel.getCanceled()).as("%s", cancel).isTrue();
        assertThat(cancel.getCompactRevision()).isEqualTo(compacted);
        long lease = etcd.grant(600);
        awaitBackup(
                cluster, etcd.kv().put(leasedPut("added", lease)).getHeader().getRevision());
        awaitEqualHashes(etcd, cluster.api(0));
        cluster.server(0).kill();

        launcher("backup", "verify", archive);
        assertThatThrownBy(() -> restore("gap", archive, "--at=" + (beforeGap + 1)))
                .hasMessageContaining("exitCode=1");
        ApiClient newest = restore("newest", archive);
        assertThat(keyValues(newest)).isEqualTo(keyValues(etcd));
        long ttl = newest.timeToLive(lease);
        eventually(() -> assertThat(newest.timeToLive(lease)).isBetween(1L, ttl - 2));
        newest.put("a restored copy", "is no standby");
        assertThat(keyValues(restore("older", archive, "--at=" + beforeGap)))
                .extracting(
                        kv -> kv.getKey().toStringUtf8() + "=" + kv.getValue().toStringUtf8())
                .containsExactly("changed=1", "deleted=1", "kept=1");
    }

    @Test
    void full_standby_continues_once_the_source_has_compacted() {
        Cluster source = fixture.startSource();
        ApiClient etcd = source.api(0);
        ApiClient standby = fixture.startStandby(1, standbyOf(source), "--quota-backend-bytes=" + (8 << 20))
                .api(0);
        ByteString value = ByteString.copyFrom(new byte[1 << 20]);
        etcd.putConcurrently(40, _ -> ApiClient.putRequest("large", value));

        awaitStatus(standby, status -> status.getError().contains("space"));
        assertFails(Status.Code.FAILED_PRECONDITION, "", () -> promote(standby));
        etcd.compact(etcd.put("large", "small"));
        etcd.maintenance().defragment(DefragmentRequest.getDefaultInstance());

        awaitEqualHashes(etcd, standby);
        awaitFollowing(standby);
        promote(standby);
        standby.put("a", "1");
    }

    /** The proxy stands for an etcd member that serves no linearizable read until it has finished its hash. */
    @Test
    void hash_may_take_longer_than_the_timeout_of_a_heartbeat() throws IOException {
        ApiClient etcd = fixture.startSource().api(0);
        AtomicInteger hashes = new AtomicInteger();
        AtomicInteger reads = new AtomicInteger();
        SourceProxy proxy = fixture.own(new SourceProxy(etcd, (method, _) -> {
            if (method.endsWith("/HashKV")) {
                hashes.incrementAndGet();
            } else if (method.endsWith("/Range") && hashes.get() > 0) {
                reads.incrementAndGet();
            } else {
                return;
            }
            Await.until("reads that replace failed ones", TIMEOUT, () -> reads.get() > 3);
        }));

        ApiClient standby =
                fixture.startStandby(1, standbyOf(List.of(proxy.endpoint()))).api(0);

        awaitStatus(standby, status -> status.getVerifiedRevision() > 0);
        assertThat(hashes).hasValue(1);
    }

    /** The disk is that of the only member, or of a follower. A leader among several would give way. */
    @ParameterizedTest
    @ValueSource(ints = {1, 3})
    @EnabledIf("dev.nightjar.integration.support.driver.SmallDisk#isSupported")
    void snapshot_is_loaded_once_a_full_disk_has_space_again(int members) {
        Cluster source = fixture.startSource();
        ApiClient etcd = source.api(0);
        Cluster standby = fixture.own(Cluster.startWithFaultInjection(
                ServerKind.NIGHTJAR, fixture.path("standby"), members, fixture.relayedStandbyOf(source)));
        apis(standby).forEach(Standbys::awaitFollowing);
        ByteString value = ByteString.copyFrom(new byte[1 << 20]);
        ApiClient leader = standby.api(standby.leader());
        SmallDisk disk = standby.disk((standby.leader() + 1) % members).orElseThrow();

        fixture.disconnect();
        etcd.compact(etcd.putConcurrently(30, i -> ApiClient.putRequest("large" + i, value)));
        disk.fill();
        fixture.reconnect();
        if (members == 1) {
            awaitStatus(leader, status -> status.getError().matches("(?i).*(space|disk).*"));
        } else {
            awaitEqualHashes(etcd, leader);
        }
        disk.repair();

        apis(standby).forEach(api -> awaitEqualHashes(etcd, api));
    }

    private static void awaitBackup(Cluster standby, long revision) {
        eventually(() -> assertThat(ServerHttp.metric(standby.server(0), "nightjar_backup_revision"))
                .isEqualTo((double) revision));
    }

    private ApiClient restore(String name, String... arguments) {
        ServerUnderTest server = fixture.own(ServerKind.NIGHTJAR.newServer(fixture.path(name), List.of()));
        String peerUrl = "http://127.0.0.1:" + server.peerPort();
        List<String> command = new ArrayList<>(List.of(
                "backup",
                "restore",
                "--data-dir=" + server.dataDirectory(),
                "--name=verify",
                "--initial-cluster=verify=" + peerUrl,
                "--initial-advertise-peer-urls=" + peerUrl));
        command.addAll(List.of(arguments));
        launcher(command.toArray(String[]::new));
        server.start();
        return fixture.own(new ApiClient(server.endpoint()));
    }

    private static void launcher(String... arguments) {
        Commands.Result result = NightjarProcess.run(TIMEOUT, arguments);
        assertThat(result.exitCode()).as("%s", result).isZero();
    }

    private static List<KeyValue> keyValues(ApiClient api) {
        return api.kv().range(range("\0").setRangeEnd(ApiClient.ZERO).build()).getKvsList();
    }
}
