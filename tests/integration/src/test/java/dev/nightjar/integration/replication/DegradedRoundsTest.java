/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.replication;

import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.integration.support.faults.ProxiedCluster;
import dev.nightjar.testkit.ClusterSettings;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Runs {@link DegradedRound}s, each on a new cluster. Set {@code -Dnightjar.rounds=200} for a longer run. */
@Tag("faults")
class DegradedRoundsTest {
    static LongStream seeds() {
        long first = Seeds.seed();
        return LongStream.range(first, first + Integer.getInteger("nightjar.rounds", DegradedRound.ROUNDS_PER_CYCLE));
    }

    @ParameterizedTest
    @MethodSource("seeds")
    @Timeout(180)
    void cluster_stays_available_and_consistent_while_degraded(long seed) throws Exception {
        // The check needs seconds of stable connections.
        try (ProxiedCluster cluster =
                new ProxiedCluster(ClusterSettings.of(3).with("strict-reconfig-check", "false"))) {
            new DegradedRound(cluster, seed).run();
        }
    }
}
