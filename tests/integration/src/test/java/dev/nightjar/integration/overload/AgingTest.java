/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.overload;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.KeepAliveCall;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.MemberAddRequest;
import dev.nightjar.proto.etcdserverpb.MemberRemoveRequest;
import dev.nightjar.proto.etcdserverpb.SnapshotRequest;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * After a compaction, a member's resources depend on the data that is left, and not on how many revisions, clients and
 * peers it has seen. The observed member starts as the leader and is never restarted.
 */
@Timeout(value = 10, unit = TimeUnit.MINUTES)
@Tag("memory")
class AgingTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    /** The test writes more than this, so the deleted files that a stalled watcher may hold reach their limit. */
    private static final int QUOTA_BYTES = 8 << 20;

    private static final ByteString VALUE = ByteString.copyFrom(new byte[200]);
    private static final int KEYS = 1000;
    private static final int PUTS_PER_CYCLE = 5000;
    private static final int RETIRED_KEYS_PER_CYCLE = 100;
    private static final int CLIENTS_PER_CYCLE = 8;
    private static final int LEASE_TTL_SECONDS = 10;

    private record Limit(String metric, double max) {}

    private final Cluster cluster;
    private final int observed;
    private final ApiClient api;
    private int firstKey;

    AgingTest(@TempDir Path directory) {
        cluster = Cluster.start(
                ServerKind.NIGHTJAR,
                directory,
                3,
                "--peer-auto-tls",
                "--election-timeout=5000", // a put fails in an election
                "--strict-reconfig-check=false",
                "--quota-backend-bytes=" + QUOTA_BYTES,
                "--backup-url=" + directory.resolve("backup").toUri());
        observed = cluster.leader();
        api = cluster.api(observed);
    }

    @AfterEach
    void stopCluster() {
        cluster.close();
    }

    @Test
    void no_resource_grows_with_the_revisions() {
        try (ApiClient stalledClient = new ApiClient(cluster.server(observed).endpoint());
                WatchCall stalled = WatchCall.openUnread(stalledClient)) {
            stalled.create(WatchCall.allKeys().setStartRevision(1));
            runCycles(3);
            List<Limit> limits = List.of(
                    limit("etcd_mvcc_db_total_size_in_use_in_bytes", 2, 0),
                    limit("nightjar_store_index_bytes", 2, 0),
                    new Limit("nightjar_store_removed_bytes", QUOTA_BYTES / 2.0),
                    limit("etcd_debugging_mvcc_watcher_total", 1, 0),
                    limit("process_open_fds", 1, 30),
                    // Pools start their threads on demand.
                    limit("go_threads", 1, 20 + Runtime.getRuntime().availableProcessors()));

            int restarted = (observed + 1) % 3;
            missCycle(restarted);
            runCycles(2);
            replace((observed + 2) % 3, restarted);
            runCycles(2);
            api.maintenance().snapshot(SnapshotRequest.getDefaultInstance()).forEachRemaining(_ -> {});
            runCycles(2);

            for (Limit limit : limits) {
                Await.until(limit.toString(), TIMEOUT, () -> metric(limit.metric) <= limit.max);
            }
        }
        cluster.awaitConvergence();
        long revision = api.revision();
        Await.until("the backup to catch up", TIMEOUT, () -> metric("nightjar_backup_revision") >= revision);
    }

    /** Limits a metric to a multiple of its current value, plus an allowance. */
    private Limit limit(String name, int factor, int allowance) {
        return new Limit(name, factor * metric(name) + allowance);
    }

    private double metric(String name) {
        return ServerHttp.metric(cluster.server(observed), name);
    }

    /** Each cycle ends with the same amount of data and history. */
    private void runCycles(int count) {
        for (int cycle = 0; cycle < count; cycle++) {
            var _ = api.kv()
                    .compact(CompactionRequest.newBuilder()
                            .setRevision(api.revision())
                            .setPhysical(true)
                            .build());
            for (int i = 0; i < CLIENTS_PER_CYCLE; i++) {
                visit();
            }
            var _ = api.putConcurrently(
                    PUTS_PER_CYCLE, i -> ApiClient.putRequest("key/" + (firstKey + i % KEYS), VALUE));
            for (int i = 0; i < RETIRED_KEYS_PER_CYCLE; i++) {
                assertThat(api.delete("key/" + firstKey++).getDeleted()).isOne();
            }
        }
    }

    /** A client connects, and leaves without canceling its watch and its keep-alive stream. */
    private void visit() {
        try (ApiClient client = new ApiClient(cluster.server(observed).endpoint())) {
            long lease = client.grant(LEASE_TTL_SECONDS);
            String key = "session/" + lease;
            WatchCall watch = WatchCall.open(client);
            var _ = watch.createAndAwait(WatchCall.key(key));
            var _ = client.kv()
                    .put(ApiClient.putRequest(key, VALUE).toBuilder()
                            .setLease(lease)
                            .build());
            assertThat(watch.next().getEventsCount()).isOne();
            assertThat(KeepAliveCall.open(client).renew(lease)).isPositive();
        }
    }

    private void missCycle(int follower) {
        cluster.server(follower).kill();
        runCycles(1);
        cluster.server(follower).start();
    }

    private void replace(int follower, int otherFollower) {
        long id = cluster.id(follower);
        cluster.server(follower).kill();
        var _ = api.cluster()
                .memberRemove(MemberRemoveRequest.newBuilder().setID(id).build());
        var _ = api.cluster()
                .memberAdd(MemberAddRequest.newBuilder()
                        .addPeerURLs(cluster.nextPeerUrl())
                        .build());
        int joining = cluster.prepareToJoin();
        cluster.launchAsExisting(joining, List.of(observed, otherFollower));
        cluster.server(joining).output().await(ServerUnderTest.READY, ServerUnderTest.START_TIMEOUT);
    }
}
