/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.fault.injection;

import dev.nightjar.testkit.ClusterSettings;
import dev.nightjar.testkit.LocalCluster;
import dev.nightjar.verify.check.History;
import dev.nightjar.verify.driver.Seeds;
import java.util.function.LongFunction;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Runs {@link ClusterRound}s on three voters in this JVM, without and with read replicas. Set
 * {@code -Dnightjar.rounds=200} for a longer run. A failed round prints the seed that replays it.
 */
@Tag("timing")
class ClusterRoundsTest {
    private static final int ROUNDS_PER_CLUSTER = 5;

    /** By default, the rounds inject crashes and partitions. A run of 20 injects every {@link Fault}. */
    private static final int ROUNDS = Integer.getInteger("nightjar.rounds", 8);

    /** Selects {@link Fault#KILL}. */
    private static final long DEFAULT_SEED = 7;

    private final long firstSeed = Seeds.seed(DEFAULT_SEED);

    @Test
    void client_histories_are_consistent_under_random_faults() throws Exception {
        long end = firstSeed + ROUNDS;
        for (long seed = firstSeed; seed < end; seed = nextClusterSeed(seed)) {
            runRounds(seed, Math.min(end, nextClusterSeed(seed)), 0);
        }
    }

    @Test
    void client_histories_on_read_replicas_are_consistent_under_random_faults() throws Exception {
        long end = firstSeed + Math.ceilDiv(ROUNDS, 4);
        for (long seed = firstSeed; seed < end; seed = nextClusterSeed(seed)) {
            runRounds(seed, Math.min(end, nextClusterSeed(seed)), 2);
        }
    }

    @Tag("soak")
    @Test
    void client_histories_on_a_read_replica_are_consistent_when_it_or_the_leader_fails() throws Exception {
        History history = new History();
        try (LocalCluster members = LocalCluster.start(settings(true));
                InProcessCluster cluster = new InProcessCluster(members)) {
            int replica = cluster.addReplica();
            LongFunction<ClusterRound> round =
                    i -> new ClusterRound(ClusterRoundsTest.class, cluster, history, firstSeed + i);
            round.apply(0).runCatchUp(replica);
            round.apply(1).run(Fault.KILL, replica);
            round.apply(2).run(Fault.PAUSE, replica);
            round.apply(3).run(Fault.ISOLATED, members.leader());
        }
    }

    private static long nextClusterSeed(long seed) {
        return (seed / ROUNDS_PER_CLUSTER + 1) * ROUNDS_PER_CLUSTER;
    }

    /** Every second cluster truncates its log so early that a briefly absent member needs a Raft snapshot. */
    private static boolean hasShortLog(long seed) {
        return seed / ROUNDS_PER_CLUSTER % 2 == 0;
    }

    private static ClusterSettings settings(boolean shortLog) {
        return ClusterSettings.of(3)
                .with("election-timeout", "" + ClusterRound.ELECTION_TIMEOUT_MILLIS)
                .with("snapshot-count", shortLog ? "50" : "2000")
                .with("quota-backend-bytes", "" + Operator.QUOTA_BYTES)
                .with("max-request-bytes", "" + Operator.MAX_REQUEST_BYTES)
                .with("strict-reconfig-check", "false"); // the check needs seconds of stable connections
    }

    private static void runRounds(long firstSeed, long endSeed, int replicas) throws Exception {
        History history = new History();
        try (LocalCluster members = LocalCluster.start(settings(hasShortLog(firstSeed)));
                InProcessCluster cluster = new InProcessCluster(members)) {
            for (int i = 0; i < replicas; i++) {
                int _ = cluster.addReplica();
            }
            for (long seed = firstSeed; seed < endSeed; seed++) {
                new ClusterRound(ClusterRoundsTest.class, cluster, history, seed).run();
            }
        }
    }
}
