/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.replication;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.nightjar.integration.support.check.History;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.SmallDisk;
import dev.nightjar.integration.support.faults.ClusterRound;
import dev.nightjar.integration.support.faults.Fault;
import dev.nightjar.integration.support.faults.MultiProcessCluster;
import dev.nightjar.integration.support.faults.Operator;
import dev.nightjar.integration.support.faults.Recovery;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Runs {@link ClusterRound}s on server processes: three voters, and a read replica in the second half of the rounds.
 * Set {@code -Dnightjar.rounds=50} for a longer run. A failed round prints the seed that replays it.
 */
@ParameterizedClass(name = "{0}")
@MethodSource("dev.nightjar.integration.support.driver.ServerKind#selected()")
@Tag("faults")
class ProcessRoundsTest {
    private static final int ROUNDS = Integer.getInteger("nightjar.rounds", 4);
    /** Set it to 0 to replay a round that failed with the replica. */
    private static final int ROUNDS_BEFORE_REPLICA = Integer.getInteger("nightjar.rounds.before.replica", ROUNDS / 2);

    private static final int MEMBERS = 3;

    private static final String[] FLAGS = {
        "--election-timeout=" + ClusterRound.ELECTION_TIMEOUT_MILLIS,
        "--heartbeat-interval=" + ClusterRound.ELECTION_TIMEOUT_MILLIS / 10,
        "--snapshot-count=100", // so that a returning member needs a snapshot
        "--snapshot-catchup-entries=10",
        "--strict-reconfig-check=false", // the check needs seconds of stable connections
        "--quota-backend-bytes=" + Operator.QUOTA_BYTES,
        "--max-request-bytes=" + Operator.MAX_REQUEST_BYTES,
        "--compact-hash-check-time=1s",
        "--watch-progress-notify-interval=200ms",
        "-Dnightjar.test.segment-bytes=65536"
    };

    private final ServerKind kind;
    private final Path directory = FreshServer.newDirectory();
    private final History history = new History();

    /** By default, the rounds inject the faults that are signals, which {@link ClusterRoundsTest} can only simulate. */
    private final long firstSeed = Seeds.seed(List.of(Fault.values()).indexOf(Fault.KILL));

    ProcessRoundsTest(ServerKind kind) throws IOException {
        this.kind = kind;
    }

    @Test
    void client_histories_are_consistent_under_random_faults() throws Exception {
        try (Cluster processes = Cluster.startWithFaultInjection(kind, directory, MEMBERS, FLAGS)) {
            MultiProcessCluster cluster = new MultiProcessCluster(kind, processes);
            for (long seed = firstSeed; seed < firstSeed + ROUNDS; seed++) {
                if (seed == firstSeed + ROUNDS_BEFORE_REPLICA && kind.isNightjar()) {
                    int _ = processes.addReplica();
                }
                if (Seeds.generator(seed, -3).nextInt(3) == 0) {
                    compact(cluster);
                }
                new ClusterRound(ProcessRoundsTest.class, cluster, history, seed).run();
            }
        }
        FreshServer.deleteTree(directory);
    }

    @Test
    void client_histories_are_consistent_when_the_real_disk_of_the_leader_freezes_or_fills_up() throws Exception {
        assumeTrue(kind.isNightjar(), "etcd does not detect a frozen disk");
        assumeTrue(SmallDisk.isSupported(), "needs root on Linux");
        try (Cluster processes = Cluster.startWithFaultInjection(kind, directory, MEMBERS, FLAGS)) {
            MultiProcessCluster cluster = new MultiProcessCluster(kind, processes);
            int leader = processes.leader();
            new ClusterRound(ProcessRoundsTest.class, cluster, history, firstSeed)
                    .runPaced("frozen disk of member " + leader, Duration.ZERO, () -> {
                        cluster.freezeDisk(leader);
                        processes.server(leader).output().await("the member cannot write", Duration.ofMinutes(1));
                        new Recovery(cluster).awaitProgressOfMajority(cluster.others(leader));
                        cluster.recover();
                    });
            new ClusterRound(ProcessRoundsTest.class, cluster, history, firstSeed + 1)
                    .run(Fault.FULL_DISK, processes.leader());
        }
        FreshServer.deleteTree(directory);
    }

    /** Compacts the history of all previous rounds. */
    private void compact(MultiProcessCluster cluster) {
        if (history.revision() > 1) {
            try (ApiClient api =
                    new ApiClient(cluster.endpoint(cluster.running().getFirst()))) {
                api.compact(history.revision());
            }
            history.recordCompaction(history.revision());
        }
    }
}
