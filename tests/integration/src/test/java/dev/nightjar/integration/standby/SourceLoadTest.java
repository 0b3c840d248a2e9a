/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.standby;

import static dev.nightjar.integration.standby.StandbyFixture.restart;
import static dev.nightjar.integration.standby.StandbyFixture.standbyOf;
import static dev.nightjar.integration.standby.Standbys.TIMEOUT;
import static dev.nightjar.integration.standby.Standbys.awaitEqualHashes;
import static dev.nightjar.integration.standby.Standbys.awaitFollowing;
import static dev.nightjar.integration.standby.Standbys.awaitState;
import static dev.nightjar.integration.standby.Standbys.awaitStatus;
import static dev.nightjar.integration.standby.Standbys.eventually;
import static dev.nightjar.integration.standby.Standbys.get;
import static dev.nightjar.integration.standby.Standbys.leasedPut;
import static dev.nightjar.integration.standby.Standbys.prefixDeletion;
import static dev.nightjar.integration.standby.Standbys.status;
import static dev.nightjar.integration.standby.Standbys.verify;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.NightjarProcess;
import dev.nightjar.integration.support.driver.Relay;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.etcdserverpb.StatusRequest;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.proto.v1.StandbyStatus.State;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests that a standby makes no request that stalls etcd. {@code bench/run standby-harm} measures the effect. */
@Tag("standby")
class SourceLoadTest {
    private static final ByteString MEBIBYTE = ByteString.copyFrom(new byte[1 << 20]);

    @RegisterExtension
    final StandbyFixture fixture = new StandbyFixture();

    /** The watches of all keys that have passed the proxy. */
    private final Queue<WatchCreateRequest> watches = new ConcurrentLinkedQueue<>();

    private String recordedStandbyOf(ApiClient etcd) throws IOException {
        SourceProxy proxy = fixture.own(new SourceProxy(etcd, (method, request) -> {
            if (method.endsWith("/Watch")) {
                WatchCreateRequest create =
                        Rpc.parse(WatchRequest.parser(), request).getCreateRequest();
                if (create.getRangeEnd().equals(ApiClient.ZERO)) {
                    watches.add(create);
                }
            }
        }));
        return standbyOf(List.of(proxy.endpoint()));
    }

    private static void makeLarge(ApiClient etcd) {
        etcd.putConcurrently(40, i -> ApiClient.putRequest("large" + i, MEBIBYTE));
        eventually(() -> assertThat(etcd.maintenance()
                        .status(StatusRequest.getDefaultInstance())
                        .getDbSizeInUse())
                .isGreaterThan(40 << 20));
    }

    private static double hashes(ServerUnderTest etcd) {
        return ServerHttp.metric(etcd, "etcd_mvcc_hash_rev_duration_seconds_count");
    }

    private static double downloads(Cluster standby) {
        return ServerHttp.metric(standby.server(0), "nightjar_standby_snapshots_total");
    }

    @ParameterizedTest
    @CsvSource({"12000, 10, true", "30, 1000000, true", "500, 1000, false"})
    void long_backlog_comes_from_a_snapshot_without_a_gap(int puts, int valueBytes, boolean fromSnapshot)
            throws IOException {
        ApiClient etcd = fixture.startSource().api(0);
        String archive = fixture.path("archive").toUri().toString();
        Cluster cluster =
                fixture.startStandby(1, recordedStandbyOf(etcd), "--backup-url=" + archive, "--backup-interval=100ms");
        long first = etcd.put("deleted", "1");
        assertThat(get(cluster.api(0), "deleted")).isEqualTo("1");
        eventually(() -> assertThat(ServerHttp.metric(cluster.server(0), "nightjar_backup_revision"))
                .isEqualTo((double) first));
        RevisionLog original = fixture.own(new RevisionLog(etcd, first));
        RevisionLog copy = fixture.own(new RevisionLog(cluster.api(0), first));

        cluster.server(0).kill();
        watches.clear();
        long last;
        try (Loops watchers = new Loops()) {
            watchers.add(original::poll);
            watchers.add(copy::poll);
            etcd.delete("deleted");
            etcd.kv().put(leasedPut("leased", etcd.grant(600)));
            ByteString value = ByteString.copyFrom(new byte[valueBytes]);
            etcd.putConcurrently(puts, i -> ApiClient.putRequest("key" + i % 20, value));
            restart(cluster);
            last = etcd.putConcurrently(300, i -> leasedPut("during the catch-up" + i, 0));
            original.await(last);
            copy.await(last);
        }

        assertThat(watches).extracting(WatchCreateRequest::getStartRevision).containsOnly(fromSnapshot ? 0 : first + 1);
        assertThat(downloads(cluster)).isEqualTo(fromSnapshot ? 1 : 0);
        RevisionLog.assertConsistent(List.of(original, copy), 0);
        awaitEqualHashes(etcd, cluster.api(0));
        eventually(() -> assertThat(ServerHttp.metric(cluster.server(0), "nightjar_backup_revision"))
                .isEqualTo((double) last));
        Commands.Result restore = NightjarProcess.run(
                TIMEOUT, "backup", "restore", archive, "--at=" + (first + 10), "--snapshot=" + fixture.path("out.db"));
        assertThat(restore.exitCode()).as("%s", restore).isZero();
    }

    @Test
    void suspended_standby_does_not_resume_its_watch() {
        Cluster source = fixture.startSource();
        ApiClient etcd = source.api(0);
        Cluster cluster = fixture.startStandby(1, standbyOf(source));
        ByteString value = ByteString.copyFrom(new byte[1000]);

        cluster.server(0).pause();
        long lease = etcd.grant(3);
        etcd.putConcurrently(20_000, i -> ApiClient.putRequest("key" + i % 20, value));
        Await.until("a suspension of three seconds", TIMEOUT, () -> etcd.timeToLive(lease) < 0);
        cluster.server(0).resume();

        awaitEqualHashes(etcd, cluster.api(0));
        assertThat(downloads(cluster)).isEqualTo(2);
    }

    /** The second deletion is larger than the standby accepts from a watch. */
    @ParameterizedTest
    @CsvSource({"50000, 10, 1", "2000, 10000, 2"})
    void large_deletion_is_copied_without_fragments(int keys, int keyBytes, int expectedDownloads) throws IOException {
        ApiClient etcd = fixture.startSource().api(0);
        String padding = "x".repeat(keyBytes);
        etcd.fill(keys, i -> leasedPut("deleted/" + i + padding, 0));
        Cluster cluster = fixture.startStandby(1, recordedStandbyOf(etcd));

        etcd.kv().deleteRange(prefixDeletion("deleted/"));

        awaitEqualHashes(etcd, cluster.api(0));
        assertThat(watches).isNotEmpty().noneMatch(WatchCreateRequest::getFragment);
        assertThat(downloads(cluster)).isEqualTo(expectedDownloads);
    }

    /** While a snapshot is open, etcd reuses no pages, and a defragmentation blocks all requests. */
    @Test
    void source_closes_the_snapshot_of_a_suspended_standby() {
        Cluster source = fixture.startSource();
        ServerUnderTest etcd = source.server(0);
        makeLarge(source.api(0));
        Relay relay = fixture.own(new Relay(etcd));
        relay.throttle(1 << 20);
        Cluster cluster = fixture.own(
                Cluster.start(ServerKind.NIGHTJAR, fixture.path("standby"), 1, standbyOf(List.of(relay.endpoint()))));
        eventually(() -> assertThat(ServerHttp.metric(etcd, "etcd_network_client_grpc_sent_bytes_total"))
                .isGreaterThan(500_000));

        cluster.server(0).pause();
        relay.heal();
        eventually(() -> assertThat(ServerHttp.metric(etcd, "etcd_disk_backend_snapshot_duration_seconds_count"))
                .isOne());

        cluster.server(0).resume();
        awaitFollowing(cluster.api(0));
    }

    @Test
    void large_single_member_is_hashed_only_on_request_and_its_rollback_is_still_detected() throws IOException {
        Cluster source = fixture.startSource();
        ServerUnderTest server = source.server(0);
        ApiClient etcd = source.api(0);
        makeLarge(etcd);
        Cluster cluster = fixture.startStandby(1, fixture.relayedStandbyOf(source));
        ApiClient standby = cluster.api(0);
        awaitStatus(standby, status -> status.getVerificationWaiting());

        cluster.server(0).kill();
        etcd.put("a", "1");
        restart(cluster);
        eventually(() -> assertThat(get(standby, "a")).isEqualTo("1"));
        assertThat(downloads(cluster)).isZero();
        assertThat(hashes(server)).isZero();
        assertThat(status(standby).getVerifiedRevision()).isZero();

        assertThat(verify(standby).getVerifiedRevision()).isEqualTo(etcd.revision());
        assertThat(hashes(server)).isOne();

        // A copy of the data directory keeps the Raft log, so only the keys show the rollback.
        int _ = server.terminate();
        Path copy = fixture.path("copy");
        Commands.run(
                fixture.path(""),
                TIMEOUT,
                List.of("cp", "-a", server.dataDirectory().toString(), copy.toString()));
        restart(source);
        eventually(() -> etcd.put("a", "lost"));
        eventually(() -> assertThat(get(standby, "a")).isEqualTo("lost"));
        fixture.disconnect();
        server.kill();
        FreshServer.deleteTree(server.dataDirectory());
        Files.move(copy, server.dataDirectory());
        restart(source);
        eventually(() -> etcd.put("a", "other"));
        etcd.putConcurrently(100, i -> leasedPut("later" + i, 0));
        fixture.reconnect();

        awaitState(standby, State.HALTED);
        assertThat(status(standby).getError()).contains("its key \"a\" differs");
        assertThat(hashes(server)).isZero();
    }

    @Test
    void large_cluster_is_hashed_on_a_follower_or_not_at_all() {
        Cluster source = fixture.own(Cluster.start(ServerKind.ETCD, fixture.path("source"), 3));
        int leader = source.leader();
        makeLarge(source.api(leader));
        ApiClient ofLeader = fixture.startStandby(
                        1, standbyOf(List.of(source.server(leader).endpoint())))
                .api(0);
        ApiClient ofAll = fixture.own(Cluster.start(ServerKind.NIGHTJAR, fixture.path("second"), 1, standbyOf(source)))
                .api(0);

        awaitStatus(ofLeader, status -> status.getVerificationWaiting());
        assertThat(awaitStatus(ofAll, status -> status.getVerifiedRevision() > 0)
                        .getVerificationWaiting())
                .isFalse();
        assertThat(hashes(source.server(leader))).isZero();
    }
}
