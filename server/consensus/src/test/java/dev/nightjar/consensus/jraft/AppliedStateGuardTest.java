/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import static org.assertj.core.api.Assertions.assertThat;

import com.alipay.sofa.jraft.entity.RaftOutter.EntryMeta;
import com.alipay.sofa.jraft.entity.RaftOutter.SnapshotMeta;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.InstallSnapshotRequest;
import com.google.protobuf.Message;
import dev.nightjar.consensus.StateMachine.Applied;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class AppliedStateGuardTest {
    /** The member is in term 4 and has applied entry 10 of term 3. */
    @ParameterizedTest
    @CsvSource({
        "5, 10, 3, true",
        "5, 9, 2, true",
        "5, 11, 5, true",
        "5, 10, 5, false",
        "5, 10, 2, false",
        "4, 8, 4, false",
        "5, 12, 2, false",
        "2, 12, 2, true", // a deposed leader may have conflicting entries
    })
    void current_leader_must_have_the_applied_entry(long leaderTerm, long index, long term, boolean admitted) {
        List<Message> requests = List.of(
                AppendEntriesRequest.newBuilder()
                        .setTerm(leaderTerm)
                        .setPrevLogIndex(index)
                        .setPrevLogTerm(term)
                        .buildPartial(),
                AppendEntriesRequest.newBuilder()
                        .setTerm(leaderTerm)
                        .setPrevLogIndex(index - 1)
                        .addEntries(EntryMeta.newBuilder().setTerm(term).buildPartial())
                        .buildPartial(),
                InstallSnapshotRequest.newBuilder()
                        .setTerm(leaderTerm)
                        .setMeta(SnapshotMeta.newBuilder()
                                .setLastIncludedIndex(index)
                                .setLastIncludedTerm(term))
                        .buildPartial());
        List<Throwable> stops = new ArrayList<>();
        AppliedStateGuard guard = new AppliedStateGuard(() -> new Applied(10, 3), () -> 4, stops::add);

        assertThat(requests).allMatch(request -> guard.admit(request) == admitted);
        assertThat(stops).hasSize(admitted ? 0 : requests.size());
    }
}
