/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import static org.assertj.core.api.Assertions.assertThat;

import com.alipay.sofa.jraft.entity.RaftOutter.EntryMeta;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.google.protobuf.ByteString;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

final class BacklogTest {
    private long applied = 10;
    private final Backlog backlog = new Backlog(200, () -> applied);

    /** One entry of a hundred bytes. */
    private static AppendEntriesRequest entry(long index, long committedIndex) {
        return AppendEntriesRequest.newBuilder()
                .setPrevLogIndex(index - 1)
                .setCommittedIndex(committedIndex)
                .addEntries(EntryMeta.getDefaultInstance())
                .setData(ByteString.copyFrom(new byte[100]))
                .buildPartial();
    }

    @BeforeEach
    void fill() {
        backlog.add(entry(11, 10));
        backlog.add(entry(12, 10));
    }

    @Test
    void entries_are_refused_until_some_are_applied_and_the_leader_begins_again() {
        assertThat(backlog.admits(entry(13, 50))).isFalse();
        applied = 11;
        assertThat(backlog.admits(entry(14, 50))).isFalse();
        assertThat(backlog.admits(entry(13, 50).toBuilder()
                        .clearEntries()
                        .setData(ByteString.EMPTY)
                        .buildPartial()))
                .isTrue();
        assertThat(backlog.admits(entry(13, 50))).isTrue();
    }

    @Test
    void a_heartbeat_is_never_refused() {
        assertThat(backlog.admits(
                        entry(13, 50).toBuilder().clearEntries().clearData().buildPartial()))
                .isTrue();
    }

    @Test
    void after_a_refusal_only_commit_notifications_for_refused_entries_are_refused() {
        assertThat(backlog.admits(entry(13, 50))).isFalse();
        AppendEntriesRequest.Builder empty = AppendEntriesRequest.newBuilder();
        assertThat(backlog.admits(empty.setPrevLogIndex(13).buildPartial())).isFalse();
        assertThat(backlog.admits(empty.setPrevLogIndex(12).buildPartial())).isTrue();
    }

    @Test
    void the_entry_by_which_a_new_leader_commits_what_waits_is_taken() {
        assertThat(backlog.admits(entry(13, 10))).isTrue();
    }

    @Test
    void entries_in_place_of_what_waits_are_taken_and_count_instead() {
        assertThat(backlog.admits(entry(11, 50))).isTrue();
        backlog.add(entry(11, 50));
        assertThat(backlog.admits(entry(12, 50))).isTrue();
    }
}
