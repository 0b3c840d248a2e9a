/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
@Timeout(180)
class LeadershipTransferTest {

    @TempDir
    Path directory;

    @Test
    void transfer_waits_for_entries_that_take_several_election_timeouts() throws Exception {
        try (TestCluster cluster = new TestCluster(directory, 3)) {
            MemberId leader = cluster.awaitLeader();
            MemberId target = cluster.otherThan(leader);
            cluster.propose(leader, "probed").get();
            cluster.awaitAgreement(1);
            cluster.network.delayEntries(target, TestCluster.ELECTION_TIMEOUT.multipliedBy(3));
            cluster.propose(leader, "slow").get();

            cluster.consensus(leader).transferLeadership(target).get();

            assertThat(cluster.awaitLeader()).isEqualTo(target);
        }
    }

    @Test
    void target_wins_although_proposals_keep_arriving() throws Exception {
        try (TestCluster cluster = new TestCluster(directory, 3)) {
            MemberId leader = cluster.awaitLeader();
            MemberId target = cluster.otherThan(leader);
            cluster.propose(leader, "probed").get();
            cluster.awaitAgreement(1);
            cluster.network.delayEntries(target, TestCluster.ELECTION_TIMEOUT.plusSeconds(1));
            cluster.propose(leader, "first").get();

            CompletableFuture<Void> transfer = cluster.consensus(leader).transferLeadership(target);
            CompletableFuture<Long> proposal;
            do {
                cluster.changes.awaitThat(transfer::isDone, Duration.ofMillis(50));
                proposal = cluster.propose(leader, "next");
            } while (proposal.handle((_, failure) -> failure == null).get() && !transfer.isDone());

            transfer.get();
            assertThat(cluster.awaitLeader()).isEqualTo(target);
        }
    }

    @Test
    void writes_resume_if_the_target_does_not_campaign() throws Exception {
        try (TestCluster cluster = new TestCluster(directory, 3)) {
            MemberId leader = cluster.awaitLeader();
            MemberId target = cluster.otherThan(leader);
            cluster.consensus(target).setEligible(false);

            assertThatThrownBy(cluster.consensus(leader).transferLeadership(target)::get)
                    .hasCauseInstanceOf(ConsensusException.class);

            cluster.propose(cluster.awaitLeader(), "after").get();
        }
    }

    @Test
    void transfer_to_a_stopped_member_fails_without_interrupting_the_leader() throws Exception {
        try (TestCluster cluster = new TestCluster(directory, 3)) {
            MemberId leader = cluster.awaitLeader();
            MemberId target = cluster.otherThan(leader);
            cluster.stop(target);
            cluster.propose(leader, "missed").get();
            List<ConsensusStatus> before = cluster.machine(leader).changes();

            assertThatThrownBy(cluster.consensus(leader).transferLeadership(target)::get)
                    .hasCauseInstanceOf(ConsensusException.class);

            assertThat(cluster.machine(leader).changes()).isEqualTo(before);
        }
    }

    @Test
    void transfer_replaces_one_whose_target_is_still_catching_up() throws Exception {
        try (TestCluster cluster = TestCluster.withoutElectionTimeout(directory, 3)) {
            MemberId leader = cluster.awaitLeader();
            List<MemberId> followers = cluster.members().stream()
                    .filter(member -> !member.equals(leader))
                    .toList();
            cluster.network.delayEntries(followers.getFirst(), Duration.ofHours(1));
            cluster.propose(leader, "slow").get();
            CompletableFuture<Void> replaced = cluster.consensus(leader).transferLeadership(followers.getFirst());

            cluster.consensus(leader).transferLeadership(followers.getLast()).get();

            assertThatThrownBy(replaced::get).hasMessageContaining("replaced by another transfer");
        }
    }
}
