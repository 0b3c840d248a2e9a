/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.bootstrap.datadir.UnusableFilesException;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.LeaseCommand;
import dev.nightjar.state.apply.Result;
import dev.nightjar.state.lease.Lease;
import dev.nightjar.state.lease.Lessor;
import java.nio.file.Path;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
@Timeout(120)
class SubmitAsLeaderTest {
    private static final long LEASE = 7;

    private static Result submit(Node node, CommandType type, LeaseCommand command) {
        CompletableFuture<Result> result = new CompletableFuture<>();
        node.replication.writes.submit(type, command.encode(), result::complete);
        return result.join();
    }

    private static Result expire(Node node, long term, LeaseCommand command) {
        CompletableFuture<Result> result = new CompletableFuture<>();
        node.replication.writes.submitAsLeader(term, CommandType.LEASE_EXPIRE, command.encode(), result::complete);
        return result.join();
    }

    @Test
    void expiry_takes_effect_only_in_the_term_and_on_the_leader_that_decided_it(@TempDir Path directory)
            throws UnusableFilesException {
        try (ThreeNodeCluster cluster = ThreeNodeCluster.withStableLeader(directory)) {
            MemberId first = cluster.awaitLeader(null);
            MemberId second = ThreeNodeCluster.ALL.get((ThreeNodeCluster.ALL.indexOf(first) + 1) % 3);
            Node deposed = cluster.node(first);
            Node successor = cluster.node(second);
            long oldTerm = deposed.raft.status().term();
            assertThat(submit(successor, CommandType.LEASE_GRANT, new LeaseCommand(LEASE, 600, Lessor.NO_TIME)))
                    .isInstanceOf(Result.Leased.class);
            Lease lease =
                    Objects.requireNonNull(successor.state.registries.lessor().find(LEASE));
            assertThat(lease.recordedMillis()).as("stamped by the leader").isNotNegative();
            LeaseCommand expiry = new LeaseCommand(LEASE, 0, lease.recordedMillis());

            deposed.replication.consensus.transferLeadership(second).join();
            ThreeNodeCluster.await(() -> successor.state.registries.lessor().leaderTerm() > oldTerm);
            long newTerm = successor.state.registries.lessor().leaderTerm();

            Result refused = new Result.Failed(ApiError.NOT_LEADER);
            assertThat(expire(deposed, oldTerm, expiry)).isEqualTo(refused);
            assertThat(expire(deposed, newTerm, expiry)).isEqualTo(refused);
            assertThat(expire(successor, oldTerm, expiry)).isEqualTo(refused);
            assertThat(expire(successor, newTerm, expiry)).isInstanceOf(Result.Leased.class);
        }
    }
}
