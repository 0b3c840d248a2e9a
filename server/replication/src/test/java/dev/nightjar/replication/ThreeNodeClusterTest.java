/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.fs.testing.AlsoWithWindowsRules;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.peer.PeerChannel;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.replication.proposal.PendingWrite;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.Result;
import dev.nightjar.wire.testing.LogCapture;
import dev.nightjar.wire.testing.Polling;
import io.netty.channel.EventLoop;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Clients write to all members concurrently. Each key is written once, so its version shows how often the write was
 * applied.
 */
@Timeout(300)
@Tag("full")
@AlsoWithWindowsRules
final class ThreeNodeClusterTest {
    private static final int WRITES = 300;
    private static final int ROUNDS = 4;

    @RegisterExtension
    final LogCapture commitLog = LogCapture.of(CommitMonitor.class);

    @TempDir
    Path directory;

    private final Queue<String> acknowledged = new ConcurrentLinkedQueue<>();
    private final Queue<String> failed = new ConcurrentLinkedQueue<>();
    private final Queue<String> missing = new ConcurrentLinkedQueue<>();
    private final AtomicInteger reads = new AtomicInteger();
    private volatile boolean finished;

    private static CompletableFuture<Result> put(ThreeNodeCluster cluster, MemberId member, String key) {
        PutRequest request =
                PutRequest.newBuilder().setKey(ByteString.copyFromUtf8(key)).build();
        CompletableFuture<Result> result = new CompletableFuture<>();
        EventLoop loop = cluster.loop(member);
        Node node = cluster.running(member);
        if (node == null) {
            result.complete(new Result.Failed(ApiError.STOPPED));
        } else {
            loop.execute(() -> node.replication.writes.submit(
                    PendingWrite.of(CommandType.PUT, request.toByteArray(), loop, result::complete)));
        }
        return result;
    }

    /** Asserts that all members have the same keys, each written once, including all acknowledged ones. */
    private void assertAgreement(ThreeNodeCluster cluster) {
        List<String> contents = cluster.contents(ThreeNodeCluster.ALL.getFirst());
        for (MemberId member : ThreeNodeCluster.ALL) {
            assertThat(cluster.contents(member)).isEqualTo(contents);
        }
        assertThat(contents).allMatch(key -> key.endsWith(" v1"));
        assertThat(contents.stream().map(key -> key.substring(0, key.indexOf(' '))))
                .containsAll(acknowledged);
    }

    @Test
    void writes_to_all_members_are_applied_once_in_the_same_order() throws Exception {
        try (ThreeNodeCluster cluster = new ThreeNodeCluster(directory)) {
            List<CompletableFuture<Result>> results = new ArrayList<>();
            for (int i = 0; i < WRITES; i++) {
                for (MemberId member : ThreeNodeCluster.ALL) {
                    String key = "m" + member + "-" + i;
                    results.add(put(cluster, member, key));
                    acknowledged.add(key);
                }
            }
            assertThat(results.stream().map(CompletableFuture::join)).allMatch(Result.Put.class::isInstance);
            assertAgreement(cluster);
            assertThat(cluster.contents(new MemberId(1))).hasSize(3 * WRITES);
        }
    }

    @Test
    void defragmentation_without_a_quorum_does_not_wait_for_a_leader() throws Exception {
        try (ThreeNodeCluster cluster = new ThreeNodeCluster(directory)) {
            MemberId alone = ThreeNodeCluster.ALL.getFirst();
            assertThat(put(cluster, alone, "before").join()).isInstanceOf(Result.Put.class);
            ThreeNodeCluster.ALL.stream()
                    .filter(member -> !member.equals(alone))
                    .forEach(cluster::stop);
            ThreeNodeCluster.await(() -> !cluster.node(alone).raft.hasLeader());
            CompletableFuture<Result> waiting = put(cluster, alone, "after");
            CompletableFuture<String> defragmented = new CompletableFuture<>();
            cluster.node(alone)
                    .maintenance
                    .defragmenter
                    .defragment(failure -> defragmented.complete(String.valueOf(failure)));
            assertThat(defragmented.join()).isEqualTo("null");
            assertThat(waiting).isNotDone();
        }
    }

    private void write(ThreeNodeCluster cluster, MemberId member, int client, int number) {
        String key = "m" + member + "-" + client + "-" + number;
        var _ = put(cluster, member, key).thenAccept(result -> {
            if (result instanceof Result.Failed(ApiError error)) {
                failed.add(key + ": " + error);
            } else {
                acknowledged.add(key);
                read(cluster, ThreeNodeCluster.ALL.get(number % 3), key);
            }
            if (!finished && cluster.running(member) != null) {
                write(cluster, member, client, number + 1);
            }
        });
    }

    /** Checks that a linearizable read sees an acknowledged key. */
    private void read(ThreeNodeCluster cluster, MemberId member, String key) {
        Node node = cluster.running(member);
        if (node != null) {
            EventLoop loop = cluster.loop(member);
            loop.execute(() -> node.replication.reads.barrier().await(loop, error -> {
                RangeQuery query = RangeQuery.of(key.getBytes(StandardCharsets.UTF_8));
                if (error == null && !node.maintenance.isClosing()) {
                    reads.incrementAndGet();
                    if (node.state.store.range(query).count() == 0) {
                        missing.add(key + " on " + member);
                    }
                }
            }));
        }
    }

    private void startLoad(ThreeNodeCluster cluster, MemberId member) {
        for (int client = 0; client < 4; client++) {
            write(cluster, member, client, acknowledged.size() * 1000);
        }
    }

    private void awaitWrites(String from) {
        long before = acknowledged.stream().filter(key -> key.startsWith(from)).count();
        ThreeNodeCluster.await(
                () -> acknowledged.stream().filter(key -> key.startsWith(from)).count() > before + 20);
    }

    @Test
    void no_write_fails_when_the_leader_is_partitioned() throws Exception {
        try (ThreeNodeCluster cluster = new ThreeNodeCluster(directory)) {
            ThreeNodeCluster.ALL.forEach(member -> startLoad(cluster, member));
            for (int round = 0; round < ROUNDS; round++) {
                MemberId leader = cluster.awaitLeader(null);
                cluster.network.isolate(leader);
                MemberId next = cluster.awaitLeader(leader);
                awaitWrites("m" + next);
                cluster.network.heal();
                awaitWrites("m" + leader);
            }
            finished = true;
            ThreeNodeCluster.await(() -> ThreeNodeCluster.ALL.stream()
                    .allMatch(
                            member -> cluster.node(member).replication.proposer.pendingWrites() == 0));
            assertAgreement(cluster);
            assertThat(failed).isEmpty();
            assertThat(missing).isEmpty();
            assertThat(reads.get()).isPositive();
        }
    }

    @Test
    void stopping_a_member_does_not_fail_writes_to_the_others() throws Exception {
        Random random = new Random(Long.getLong("nightjar.seed", 1));
        try (ThreeNodeCluster cluster = new ThreeNodeCluster(directory)) {
            ThreeNodeCluster.ALL.forEach(member -> startLoad(cluster, member));
            for (int round = 0; round < ROUNDS; round++) {
                MemberId leader = cluster.awaitLeader(null);
                MemberId stopped = random.nextInt(3) > 0 ? leader : ThreeNodeCluster.ALL.get(random.nextInt(3));
                cluster.stop(stopped);
                awaitWrites("m" + cluster.awaitLeader(stopped));
                cluster.start(stopped);
                startLoad(cluster, stopped);
                awaitWrites("m" + stopped);
            }
            finished = true;
            ThreeNodeCluster.await(() -> ThreeNodeCluster.ALL.stream()
                    .allMatch(
                            member -> cluster.node(member).replication.proposer.pendingWrites() == 0));
            assertAgreement(cluster);
            assertThat(failed).allMatch(failure -> failure.endsWith(": " + ApiError.STOPPED));
            assertThat(missing).isEmpty();
        }
    }

    @Test
    void health_check_passes_only_while_the_client_ports_are_open() throws Exception {
        try (ThreeNodeCluster cluster = new ThreeNodeCluster(directory)) {
            Node node = cluster.node(cluster.awaitLeader(null));
            NodeHealth health =
                    new NodeHealth(node.raft, node.replication.reads, node.state.registries, node.replication.commits);
            assertThat(health.linearizableRead().join()).isEqualTo("the member does not serve clients yet");
            assertThat(health.serializableRead().join()).as("liveness").isNull();

            health.onClientPortsOpening();
            var early = health.linearizableRead();
            health.onClientPortsOpen();
            assertThat(early.join()).isNull();

            health.onClientPortsClosing();
            assertThat(health.linearizableRead().join()).isEqualTo(ApiError.STOPPED.text());
        }
    }

    @Test
    void every_member_fails_its_health_check_while_heartbeats_pass_but_entries_do_not() throws Exception {
        try (ThreeNodeCluster cluster = new ThreeNodeCluster(directory)) {
            List<NodeHealth> members = ThreeNodeCluster.ALL.stream()
                    .map(cluster::node)
                    .map(node -> new NodeHealth(
                            node.raft, node.replication.reads, node.state.registries, node.replication.commits))
                    .toList();
            for (NodeHealth member : members) {
                member.onClientPortsOpening();
                member.onClientPortsOpen();
                assertThat(member.linearizableRead().join()).isNull();
            }
            cluster.network.block(PeerChannel.LOG);
            assertThat(put(cluster, cluster.awaitLeader(null), "key").join()).isInstanceOf(Result.Failed.class);

            for (NodeHealth member : members) {
                Polling.await()
                        .untilAsserted(
                                () -> assertThat(member.linearizableRead().join())
                                        .isEqualTo("writes are pending, but none is being committed"));
            }
            assertThat(commitLog.events())
                    .anyMatch(
                            event -> event.getKeyValuePairs().toString().contains("not been acknowledged by a quorum"));

            cluster.network.heal();
            members.forEach(member ->
                    ThreeNodeCluster.await(() -> member.linearizableRead().join() == null));
        }
    }
}
