/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.fault;

import dev.nightjar.testkit.ClusterSettings;
import dev.nightjar.testkit.LocalCluster;
import dev.nightjar.verify.check.History;
import dev.nightjar.verify.driver.Seeds;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * {@link ClusterRound}s on three members in this JVM. {@code -Dnightjar.rounds=200} runs more of them. A failed round
 * prints the seed that replays it.
 */
class ClusterRoundsTest {
    private static final int ROUNDS_OF_CLUSTER = 5;

    private static final int ROUNDS = Integer.getInteger("nightjar.rounds", 8);

    private final long firstSeed = Seeds.seed();

    @Test
    @Timeout(value = 120, unit = TimeUnit.MINUTES)
    void whatever_happens_all_that_clients_are_told_fits_one_history() throws Exception {
        long end = firstSeed + ROUNDS;
        for (long seed = firstSeed; seed < end; seed = nextCluster(seed)) {
            rounds(seed, Math.min(end, nextCluster(seed)));
        }
    }

    private static long nextCluster(long seed) {
        return (seed / ROUNDS_OF_CLUSTER + 1) * ROUNDS_OF_CLUSTER;
    }

    /** In every second cluster whoever was away for a moment needs a snapshot. */
    private static boolean hasShortLog(long seed) {
        return seed / ROUNDS_OF_CLUSTER % 2 == 0;
    }

    private static void rounds(long firstSeed, long endSeed) throws Exception {
        ClusterSettings settings = ClusterSettings.of(3)
                .with("election-timeout", "" + ClusterRound.ELECTION_MILLIS)
                .with("snapshot-count", hasShortLog(firstSeed) ? "50" : "2000")
                .with("quota-backend-bytes", "" + Operator.QUOTA_BYTES)
                .with("max-request-bytes", "" + Operator.MAX_REQUEST_BYTES)
                .with("strict-reconfig-check", "false"); // it wants members to be well for seconds
        History history = new History();
        try (LocalCluster members = LocalCluster.start(settings);
                ClusterInProcess cluster = new ClusterInProcess(members)) {
            for (long seed = firstSeed; seed < endSeed; seed++) {
                new ClusterRound(ClusterRoundsTest.class, cluster, history, seed).run();
            }
        }
    }
}
