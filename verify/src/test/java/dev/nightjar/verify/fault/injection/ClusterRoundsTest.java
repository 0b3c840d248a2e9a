/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.fault.injection;

import dev.nightjar.testkit.ClusterSettings;
import dev.nightjar.testkit.LocalCluster;
import dev.nightjar.verify.check.History;
import dev.nightjar.verify.driver.Seeds;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Runs {@link ClusterRound}s on three members in this JVM. Set {@code -Dnightjar.rounds=200} for a longer run. A failed
 * round prints the seed that replays it.
 */
class ClusterRoundsTest {
    private static final int ROUNDS_PER_CLUSTER = 5;

    private static final int ROUNDS = Integer.getInteger("nightjar.rounds", 8);

    private final long firstSeed = Seeds.seed();

    @Test
    @Timeout(value = 120, unit = TimeUnit.MINUTES)
    void client_histories_are_consistent_under_random_faults() throws Exception {
        long end = firstSeed + ROUNDS;
        for (long seed = firstSeed; seed < end; seed = nextClusterSeed(seed)) {
            runRounds(seed, Math.min(end, nextClusterSeed(seed)));
        }
    }

    private static long nextClusterSeed(long seed) {
        return (seed / ROUNDS_PER_CLUSTER + 1) * ROUNDS_PER_CLUSTER;
    }

    /** Every second cluster truncates its log so early that a briefly absent member needs a Raft snapshot. */
    private static boolean hasShortLog(long seed) {
        return seed / ROUNDS_PER_CLUSTER % 2 == 0;
    }

    private static void runRounds(long firstSeed, long endSeed) throws Exception {
        ClusterSettings settings = ClusterSettings.of(3)
                .with("election-timeout", "" + ClusterRound.ELECTION_TIMEOUT_MILLIS)
                .with("snapshot-count", hasShortLog(firstSeed) ? "50" : "2000")
                .with("quota-backend-bytes", "" + Operator.QUOTA_BYTES)
                .with("max-request-bytes", "" + Operator.MAX_REQUEST_BYTES)
                .with("strict-reconfig-check", "false"); // the check needs seconds of stable connections
        History history = new History();
        try (LocalCluster members = LocalCluster.start(settings);
                InProcessCluster cluster = new InProcessCluster(members)) {
            for (long seed = firstSeed; seed < endSeed; seed++) {
                new ClusterRound(ClusterRoundsTest.class, cluster, history, seed).run();
            }
        }
    }
}
