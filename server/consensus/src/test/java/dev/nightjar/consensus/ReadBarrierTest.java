/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import dev.nightjar.consensus.Proposal.ProposalFailure;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests read barriers on followers and learners. */
class ReadBarrierTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(20);

    @TempDir
    Path directory;

    private static List<MemberId> followers(TestCluster cluster, MemberId leader) {
        List<MemberId> followers = cluster.members().stream()
                .filter(member -> !member.equals(leader))
                .toList();
        cluster.changes.awaitThat(() -> followers.stream()
                .allMatch(member ->
                        leader.equals(cluster.consensus(member).status().leader())));
        return followers;
    }

    /** Drops all heartbeats and entries, so that the leader cannot confirm its leadership. Its lease does not expire. */
    private static void muteLeader(TestCluster cluster, MemberId leader) throws Exception {
        cluster.propose(leader, "first").get(60, TimeUnit.SECONDS);
        cluster.awaitAgreement(1);
        cluster.network.filter((_, request) -> !(request instanceof AppendEntriesRequest));
    }

    @Test
    void follower_that_forms_a_quorum_with_the_leader_needs_no_heartbeats() throws Exception {
        try (TestCluster cluster = TestCluster.withoutElectionTimeout(directory, 3)) {
            MemberId leader = cluster.awaitLeader();
            muteLeader(cluster, leader);

            assertThat(cluster.consensus(cluster.otherThan(leader)).readBarrier(TIMEOUT))
                    .succeedsWithin(TIMEOUT);
            assertThatThrownBy(cluster.consensus(leader).readBarrier(TIMEOUT)::join)
                    .hasCauseInstanceOf(ConsensusException.class);
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {4, 5})
    void follower_in_a_larger_cluster_needs_the_heartbeats(int voters) throws Exception {
        try (TestCluster cluster = TestCluster.withoutElectionTimeout(directory, voters)) {
            MemberId leader = cluster.awaitLeader();
            muteLeader(cluster, leader);

            assertThatThrownBy(cluster.consensus(cluster.otherThan(leader)).readBarrier(TIMEOUT)::join)
                    .hasCauseInstanceOf(ConsensusException.class);
        }
    }

    @Test
    void learner_needs_the_heartbeats() throws Exception {
        try (TestCluster cluster = TestCluster.withoutElectionTimeout(directory, 3)) {
            MemberId leader = cluster.awaitLeader();
            MemberId learner = new MemberId(4);
            cluster.startJoiner(learner);
            cluster.consensus(leader).membership().addLearner(learner).get(60, TimeUnit.SECONDS);
            muteLeader(cluster, leader);

            assertThatThrownBy(cluster.consensus(learner).readBarrier(TIMEOUT)::join)
                    .hasCauseInstanceOf(ConsensusException.class);
        }
    }

    @Test
    void leader_shutdown_is_not_reported_as_a_local_shutdown() throws Exception {
        try (TestCluster cluster = TestCluster.withoutElectionTimeout(directory, 3)) {
            MemberId leader = cluster.awaitLeader();
            MemberId follower = followers(cluster, leader).getFirst();
            cluster.network.isolate(leader); // prevents a leadership transfer on shutdown
            Runnable reopen = cluster.network.reopenAction(leader);
            cluster.stop(leader);
            reopen.run();
            cluster.network.heal();

            Throwable failure = catchThrowable(cluster.consensus(follower).readBarrier(TIMEOUT)::join);

            assertThat(failure.getCause())
                    .isInstanceOfSatisfying(
                            ConsensusException.class,
                            e -> assertThat(e.failure()).isEqualTo(ProposalFailure.NOT_LEADER));
        }
    }

    @Test
    void barrier_pending_on_a_silent_leader_completes_under_the_next_leader() throws Exception {
        try (TestCluster cluster = TestCluster.withoutElectionTimeout(directory, 3)) {
            MemberId leader = cluster.awaitLeader();
            List<MemberId> followers = followers(cluster, leader);
            cluster.network.isolate(leader);
            List<CompletableFuture<Long>> barriers = followers.stream()
                    .map(member -> cluster.consensus(member).readBarrier(TIMEOUT))
                    .toList();

            cluster.network.reportExit(leader, followers);

            assertThat(barriers).allSatisfy(barrier -> assertThat(barrier).succeedsWithin(TIMEOUT));
        }
    }
}
