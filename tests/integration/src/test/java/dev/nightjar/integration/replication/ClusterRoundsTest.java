/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.replication;

import dev.nightjar.integration.support.check.History;
import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.integration.support.faults.ClusterRound;
import dev.nightjar.integration.support.faults.Fault;
import dev.nightjar.integration.support.faults.InProcessCluster;
import dev.nightjar.integration.support.faults.Operator;
import dev.nightjar.testkit.ClusterSettings;
import dev.nightjar.testkit.LocalCluster;
import java.util.List;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Runs {@link ClusterRound}s on three voters in this JVM, without and with read replicas. Set
 * {@code -Dnightjar.rounds=200} for a longer run. A failed round prints the seed that replays it.
 */
class ClusterRoundsTest {
    private static final int ROUNDS_PER_CLUSTER = 5;

    /** Consecutive seeds cycle through the faults, so by default each is injected at least once. */
    private static final int ROUNDS = Integer.getInteger("nightjar.rounds", Fault.values().length);

    private static final long FIRST_SEED = Seeds.seed(0);

    static Stream<List<Long>> seeds() {
        return seedsByCluster(ROUNDS);
    }

    static Stream<List<Long>> replicaSeeds() {
        return seedsByCluster(Math.ceilDiv(ROUNDS, 4));
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void client_histories_are_consistent_under_random_faults(List<Long> seeds) throws Exception {
        runRounds(seeds, 0);
    }

    @Tag("faults")
    @ParameterizedTest
    @MethodSource("replicaSeeds")
    void client_histories_on_read_replicas_are_consistent_under_random_faults(List<Long> seeds) throws Exception {
        runRounds(seeds, 2);
    }

    private static Stream<List<Long>> seedsByCluster(int rounds) {
        return LongStream.range(FIRST_SEED, FIRST_SEED + rounds)
                .boxed()
                .collect(Collectors.groupingBy(seed -> seed / ROUNDS_PER_CLUSTER, TreeMap::new, Collectors.toList()))
                .values()
                .stream();
    }

    /** Every second cluster truncates its log so early that a briefly absent member needs a Raft snapshot. */
    private static boolean hasShortLog(long seed) {
        return seed / ROUNDS_PER_CLUSTER % 2 == 0;
    }

    static ClusterSettings settings(boolean shortLog) {
        return ClusterSettings.of(3)
                .with("election-timeout", "" + ClusterRound.ELECTION_TIMEOUT_MILLIS)
                .with("snapshot-count", shortLog ? "50" : "2000")
                .with("quota-backend-bytes", "" + Operator.QUOTA_BYTES)
                .with("max-request-bytes", "" + Operator.MAX_REQUEST_BYTES)
                .with("strict-reconfig-check", "false"); // the check needs seconds of stable connections
    }

    private static void runRounds(List<Long> seeds, int replicas) throws Exception {
        History history = new History();
        try (LocalCluster members = LocalCluster.start(settings(hasShortLog(seeds.getFirst())));
                InProcessCluster cluster = new InProcessCluster(members)) {
            for (int i = 0; i < replicas; i++) {
                int _ = cluster.addReplica();
            }
            for (long seed : seeds) {
                new ClusterRound(ClusterRoundsTest.class, cluster, history, seed).run();
            }
        }
    }
}
