/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteRequest;
import dev.nightjar.consensus.Proposal.ProposalFailure;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs workarounds against real JRaft nodes, where an upgrade of JRaft could otherwise disable them silently. */
@Tag("full")
@Timeout(180)
class WorkaroundsTest {

    private static final MemberId JOINER = new MemberId(9);

    @TempDir
    Path directory;

    private static void assertFails(CompletableFuture<Long> proposal, ProposalFailure expected) {
        assertThatThrownBy(proposal::get)
                .cause()
                .isInstanceOfSatisfying(
                        ConsensusException.class, e -> assertThat(e.failure()).isEqualTo(expected));
    }

    @Test
    void error_texts_distinguish_rejected_proposals_from_appended_ones() throws Exception {
        try (TestCluster cluster = new TestCluster(directory, 2)) {
            MemberId leader = cluster.awaitLeader();
            Consensus consensus = cluster.consensus(leader);
            cluster.propose(leader, "first").get();
            // A blocked apply thread reports no role changes, so that proposals get as far as JRaft.
            synchronized (cluster.machine(leader)) {
                var _ = cluster.propose(leader, "blocks");
                cluster.machine(cluster.otherThan(leader)).awaitCommands(2);
                cluster.network.isolate(leader);
                assertFails(cluster.propose(leader, "appended"), ProposalFailure.LEADERSHIP_LOST);
                assertFails(cluster.propose(leader, "on a follower"), ProposalFailure.NOT_LEADER);

                cluster.network.heal();
                cluster.changes.awaitThat(() -> consensus.status().isLeader()); // it has the longer log
                assertFails(cluster.propose(leader, "for the old term"), ProposalFailure.NOT_LEADER);
            }
        }
    }

    @Test
    void send_window_limits_the_bytes_to_one_follower_after_sends_and_after_responses() throws Exception {
        try (TestCluster cluster = TestCluster.withoutElectionTimeout(directory, 3)) {
            MemberId leader = cluster.awaitLeader();
            MemberId slow = cluster.otherThan(leader);
            String large = "x".repeat(300 << 10); // two of these fill the window
            long lastSmall = cluster.propose(leader, "first").get() + 10;
            cluster.awaitAgreement(1);
            AtomicLong lastSent = new AtomicLong();
            cluster.network.detectLossAfter(Duration.ofMinutes(10));
            cluster.network.filter((target, request) -> {
                if (target.equals(slow)
                        && request instanceof AppendEntriesRequest append
                        && append.getEntriesCount() > 0) {
                    lastSent.accumulateAndGet(append.getPrevLogIndex() + append.getEntriesCount(), Math::max);
                    return append.getData().size() < large.length();
                }
                return true;
            });

            synchronized (cluster.disk(slow).logMonitor()) { // withholds the acknowledgements
                for (int i = 0; i < 20; i++) {
                    cluster.propose(leader, i < 10 ? "small" : large).get();
                }
                cluster.changes.awaitThat(() -> lastSent.get() >= lastSmall + 2);
            }
            cluster.changes.awaitThat(() -> lastSent.get() > lastSmall + 3, Duration.ofMillis(500));

            assertThat(lastSent).hasValueLessThanOrEqualTo(lastSmall + 3);
        }
    }

    @Test
    void followers_learn_of_a_commit_without_a_heartbeat_and_before_the_leader_has_applied_it() throws Exception {
        try (TestCluster cluster = TestCluster.withoutElectionTimeout(directory, 2)) {
            MemberId leader = cluster.awaitLeader();
            cluster.network.dropChannel(Transport.Channel.CONTROL);
            synchronized (cluster.machine(leader)) {
                var _ = cluster.propose(leader, "last");
                cluster.machine(cluster.otherThan(leader)).awaitCommands(1);
            }
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {30, 300})
    void probes_do_not_grow_with_the_divergence_of_the_logs(int entries) throws Exception {
        try (TestCluster cluster = TestCluster.withoutElectionTimeout(directory, 3)) {
            MemberId first = cluster.awaitLeader();
            cluster.propose(first, "common").get();
            cluster.awaitAgreement(1);
            List<MemberId> others = cluster.members().stream()
                    .filter(member -> !member.equals(first))
                    .toList();
            cluster.network.isolate(first);
            for (int i = 0; i < entries; i++) {
                var _ = cluster.propose(first, "uncommitted");
            }
            MemberId second = others.getFirst();
            cluster.elect(second);
            for (int i = 0; i < entries; i++) {
                cluster.propose(second, "committed").get();
            }
            cluster.consensus(second).transferLeadership(others.getLast()).get();
            Set<Long> probedIndexes = ConcurrentHashMap.newKeySet();

            cluster.network.heal((target, request) -> {
                if (target.equals(first)
                        && request instanceof AppendEntriesRequest append
                        && append.getEntriesCount() == 0
                        && append.hasData()) {
                    probedIndexes.add(append.getPrevLogIndex());
                }
                return true;
            });
            cluster.awaitAgreement(1 + entries);

            assertThat(probedIndexes).hasSizeBetween(1, 4);
        }
    }

    @Test
    void leader_does_not_apply_a_committed_entry_before_its_own_sync() throws Exception {
        try (TestCluster cluster = TestCluster.withoutElectionTimeout(directory, 3)) {
            MemberId leader = cluster.awaitLeader();
            cluster.propose(leader, "first").get();
            cluster.awaitAgreement(1);
            CompletableFuture<Long> proposal;
            synchronized (cluster.disk(leader).logMonitor()) {
                proposal = cluster.propose(leader, "second");
                cluster.machine(cluster.otherThan(leader)).awaitCommands(2);
                assertThat(proposal).isNotDone();
            }
            proposal.get();
        }
    }

    @Test
    void member_that_started_as_a_learner_campaigns_after_its_promotion() throws Exception {
        try (TestCluster cluster = new TestCluster(directory, 1)) {
            MemberId leader = cluster.awaitLeader();
            cluster.startJoiner(JOINER);
            cluster.consensus(leader).membership().addLearner(JOINER).get();
            cluster.propose(leader, "first").get();
            cluster.awaitAgreement(1);
            cluster.stop(JOINER);
            cluster.startJoiner(JOINER);
            cluster.propose(leader, "second").get();
            cluster.awaitAgreement(2);
            cluster.addVoter(leader, JOINER).get();

            CompletableFuture<Void> campaigned = new CompletableFuture<>();
            cluster.network.filter((target, request) -> {
                if (target.equals(leader) && request instanceof RequestVoteRequest) {
                    campaigned.complete(null);
                }
                return false;
            });
            campaigned.get();
        }
    }

    @Test
    void new_voter_does_not_count_as_one_during_joint_consensus() throws Exception {
        try (TestCluster cluster = new TestCluster(directory, 1)) {
            MemberId leader = cluster.awaitLeader();
            cluster.startJoiner(JOINER);
            cluster.network.filter((_, request) -> !(request instanceof AppendEntriesRequest append)
                    || append.getEntriesList().stream()
                            .noneMatch(entry -> entry.getPeersCount() == 2 && entry.getOldPeersCount() == 0));
            var _ = cluster.addVoter(leader, JOINER);

            Membership joiner = cluster.consensus(JOINER).membership();
            cluster.changes.awaitThat(() -> joiner.members().voters().contains(JOINER));
            assertThat(joiner.isVoter()).isFalse();
        }
    }

    /** Repeats a race: the response to the first probe must arrive before JRaft starts to wait for it. */
    @Test
    void up_to_date_learner_is_promoted_on_an_idle_cluster() throws Exception {
        try (TestCluster cluster = TestCluster.withoutElectionTimeout(directory, 1)) {
            MemberId leader = cluster.awaitLeader();
            cluster.startJoiner(JOINER);
            for (int i = 0; i < 100; i++) {
                cluster.addVoter(leader, JOINER).get();
                cluster.consensus(leader).membership().remove(JOINER).get();
            }
        }
    }

    @Test
    void learner_is_promoted_although_a_round_trip_exceeds_the_election_timeout() throws Exception {
        try (TestCluster cluster = new TestCluster(directory, 2)) {
            MemberId leader = cluster.awaitLeader();
            Membership membership = cluster.consensus(leader).membership();
            cluster.startJoiner(JOINER);
            cluster.network.delay(JOINER, leader, TestCluster.ELECTION_TIMEOUT.plusMillis(500));

            cluster.addVoter(leader, JOINER).get();

            assertThat(membership.members().voters()).contains(JOINER);
        }
    }

    @Test
    void member_adopts_the_configuration_of_a_snapshot() throws Exception {
        try (TestCluster cluster = TestCluster.withoutElectionTimeout(directory, 1)) {
            MemberId leader = cluster.awaitLeader();
            cluster.consensus(leader).membership().addLearner(JOINER).get();
            for (int i = 0; i < 2; i++) {
                cluster.propose(leader, "command").get();
                cluster.consensus(leader).snapshot().get();
            }
            cluster.startJoiner(JOINER);
            cluster.changes.awaitThat(() -> cluster.consensus(JOINER).status().isLearner());
            assertThat(cluster.machine(JOINER).snapshotsLoaded()).isPositive();
        }
    }
}
