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
import dev.nightjar.testkit.LocalCluster;
import java.util.function.LongFunction;
import org.junit.jupiter.api.Test;

/** Runs a fixed list of {@link ClusterRound}s on three voters and a read replica in this JVM. */
class ReplicaRoundsTest {
    private static final long FIRST_SEED = Seeds.seed(0);

    @Test
    void client_histories_on_a_read_replica_are_consistent_when_it_or_the_leader_fails() throws Exception {
        History history = new History();
        try (LocalCluster members = LocalCluster.start(ClusterRoundsTest.settings(true));
                InProcessCluster cluster = new InProcessCluster(members)) {
            int replica = cluster.addReplica();
            LongFunction<ClusterRound> round =
                    i -> new ClusterRound(ReplicaRoundsTest.class, cluster, history, FIRST_SEED + i);
            round.apply(0).runCatchUp(replica);
            round.apply(1).run(Fault.KILL, replica);
            round.apply(2).run(Fault.PAUSE, replica);
            round.apply(3).run(Fault.ISOLATED, members.leader());
        }
    }
}
