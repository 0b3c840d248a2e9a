/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus;

import static org.assertj.core.api.Assertions.assertThat;

import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteRequest;
import dev.nightjar.consensus.Membership.Members;
import dev.nightjar.consensus.Membership.MembershipException;
import dev.nightjar.consensus.Membership.MembershipFailure;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("full")
class MembershipTest {
    private static final MemberId ONE = new MemberId(1);
    private static final MemberId TWO = new MemberId(2);
    private static final MemberId THREE = new MemberId(3);

    @TempDir
    Path directory;

    private static void write(TestCluster cluster, MemberId leader, String prefix, int count) throws Exception {
        for (int i = 0; i < count; i++) {
            RecordingStateMachine.propose(cluster.consensus(leader), prefix + i)
                    .applied()
                    .get(60, TimeUnit.SECONDS);
        }
    }

    private static boolean tryWrite(TestCluster cluster, MemberId leader) throws Exception {
        try {
            return RecordingStateMachine.propose(cluster.consensus(leader), "after")
                            .applied()
                            .get(60, TimeUnit.SECONDS)
                    > 0;
        } catch (ExecutionException e) {
            return false;
        }
    }

    private static void await(CompletableFuture<Void> change) throws Exception {
        change.get(60, TimeUnit.SECONDS);
    }

    private static MembershipFailure failureOf(CompletableFuture<Void> change) throws Exception {
        MembershipFailure failure = outcomeOf(change);
        if (failure == null) {
            throw new AssertionError("did not fail");
        }
        return failure;
    }

    /** Waits for a change and returns its failure, or null if it succeeded. */
    private static @Nullable MembershipFailure outcomeOf(CompletableFuture<Void> change) throws Exception {
        try {
            change.get(60, TimeUnit.SECONDS);
            return null;
        } catch (ExecutionException e) {
            if (e.getCause() instanceof MembershipException cause) {
                return cause.failure();
            }
            throw e;
        }
    }

    @Test
    void single_member_grows_to_three_through_learners_and_survives_its_loss() throws Exception {
        try (TestCluster cluster = new TestCluster(directory, 1)) {
            cluster.awaitLeader();
            write(cluster, ONE, "a", 20);
            Membership membership = cluster.consensus(ONE).membership();
            assertThat(membership.members()).isEqualTo(new Members(List.of(ONE), List.of()));
            for (MemberId joiner : List.of(TWO, THREE)) {
                cluster.startJoiner(joiner);
                await(membership.addLearner(joiner));
                await(membership.addLearner(joiner));
                assertThat(membership.members().learners()).containsExactly(joiner);
                cluster.awaitAgreement(20);
                cluster.changes.awaitThat(
                        () -> cluster.consensus(joiner).status().isLearner());
                cluster.consensus(joiner).readBarrier(Duration.ofMinutes(1)).get(60, TimeUnit.SECONDS);
                await(cluster.addVoter(ONE, joiner));
                await(cluster.addVoter(ONE, joiner));
            }
            assertThat(membership.members().voters()).containsExactlyInAnyOrder(ONE, TWO, THREE);
            assertThat(membership.members().learners()).isEmpty();
            write(cluster, ONE, "b", 20);
            cluster.stop(ONE);
            MemberId leader = cluster.awaitLeader();
            write(cluster, leader, "c", 20);
            cluster.awaitAgreement(60);
            assertThat(cluster.consensus(leader).status().isLearner()).isFalse();
        }
    }

    @Test
    void read_barrier_needs_a_quorum_once_a_second_voter_is_added() throws Exception {
        try (TestCluster cluster = new TestCluster(directory, 1)) {
            cluster.awaitLeader();
            write(cluster, ONE, "a", 1);
            cluster.startJoiner(TWO);
            await(cluster.addVoter(ONE, TWO));
            cluster.consensus(ONE).readBarrier(Duration.ofMinutes(1)).get(60, TimeUnit.SECONDS);
            cluster.network.isolate(TWO);
            assertThat(cluster.consensus(ONE)
                            .readBarrier(Duration.ofMinutes(1))
                            .handle((_, failure) -> failure != null))
                    .succeedsWithin(Duration.ofSeconds(60))
                    .isEqualTo(true);
            cluster.network.heal();
            MemberId leader = cluster.awaitLeader();
            while (outcomeOf(cluster.consensus(leader).membership().remove(leader.equals(ONE) ? TWO : ONE)) != null) {
                leader = cluster.awaitLeader();
            }
            cluster.network.isolate(leader);
            write(cluster, leader, "alone", 1);
            cluster.consensus(leader).readBarrier(Duration.ofMinutes(1)).get(60, TimeUnit.SECONDS);
        }
    }

    @Test
    void unreachable_voter_is_rejected_and_the_cluster_stays_available() throws Exception {
        try (TestCluster cluster = new TestCluster(directory, 1)) {
            cluster.awaitLeader();
            Membership membership = cluster.consensus(ONE).membership();
            assertThat(failureOf(membership.promote(TWO, () -> false))).isEqualTo(MembershipFailure.NOT_CAUGHT_UP);
            await(membership.addLearner(THREE));
            assertThat(failureOf(membership.promote(THREE, () -> false))).isEqualTo(MembershipFailure.NOT_CAUGHT_UP);
            assertThat(membership.members()).isEqualTo(new Members(List.of(ONE), List.of(THREE)));
            await(membership.remove(THREE));
            await(membership.remove(THREE));
            assertThat(membership.members()).isEqualTo(new Members(List.of(ONE), List.of()));
            write(cluster, ONE, "a", 5);
        }
    }

    @Test
    @Timeout(60)
    void leader_recovers_after_losing_the_second_voter_while_adding_it() throws Exception {
        try (TestCluster cluster = TestCluster.withFastElections(directory, 1)) {
            MemberId firstMember = cluster.awaitLeader();
            write(cluster, firstMember, "a", 50);
            cluster.startJoiner(TWO);
            AtomicBoolean joint = new AtomicBoolean();
            Set<Long> ledTerms = ConcurrentHashMap.newKeySet();
            cluster.network.filter((_, request) -> {
                if (!(request instanceof AppendEntriesRequest append)) {
                    return true;
                }
                ledTerms.add(append.getTerm());
                if (append.getEntriesList().stream().anyMatch(entry -> entry.getOldPeersCount() > 0)) {
                    joint.set(true);
                }
                return !joint.get();
            });
            assertThat(failureOf(cluster.addVoter(firstMember, TWO))).isEqualTo(MembershipFailure.LEADERSHIP_LOST);
            // Votes still pass, so the member is elected again, and loses its quorum before it commits anything.
            cluster.changes.awaitThat(() -> ledTerms.size() >= 3);
            cluster.network.heal();
            while (!tryWrite(cluster, cluster.awaitLeader())) { // leadership may change again
                cluster.changes.awaitAny(Duration.ofMillis(1));
            }
            cluster.changes.awaitThat(() -> cluster.machine(TWO).commands().contains("after"));
        }
    }

    @Test
    void leader_that_loses_its_quorum_in_a_stable_configuration_keeps_its_term() throws Exception {
        try (TestCluster cluster = TestCluster.withFastElections(directory, 2)) {
            MemberId leader = cluster.awaitLeader();
            cluster.network.isolate(leader);
            cluster.changes.awaitThat(() -> !cluster.consensus(leader).status().isLeader());
            CompletableFuture<Long> proposedTerm = new CompletableFuture<>();
            cluster.network.filter((target, request) -> {
                if (!target.equals(leader) && request instanceof RequestVoteRequest preVote) {
                    proposedTerm.complete(preVote.getTerm());
                }
                return true;
            });
            assertThat(proposedTerm.get(60, TimeUnit.SECONDS))
                    .isEqualTo(cluster.consensus(leader).status().term() + 1);
        }
    }

    @Test
    void only_the_leader_changes_the_membership_one_change_at_a_time() throws Exception {
        try (TestCluster cluster = new TestCluster(directory, 3)) {
            MemberId leader = cluster.awaitLeader();
            write(cluster, leader, "a", 1);
            cluster.awaitAgreement(1);
            MemberId follower = cluster.members().stream()
                    .filter(m -> !m.equals(leader))
                    .findFirst()
                    .orElseThrow();
            assertThat(failureOf(cluster.consensus(follower).membership().remove(leader)))
                    .isEqualTo(MembershipFailure.NOT_LEADER);
            Membership membership = cluster.consensus(leader).membership();
            cluster.network.dropChannel(Transport.Channel.LOG);
            CompletableFuture<Void> first = membership.addLearner(new MemberId(9));
            cluster.changes.awaitThat(() -> !membership.members().learners().isEmpty());
            assertThat(failureOf(membership.addLearner(new MemberId(10)))).isEqualTo(MembershipFailure.BUSY);
            cluster.network.heal();
            await(first);
        }
    }

    @Test
    void learner_that_responds_but_falls_behind_is_not_promoted() throws Exception {
        try (TestCluster cluster = TestCluster.withFastElections(directory, 1)) {
            Membership membership = cluster.consensus(cluster.awaitLeader()).membership();
            cluster.startJoiner(TWO);
            await(membership.addLearner(TWO));
            cluster.changes.awaitThat(() -> membership.isCaughtUp(TWO));
            cluster.network.delayEntries(TWO, Duration.ofMinutes(10));
            write(cluster, ONE, "a", 1);
            cluster.changes.awaitThat(() -> !membership.isCaughtUp(TWO));

            assertThat(failureOf(membership.promote(TWO, () -> false))).isEqualTo(MembershipFailure.NOT_CAUGHT_UP);

            assertThat(membership.members()).isEqualTo(new Members(List.of(ONE), List.of(TWO)));
        }
    }

    /** The learner has the whole log, and its heartbeats and probes succeed. */
    @Test
    void learner_with_a_stalled_disk_is_not_promoted_and_can_be_removed() throws Exception {
        try (TestCluster cluster = TestCluster.withFastElections(directory, 1)) {
            Membership membership = cluster.consensus(cluster.awaitLeader()).membership();
            cluster.startJoiner(TWO);
            await(membership.addLearner(TWO));
            write(cluster, ONE, "a", 1);
            cluster.awaitAgreement(1);
            synchronized (cluster.disk(TWO).logMonitor()) {
                assertThat(failureOf(cluster.addVoter(ONE, TWO))).isEqualTo(MembershipFailure.NOT_CAUGHT_UP);
                write(cluster, ONE, "b", 1);
                await(membership.remove(TWO));
            }
        }
    }

    /** Heartbeats succeed, so JRaft alone would wait forever. With cancellation, the deadline is never reached. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    @Timeout(60)
    void promotion_that_stalls_ends_at_its_deadline_or_when_it_is_cancelled(boolean cancel) throws Exception {
        try (TestCluster cluster = cancel
                ? TestCluster.withoutElectionTimeout(directory, 1)
                : TestCluster.withFastElections(directory, 1)) {
            Membership membership = cluster.consensus(cluster.awaitLeader()).membership();
            cluster.startJoiner(TWO);
            await(membership.addLearner(TWO));
            write(cluster, ONE, "a", 1);
            cluster.awaitAgreement(1);
            AtomicBoolean probed = new AtomicBoolean();
            cluster.network.filterResponses((_, request) -> {
                boolean probe = request instanceof AppendEntriesRequest append
                        && append.getEntriesCount() == 0
                        && append.hasData();
                probed.compareAndSet(false, probe);
                return !probe;
            });

            assertThat(failureOf(cluster.addVoter(ONE, TWO, () -> cancel && probed.get())))
                    .isEqualTo(MembershipFailure.NOT_CAUGHT_UP);

            assertThat(membership.members()).isEqualTo(new Members(List.of(ONE), List.of(TWO)));
            cluster.network.heal();
            await(cluster.addVoter(ONE, TWO));
            write(cluster, ONE, "b", 1);
        }
    }

    @Test
    void sole_voter_does_not_serve_a_read_that_misses_what_a_learner_has_applied() throws Exception {
        try (TestCluster cluster = TestCluster.withoutElectionTimeout(directory, 1)) {
            Consensus leader = cluster.consensus(cluster.awaitLeader());
            cluster.startJoiner(TWO);
            await(leader.membership().addLearner(TWO));
            CompletableFuture<Long> barrier;
            synchronized (cluster.machine(ONE)) {
                var _ = cluster.propose(ONE, "a");
                cluster.machine(TWO).awaitCommands(1);
                barrier = leader.readBarrier(Duration.ofMinutes(1));
                assertThat(leader.readBarrier(Duration.ofMillis(200))).failsWithin(Duration.ofMinutes(1));
            }
            assertThat(barrier).succeedsWithin(Duration.ofMinutes(1));
            assertThat(cluster.network.barrierRequests(ONE)).isZero();
        }
    }

    @Test
    void leader_that_removes_itself_steps_down() throws Exception {
        try (TestCluster cluster = new TestCluster(directory, 3)) {
            MemberId old = cluster.awaitLeader();
            write(cluster, old, "a", 10);
            await(cluster.consensus(old).membership().remove(old));
            MemberId leader = cluster.awaitLeader(old);
            write(cluster, leader, "b", 10);
            assertThat(cluster.consensus(leader).membership().members().voters())
                    .hasSize(2)
                    .doesNotContain(old);
        }
    }
}
