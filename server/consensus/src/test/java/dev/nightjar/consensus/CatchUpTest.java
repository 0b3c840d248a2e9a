/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.fs.testing.AlsoWithWindowsRules;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests a follower that is many megabytes behind. */
@AlsoWithWindowsRules
class CatchUpTest {
    private static final int MEBIBYTE = 1 << 20;

    @TempDir
    Path directory;

    private static void write(Consensus leader, int mebibytes) throws Exception {
        for (int i = 0; i < mebibytes; i++) {
            String command = Character.toString('a' + i).repeat(MEBIBYTE);
            RecordingStateMachine.propose(leader, command).applied().get(60, TimeUnit.SECONDS);
        }
    }

    private static MemberId followerOf(TestCluster cluster) {
        return new MemberId(cluster.awaitLeader().equals(new MemberId(1)) ? 2 : 1);
    }

    @Test
    @Tag("full")
    void snapshot_download_resumes_after_a_disconnect_and_a_restart() throws Exception {
        try (TestCluster cluster = TestCluster.withoutElectionTimeout(directory, 3)) {
            Consensus leader = cluster.consensus(cluster.awaitLeader());
            MemberId lagging = followerOf(cluster);
            cluster.stop(lagging);
            for (int i = 0; i < 2; i++) {
                write(leader, 5);
                leader.snapshot().get(60, TimeUnit.SECONDS);
            }
            cluster.network.limitFileBytes(7 * MEBIBYTE);
            cluster.start(lagging);
            cluster.changes.awaitThat(() -> cluster.network.fileBytes() >= 7 * MEBIBYTE);
            cluster.stop(lagging);

            cluster.network.limitFileBytes(Long.MAX_VALUE);
            cluster.start(lagging);
            cluster.awaitAgreement(10);
            assertThat(cluster.network.fileBytes()).isBetween(10L * MEBIBYTE, 13L * MEBIBYTE);

            write(leader, 1);
            cluster.awaitAgreement(11);
            cluster.consensus(lagging).snapshot().get(60, TimeUnit.SECONDS);
            assertThat(directory.resolve(lagging + "/snap/incoming")).doesNotExist();
        }
    }

    @Test
    @Tag("full")
    void follower_with_a_blocked_apply_thread_bounds_its_backlog() throws Exception {
        try (TestCluster cluster = TestCluster.withoutElectionTimeout(directory, 3)) {
            Consensus leader = cluster.consensus(cluster.awaitLeader());
            MemberId slow = followerOf(cluster);
            write(leader, 1);
            cluster.awaitAgreement(1);
            long before = leader.status().appliedIndex();

            synchronized (cluster.machine(slow)) { // blocks the apply thread
                write(leader, 20);
                cluster.changes.awaitThat(
                        () -> leader.membership().lastLogIndex(slow) > before + 5, Duration.ofSeconds(1));
                assertThat(leader.membership().lastLogIndex(slow)).isLessThanOrEqualTo(before + 5);
            }

            cluster.awaitAgreement(21);
        }
    }
}
