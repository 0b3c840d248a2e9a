/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.alipay.sofa.jraft.rpc.RpcRequests.InstallSnapshotRequest;
import dev.nightjar.consensus.Proposal.ProposalFailure;
import dev.nightjar.consensus.jraft.MemberDisks;
import dev.nightjar.consensus.jraft.RaftFiles;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
class ClusterTest {
    @TempDir
    Path directory;

    /** Proposes a command and waits until it is applied. */
    private static void write(TestCluster cluster, MemberId leader, String command) throws Exception {
        RecordingStateMachine.propose(cluster.consensus(leader), command)
                .applied()
                .get(60, TimeUnit.SECONDS);
    }

    private static List<String> writeMany(TestCluster cluster, MemberId leader, String prefix, int count)
            throws Exception {
        List<String> commands = new ArrayList<>();
        List<CompletableFuture<Long>> futures = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            commands.add(prefix + i);
            futures.add(RecordingStateMachine.propose(cluster.consensus(leader), prefix + i)
                    .applied());
        }
        for (CompletableFuture<Long> future : futures) {
            future.get(60, TimeUnit.SECONDS);
        }
        return commands;
    }

    @Test
    void three_members_elect_one_leader_and_apply_the_same_commands() throws Exception {
        try (TestCluster cluster = new TestCluster(directory, 3)) {
            MemberId leader = cluster.awaitLeader();
            List<String> commands = writeMany(cluster, leader, "c", 200);
            cluster.awaitAgreement(200);
            for (MemberId member : cluster.members()) {
                assertThat(cluster.machine(member).commands()).isEqualTo(commands);
                assertThat(cluster.consensus(member).status().leader()).isEqualTo(leader);
                assertThat(cluster.consensus(member).status().isLeader()).isEqualTo(member.equals(leader));
            }
            for (MemberId member : cluster.members()) {
                if (!member.equals(leader)) {
                    assertThatThrownBy(() -> write(cluster, member, "x"))
                            .hasRootCauseInstanceOf(ConsensusException.class)
                            .rootCause()
                            .satisfies(e -> assertThat(((ConsensusException) e).failure())
                                    .isEqualTo(ProposalFailure.NOT_LEADER));
                }
            }
        }
    }

    @Test
    void isolated_leader_is_replaced_without_losing_acknowledged_entries() throws Exception {
        try (TestCluster cluster = new TestCluster(directory, 3)) {
            MemberId oldLeader = cluster.awaitLeader();
            List<String> acknowledged = writeMany(cluster, oldLeader, "before", 50);
            cluster.network.isolate(oldLeader);
            RecordingStateMachine.TestProposal lost =
                    RecordingStateMachine.propose(cluster.consensus(oldLeader), "lost");
            MemberId leader = cluster.awaitLeader(oldLeader);
            acknowledged.addAll(writeMany(cluster, leader, "after", 50));
            assertThatThrownBy(() -> lost.applied().get(60, TimeUnit.SECONDS))
                    .hasCauseInstanceOf(ConsensusException.class)
                    .cause()
                    .satisfies(e ->
                            assertThat(((ConsensusException) e).failure()).isEqualTo(ProposalFailure.LEADERSHIP_LOST));
            cluster.network.heal();
            cluster.awaitAgreement(100);
            for (MemberId member : cluster.members()) {
                assertThat(cluster.machine(member).commands()).isEqualTo(acknowledged);
            }
        }
    }

    private static List<MemberId> others(TestCluster cluster, MemberId leader) {
        return cluster.members().stream()
                .filter(member -> !member.equals(leader))
                .toList();
    }

    @Test
    void exited_leader_is_replaced_before_the_election_timeout() throws Exception {
        try (TestCluster cluster = TestCluster.withoutElectionTimeout(directory, 3)) {
            MemberId oldLeader = cluster.awaitLeader();
            write(cluster, oldLeader, "before");
            cluster.awaitAgreement(1); // ensures that all members know the leader
            cluster.network.isolate(oldLeader);
            cluster.network.reportExit(oldLeader, others(cluster, oldLeader));

            write(cluster, cluster.awaitLeader(oldLeader), "after");
        }
    }

    @Test
    void leader_is_not_deposed_when_only_one_member_reports_its_exit() throws Exception {
        try (TestCluster cluster = new TestCluster(directory, 3)) {
            MemberId leader = cluster.awaitLeader();
            write(cluster, leader, "before");
            cluster.awaitAgreement(1); // a member that does not know the leader yet would grant the PreVote
            long term = cluster.consensus(leader).status().term();
            List<MemberId> one = others(cluster, leader).subList(0, 1);

            for (int i = 0; i < 20; i++) {
                cluster.network.reportExit(leader, one);
                write(cluster, leader, "meanwhile " + i);
            }
            assertThat(cluster.consensus(leader).status().isLeader()).isTrue();
            assertThat(cluster.consensus(leader).status().term()).isEqualTo(term);
        }
    }

    private static void snapshotAfter(TestCluster cluster, MemberId member, int commands) throws Exception {
        cluster.changes.awaitThat(() -> cluster.machine(member).commands().size() >= commands);
        cluster.consensus(member).snapshot().get(60, TimeUnit.SECONDS);
    }

    @Test
    void follower_with_a_newer_snapshot_than_the_leader_recovers_after_lost_responses() throws Exception {
        try (TestCluster cluster = new TestCluster(directory, 3)) {
            MemberId leader = cluster.awaitLeader();
            MemberId muted = others(cluster, leader).getFirst();
            List<String> commands = writeMany(cluster, leader, "heard", 20);
            cluster.awaitAgreement(20);
            cluster.network.cut(muted, leader);
            // In total, fewer entries than the leader sends without an acknowledgement.
            int batchSize = 5;
            for (int i = 1; i <= 4; i++) {
                int before = commands.size();
                commands.addAll(writeMany(cluster, leader, i + " unheard ", batchSize));
                // The log is truncated up to the previous snapshot. The muted follower has not seen the latest commit
                // yet.
                snapshotAfter(cluster, i <= 2 ? leader : muted, before);
            }
            cluster.network.heal();
            commands.addAll(writeMany(cluster, leader, "heard again", 20));
            cluster.awaitAgreement(commands.size());
            assertThat(cluster.machine(muted).commands()).isEqualTo(commands);
        }
    }

    @Test
    void follower_that_has_applied_more_than_the_leaders_snapshot_recovers_after_lost_responses() throws Exception {
        try (TestCluster cluster = TestCluster.withoutElectionTimeout(directory, 3)) {
            MemberId leader = cluster.awaitLeader();
            MemberId muted = others(cluster, leader).getFirst();
            List<String> commands = writeMany(cluster, leader, "heard", 20);
            cluster.awaitAgreement(20);
            cluster.network.detectLossAfter(Duration.ofSeconds(2));
            cluster.network.cut(muted, leader);
            for (int i = 1; i <= 4; i++) {
                commands.addAll(writeMany(cluster, leader, i + " unheard ", 5));
                if (i <= 2) {
                    snapshotAfter(cluster, leader, commands.size());
                }
            }
            CountDownLatch offered = new CountDownLatch(1);
            cluster.network.heal((_, request) -> {
                if (request instanceof InstallSnapshotRequest) {
                    offered.countDown();
                }
                return true;
            });
            offered.await();
            commands.addAll(writeMany(cluster, leader, "heard again", 5));
            cluster.awaitAgreement(commands.size());
            assertThat(cluster.machine(muted).commands()).isEqualTo(commands);
        }
    }

    @Test
    void isolated_leader_fails_read_barriers() throws Exception {
        try (TestCluster cluster = new TestCluster(directory, 3)) {
            MemberId oldLeader = cluster.awaitLeader();
            write(cluster, oldLeader, "c");
            cluster.consensus(oldLeader).readBarrier(Duration.ofMinutes(1)).get(60, TimeUnit.SECONDS);
            cluster.network.isolate(oldLeader);
            List<CompletableFuture<Long>> barriers = new ArrayList<>();
            do {
                barriers.add(cluster.consensus(oldLeader).readBarrier(Duration.ofMinutes(1)));
                cluster.changes.awaitAny(Duration.ofMillis(5));
            } while (cluster.consensus(oldLeader).status().isLeader());
            write(cluster, cluster.awaitLeader(oldLeader), "newer");
            // Checked before the partition ends, because a pending barrier would then go to the new leader and succeed.
            for (CompletableFuture<Long> barrier : barriers) {
                assertThatThrownBy(() -> barrier.get(60, TimeUnit.SECONDS))
                        .hasCauseInstanceOf(ConsensusException.class);
            }
        }
    }

    @Test
    void leader_that_can_send_but_not_receive_fails_read_barriers() throws Exception {
        try (TestCluster cluster = new TestCluster(directory, 3)) {
            MemberId oldLeader = cluster.awaitLeader();
            write(cluster, oldLeader, "c");
            for (MemberId other : cluster.members()) {
                cluster.network.cut(other, oldLeader);
            }
            assertThatThrownBy(() -> cluster.consensus(oldLeader)
                            .readBarrier(Duration.ofMinutes(1))
                            .get(60, TimeUnit.SECONDS))
                    .hasCauseInstanceOf(ConsensusException.class);
            MemberId leader = cluster.awaitLeader(oldLeader);
            write(cluster, leader, "d");
            cluster.network.heal();
            cluster.awaitAgreement(2);
        }
    }

    @Test
    void read_barrier_on_any_member_covers_every_acknowledged_entry() throws Exception {
        try (TestCluster cluster = new TestCluster(directory, 3)) {
            MemberId leader = cluster.awaitLeader();
            write(cluster, leader, "first");
            cluster.awaitAgreement(1); // a barrier fails at once on a follower that has not heard from the leader
            for (int i = 0; i < 50; i++) {
                write(cluster, leader, "c" + i);
                for (MemberId member : cluster.members()) {
                    cluster.consensus(member).readBarrier(Duration.ofMinutes(1)).get(60, TimeUnit.SECONDS);
                    assertThat(cluster.machine(member).commands()).contains("c" + i);
                }
            }
        }
    }

    @Test
    void readers_share_a_barrier() throws Exception {
        try (TestCluster cluster = new TestCluster(directory, 3)) {
            MemberId leader = cluster.awaitLeader();
            write(cluster, leader, "c");
            for (MemberId other : cluster.members()) {
                cluster.network.delay(leader, other, Duration.ofMillis(30));
            }
            List<CompletableFuture<Long>> barriers = new ArrayList<>();
            for (int i = 0; i < 500; i++) {
                barriers.add(cluster.consensus(leader).readBarrier(Duration.ofMinutes(1)));
            }
            for (CompletableFuture<Long> barrier : barriers) {
                barrier.get(60, TimeUnit.SECONDS);
            }
            assertThat(cluster.network.barrierRequests(leader)).isBetween(1L, barriers.size() - 1L);
        }
    }

    @Test
    void leadership_is_transferred() throws Exception {
        try (TestCluster cluster = new TestCluster(directory, 3)) {
            MemberId oldLeader = cluster.awaitLeader();
            write(cluster, oldLeader, "c");
            cluster.awaitAgreement(1);
            MemberId target = cluster.members().stream()
                    .filter(m -> !m.equals(oldLeader))
                    .findFirst()
                    .orElseThrow();
            cluster.consensus(oldLeader).transferLeadership(target).get(60, TimeUnit.SECONDS);
            assertThat(cluster.awaitLeader(oldLeader)).isEqualTo(target);
            write(cluster, target, "d");
            cluster.awaitAgreement(2);
            assertThatThrownBy(() -> cluster.consensus(oldLeader)
                            .transferLeadership(target)
                            .get(60, TimeUnit.SECONDS))
                    .hasCauseInstanceOf(ConsensusException.class);
        }
    }

    @Test
    @Timeout(60)
    void leadership_is_transferred_to_a_lagging_follower() throws Exception {
        try (TestCluster cluster = TestCluster.withoutElectionTimeout(directory, 3)) {
            MemberId oldLeader = cluster.awaitLeader();
            MemberId target = others(cluster, oldLeader).getFirst();
            cluster.network.delay(oldLeader, target, Duration.ofMillis(300));
            writeMany(cluster, oldLeader, "a", 20);
            cluster.consensus(oldLeader).transferLeadership(target).get(30, TimeUnit.SECONDS);
            assertThat(cluster.awaitLeader()).isEqualTo(target);
        }
    }

    @Test
    @Timeout(60)
    void follower_retries_a_snapshot_that_the_leader_cannot_read() throws Exception {
        try (TestCluster cluster = new TestCluster(directory, 3)) {
            MemberId leader = cluster.awaitLeader();
            MemberId lagging = others(cluster, leader).getFirst();
            MemberId other = others(cluster, leader).getLast();
            cluster.stop(lagging);
            for (int i = 1; i <= 3; i++) {
                writeMany(cluster, leader, i + "-", 20);
                snapshotAfter(cluster, leader, 20 * i);
                snapshotAfter(cluster, other, 20 * i);
            }
            Map<Path, Path> moved = new HashMap<>();
            for (MemberId member : List.of(leader, other)) {
                try (Stream<Path> saved = Files.walk(directory.resolve(member + "/snap"))) {
                    for (Path file :
                            saved.filter(path -> path.endsWith("commands")).toList()) {
                        moved.put(file, Files.move(file, directory.resolve("aside" + moved.size())));
                    }
                }
            }
            assertThat(moved).isNotEmpty();
            cluster.start(lagging);
            while (cluster.network.fileRequests() < 12) { // covers several attempts
                cluster.changes.awaitAny(Duration.ofMillis(5));
            }
            for (Map.Entry<Path, Path> file : moved.entrySet()) {
                // An older snapshot may have been retained only for a transfer in progress.
                if (Files.isDirectory(file.getKey().resolveSibling("."))) {
                    Files.move(file.getValue(), file.getKey());
                }
            }
            cluster.awaitAgreement(60);
            assertThat(cluster.machine(lagging).snapshotsLoaded()).isPositive();
        }
    }

    @Test
    void follower_behind_the_truncated_log_receives_a_snapshot() throws Exception {
        try (TestCluster cluster = new TestCluster(directory, 3)) {
            MemberId leader = cluster.awaitLeader();
            writeMany(cluster, leader, "a", 20);
            cluster.awaitAgreement(20);
            List<MemberId> others =
                    cluster.members().stream().filter(m -> !m.equals(leader)).toList();
            MemberId lagging = others.getFirst();
            MemberId other = others.getLast();
            // Stopped rather than isolated: this network drops messages silently, and InstallSnapshot has a one-hour
            // timeout.
            cluster.stop(lagging);
            for (int round = 0; round < 3; round++) {
                writeMany(cluster, leader, "b" + round + "-", 100);
                int written = cluster.machine(leader).commands().size();
                cluster.changes.awaitThat(
                        () -> cluster.machine(other).commands().size() == written);
                // Either of them may be the leader when the lagging member returns.
                cluster.consensus(leader).snapshot().get(60, TimeUnit.SECONDS);
                cluster.consensus(other).snapshot().get(60, TimeUnit.SECONDS);
            }
            cluster.start(lagging);
            writeMany(cluster, leader, "c", 20);
            cluster.awaitAgreement(340);
            assertThat(cluster.network.fileRequests())
                    .as("led by %s, then by %s", leader, cluster.awaitLeader())
                    .isPositive();
            assertThat(cluster.machine(lagging).snapshotsLoaded()).isPositive();
            cluster.changes.awaitThat(() -> cluster.transfers.stream()
                    .map(transfer -> transfer.split(" ", -1)[0])
                    .toList()
                    .containsAll(List.of(lagging.toString(), leader.toString())));
            assertThat(RaftFiles.listSnapshots(directory.resolve(lagging + "/snap")))
                    .hasSize(1);
            cluster.consensus(lagging).snapshot().get(60, TimeUnit.SECONDS);
            assertThat(RaftFiles.listSnapshots(directory.resolve(lagging + "/snap")))
                    .as("the downloaded snapshot is deleted once there is a newer one")
                    .hasSize(1);
            cluster.stop(lagging);
            cluster.start(lagging);
            cluster.awaitAgreement(340);
        }
    }

    @Test
    void cluster_recovers_after_a_full_restart() throws Exception {
        List<String> commands;
        Map<MemberId, MemberDisks> disks;
        try (TestCluster cluster = new TestCluster(directory, 3)) {
            disks = cluster.disks;
            MemberId leader = cluster.awaitLeader();
            commands = writeMany(cluster, leader, "a", 100);
            cluster.consensus(leader).snapshot().get(60, TimeUnit.SECONDS);
            commands.addAll(writeMany(cluster, leader, "b", 100));
        }
        try (TestCluster cluster = new TestCluster(directory, 3, disks)) {
            MemberId leader = cluster.awaitLeader();
            commands.addAll(writeMany(cluster, leader, "c", 10));
            cluster.awaitAgreement(210);
            for (MemberId member : cluster.members()) {
                assertThat(cluster.machine(member).commands()).isEqualTo(commands);
            }
        }
    }
}
