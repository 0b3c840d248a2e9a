/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteRequest;
import dev.nightjar.consensus.Proposal.ProposalFailure;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests read barriers on real JRaft nodes. */
@Timeout(180)
class ReadBarrierTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(20);

    /** Several times as long as a barrier takes, if it passes. */
    private static final Duration NEGATIVE_WAIT = Duration.ofMillis(500);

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

    /** Cuts all links between two groups of members. */
    private static void partition(TestCluster cluster, List<MemberId> minority, List<MemberId> majority) {
        minority.forEach(one -> majority.forEach(other -> {
            cluster.network.cut(one, other);
            cluster.network.cut(other, one);
        }));
    }

    /** Lets members that are cut off from their leader elect another one, and commit a write. */
    private static void writeOn(TestCluster cluster, List<MemberId> majority) throws Exception {
        cluster.elect(majority.getFirst());
        cluster.propose(majority.getFirst(), "newer").get();
    }

    private static void assertDoesNotPass(TestCluster cluster, MemberId member, Duration timeout) {
        assertThat(cluster.consensus(member).readBarrier(timeout))
                .as("the barrier of member %s", member)
                .failsWithin(TIMEOUT);
    }

    @Test
    void follower_that_forms_a_quorum_with_the_leader_is_its_own_confirmation() throws Exception {
        try (TestCluster cluster = TestCluster.withoutElectionTimeout(directory, 3)) {
            MemberId leader = cluster.awaitLeader();
            MemberId follower = followers(cluster, leader).getFirst();

            assertThat(cluster.consensus(follower).readBarrier(TIMEOUT)).succeedsWithin(TIMEOUT);

            assertThat(cluster.network.barrierRequests(follower)).isPositive();
            assertThat(cluster.network.barrierRequests(leader)).isZero();
        }
    }

    @Test
    void leadership_is_confirmed_only_in_its_term_and_by_a_quorum() throws Exception {
        try (TestCluster cluster = TestCluster.withoutElectionTimeout(directory, 3)) {
            MemberId leader = cluster.awaitLeader();
            Consensus deposed = cluster.consensus(leader);
            List<MemberId> majority = followers(cluster, leader);
            long term = deposed.status().term();
            assertThat(deposed.confirmLeadership(term, TIMEOUT)).succeedsWithin(TIMEOUT);

            partition(cluster, List.of(leader), majority);
            CompletableFuture<Boolean> pending = deposed.confirmLeadership(term, TIMEOUT);
            writeOn(cluster, majority);
            cluster.network.heal();

            assertThat(pending).failsWithin(TIMEOUT).withThrowableThat().withCauseInstanceOf(ConsensusException.class);
            assertThat(cluster.consensus(majority.getFirst()).confirmLeadership(term, TIMEOUT))
                    .isCompletedExceptionally();
        }
    }

    @Test
    void learner_is_served_only_while_the_leader_reaches_a_quorum() throws Exception {
        try (TestCluster cluster = TestCluster.withoutElectionTimeout(directory, 3)) {
            MemberId leader = cluster.awaitLeader();
            MemberId learner = new MemberId(4);
            cluster.startJoiner(learner);
            cluster.consensus(leader).membership().addLearner(learner).get();
            cluster.changes.awaitThat(() -> cluster.consensus(learner).status().leader() != null);
            assertThat(cluster.consensus(learner).readBarrier(TIMEOUT)).succeedsWithin(TIMEOUT);

            partition(cluster, List.of(leader, learner), followers(cluster, leader));

            assertDoesNotPass(cluster, learner, NEGATIVE_WAIT);
        }
    }

    /** The final configuration reaches the remaining voters, but too few acknowledgements reach the leader. */
    @ParameterizedTest
    @ValueSource(ints = {2, 4})
    void leader_that_is_being_removed_serves_no_stale_read(int voters) throws Exception {
        try (TestCluster cluster = TestCluster.withoutElectionTimeout(directory, voters)) {
            MemberId leader = cluster.awaitLeader();
            List<MemberId> majority = followers(cluster, leader).subList(0, voters / 2);
            List<MemberId> minority = Stream.concat(Stream.of(leader), cluster.members().stream())
                    .filter(member -> !majority.contains(member))
                    .distinct()
                    .toList();
            long term = cluster.consensus(leader).status().term();
            Set<MemberId> reached = ConcurrentHashMap.newKeySet();
            cluster.network.filterResponses((target, request) -> {
                boolean last = request instanceof AppendEntriesRequest append
                        && append.getTerm() == term
                        && append.getEntriesList().stream()
                                .anyMatch(
                                        entry -> entry.getPeersCount() == voters - 1 && entry.getOldPeersCount() == 0);
                if (last) {
                    reached.add(target);
                }
                return !last || minority.contains(target);
            });
            var _ = cluster.consensus(leader).membership().remove(leader);
            cluster.changes.awaitThat(() -> reached.containsAll(majority));
            partition(cluster, minority, majority);

            writeOn(cluster, majority);

            minority.forEach(member -> assertDoesNotPass(cluster, member, NEGATIVE_WAIT));
        }
    }

    /** The old leader's requests reach everybody, but it never sees a heartbeat or an entry of the later term. */
    @Test
    void deposed_leader_does_not_take_a_rejection_for_an_acknowledgement() throws Exception {
        try (TestCluster cluster = TestCluster.withoutElectionTimeout(directory, 5)) {
            MemberId leader = cluster.awaitLeader();
            List<MemberId> followers = followers(cluster, leader);
            List<MemberId> minority = List.of(leader, followers.getFirst());
            List<MemberId> majority = followers.subList(1, 4);
            cluster.propose(leader, "first").get();
            cluster.awaitAgreement(1);
            long term = cluster.consensus(leader).status().term();
            cluster.network.detectLossAfter(Duration.ofMinutes(10));
            Set<MemberId> withoutHeartbeats = ConcurrentHashMap.newKeySet();
            // JRaft sends no further heartbeat while one is in flight.
            cluster.network.filter((target, request) -> switch (request) {
                case AppendEntriesRequest append
                when append.getTerm() == term -> minority.contains(target) || !withoutHeartbeats.add(target);
                case AppendEntriesRequest _, RequestVoteRequest _ -> majority.contains(target);
                default -> true;
            });
            cluster.changes.awaitThat(() -> withoutHeartbeats.containsAll(majority));
            writeOn(cluster, majority);

            for (int i = 0; i < 2000; i++) {
                assertDoesNotPass(cluster, leader, Duration.ofMillis(1));
            }
            assertThat(cluster.consensus(leader).status().isLeader()).isTrue();
        }
    }

    @Test
    void failed_apply_releases_no_waiting_read() throws Exception {
        try (TestCluster cluster = TestCluster.withoutElectionTimeout(directory, 3)) {
            MemberId leader = cluster.awaitLeader();
            MemberId follower = followers(cluster, leader).getFirst();
            CompletableFuture<Long> barrier;
            synchronized (cluster.machine(follower)) {
                cluster.machine(follower).failNextBatch();
                cluster.propose(leader, "fails").get();
                barrier = cluster.consensus(follower).readBarrier(TIMEOUT);
                assertDoesNotPass(cluster, follower, NEGATIVE_WAIT);
            }

            assertThatThrownBy(barrier::join)
                    .cause()
                    .isInstanceOfSatisfying(
                            ConsensusException.class,
                            e -> assertThat(e.failure()).isEqualTo(ProposalFailure.STOPPED));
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
            cluster.network.detectLossAfter(TIMEOUT); // a request that is known to be lost fails its barrier
            cluster.network.isolate(leader);
            List<CompletableFuture<Long>> barriers = new ArrayList<>();
            for (MemberId member : followers) {
                long requests = cluster.network.barrierRequests(member);
                barriers.add(cluster.consensus(member).readBarrier(TIMEOUT));
                cluster.changes.awaitThat(() -> cluster.network.barrierRequests(member) > requests);
            }

            cluster.network.reportExit(leader, followers);

            assertThat(barriers).allSatisfy(barrier -> assertThat(barrier).succeedsWithin(TIMEOUT));
        }
    }
}
