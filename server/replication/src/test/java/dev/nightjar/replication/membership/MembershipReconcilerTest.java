/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.membership;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.replication.Node;
import dev.nightjar.replication.ThreeNodeCluster;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.MemberChange;
import dev.nightjar.state.apply.Result;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(300)
final class MembershipReconcilerTest {
    @TempDir
    Path directory;

    /** The record of a removal can be delayed until a new leader has added the member back. */
    @Test
    void leader_recorded_as_removed_transfers_leadership_and_leaves_the_configuration() throws Exception {
        try (ThreeNodeCluster cluster = ThreeNodeCluster.withStableLeader(directory)) {
            MemberId removed = cluster.awaitLeader(null);
            Member member = Member.newBuilder().setID(removed.value()).build();
            CompletableFuture<Result> result = new CompletableFuture<>();
            cluster.node(removed)
                    .replication
                    .writes
                    .submit(
                            CommandType.MEMBER_CHANGE,
                            new MemberChange(MemberChange.Kind.REMOVE, member, 0).encode(),
                            result::complete);
            assertThat(result.get()).isInstanceOf(Result.MembersChanged.class);

            Node successor = cluster.node(cluster.awaitLeader(removed));
            ThreeNodeCluster.await(
                    () -> !successor.replication.consensus.membership().isRequired(removed));
        }
    }
}
