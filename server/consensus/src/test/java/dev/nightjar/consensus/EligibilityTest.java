/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
@Timeout(120)
class EligibilityTest {
    @Test
    void ineligible_member_votes_but_neither_stays_nor_becomes_leader(@TempDir Path directory) throws Exception {
        try (TestCluster cluster = new TestCluster(directory, 3)) {
            MemberId old = cluster.awaitLeader();
            List<MemberId> others =
                    cluster.members().stream().filter(id -> !id.equals(old)).toList();
            cluster.consensus(others.getFirst()).setEligible(false);
            cluster.consensus(old).setEligible(false);
            assertThat(cluster.consensus(old).status().isLeader()).isFalse();

            MemberId leader = cluster.awaitLeader(old);
            assertThat(leader).isEqualTo(others.getLast());

            assertThatThrownBy(() ->
                            cluster.consensus(leader).transferLeadership(old).get(60, TimeUnit.SECONDS))
                    .hasCauseInstanceOf(ConsensusException.class);
            assertThat(cluster.awaitLeader()).isEqualTo(leader);
        }
    }
}
