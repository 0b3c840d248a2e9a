/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import com.alipay.sofa.jraft.entity.RaftOutter.EntryMeta;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.google.protobuf.ByteString;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

final class ApplyBacklogTest {
    private long applied = 10;
    private final ApplyBacklog backlog = new ApplyBacklog(200, () -> applied);

    /** Returns a request with one entry of 100 bytes. */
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
    void entries_are_rejected_until_the_backlog_shrinks_and_the_leader_probes() {
        assertThat(backlog.admit(entry(13, 50))).isFalse();
        applied = 11;
        assertThat(backlog.admit(entry(14, 50))).isFalse();
        assertThat(backlog.admit(entry(13, 50).toBuilder()
                        .clearEntries()
                        .setData(ByteString.EMPTY)
                        .buildPartial()))
                .isTrue();
        assertThat(backlog.admit(entry(13, 50))).isTrue();
    }

    @Test
    void heartbeat_is_never_rejected() {
        assertThat(backlog.admit(
                        entry(13, 50).toBuilder().clearEntries().clearData().buildPartial()))
                .isTrue();
    }

    @Test
    void only_commit_notifications_that_cover_rejected_entries_are_rejected() {
        assertThat(backlog.admit(entry(13, 50))).isFalse();
        AppendEntriesRequest.Builder empty = AppendEntriesRequest.newBuilder();
        assertThat(backlog.admit(empty.setPrevLogIndex(13).buildPartial())).isFalse();
        assertThat(backlog.admit(empty.setPrevLogIndex(12).buildPartial())).isTrue();
    }

    @Test
    void new_leaders_first_entry_is_accepted_when_the_backlog_is_uncommitted() {
        assertThat(backlog.admit(entry(13, 10))).isTrue();
    }

    @Test
    void overwriting_entries_are_accepted_and_replace_the_backlog() {
        assertThat(backlog.admit(entry(11, 50))).isTrue();
        backlog.add(entry(11, 50));
        assertThat(backlog.admit(entry(12, 50))).isTrue();
    }
}
