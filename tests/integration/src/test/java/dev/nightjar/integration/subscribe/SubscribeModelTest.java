/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.subscribe;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.Replicas;
import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.server.StartupException;
import dev.nightjar.testkit.ClusterSettings;
import dev.nightjar.testkit.LocalCluster;
import dev.nightjar.testkit.LocalMember;
import java.util.EnumSet;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks that a client which applies a subscription equals the store at every resume revision, on three voters and a
 * read replica in this JVM. Set {@code -Dnightjar.rounds=200} for a longer run. A failure prints its seed, which
 * repeats the steps but not their timing.
 */
@Tag("full")
class SubscribeModelTest {
    private static final Logger LOG = LoggerFactory.getLogger(SubscribeModelTest.class);
    private static final int ROUNDS = Integer.getInteger("nightjar.rounds", 2);

    /**
     * Leaves in-memory history for one bulk write, but not for two. Compaction affects only subscribers that have fallen
     * out of it.
     */
    private static final long MEMORY_BUDGET_BYTES = 116 << 20;

    @Test
    void copy_equals_the_store_through_cuts_compactions_and_failovers() throws StartupException {
        simulate(Seeds.seed(), 1);
    }

    @Test
    @Tag("fuzz")
    void copy_equals_the_store_for_many_seeds() throws StartupException {
        simulate(Seeds.seed() + 1, ROUNDS);
    }

    @Test
    void stalled_snapshot_lets_a_compaction_finish_and_starts_again() throws StartupException {
        try (LocalCluster cluster = start(1);
                Simulation simulation = new Simulation(cluster, Replicas.add(cluster), Seeds.seed())) {
            assertThat(simulation.stallSnapshot()).contains(Situation.RESET_IN_SNAPSHOT);
        }
    }

    private static LocalCluster start(int voters) throws StartupException {
        return LocalCluster.start(ClusterSettings.of(voters)
                .with("election-timeout", "500")
                .with("heartbeat-interval", "50")
                .with("snapshot-count", "50")
                .with("memory-budget-bytes", "" + MEMORY_BUDGET_BYTES)
                .with("max-txn-ops", "" + ModelWriter.MAX_TXN_OPS));
    }

    private static void simulate(long firstSeed, int rounds) throws StartupException {
        try (LocalCluster cluster = start(3)) {
            LocalMember replica = Replicas.add(cluster);
            for (long seed = firstSeed; seed < firstSeed + rounds; seed++) {
                LOG.info("seed {}", seed);
                try (Simulation simulation = new Simulation(cluster, replica, seed)) {
                    assertThat(simulation.run())
                            .containsAll(EnumSet.complementOf(EnumSet.of(Situation.RESET_IN_SNAPSHOT)));
                } catch (StartupException | RuntimeException | AssertionError e) {
                    throw new AssertionError(Seeds.replayCommand(SubscribeModelTest.class, seed), e);
                }
            }
        }
    }
}
