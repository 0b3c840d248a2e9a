/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import static org.assertj.core.api.Assertions.assertThat;

import com.alipay.sofa.jraft.entity.EnumOutter.EntryType;
import com.alipay.sofa.jraft.entity.RaftOutter.EntryMeta;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import dev.nightjar.consensus.MemberId;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

final class CommitNewsTest {
    private static final long TERM = 3;

    private final List<String> told = new ArrayList<>();
    private final AtomicInteger heartbeats = new AtomicInteger();
    private final CommitNews news = new CommitNews(
            (follower, message) -> told.add(follower + " has " + message.getPrevLogIndex() + " of term "
                    + message.getPrevLogTerm() + ", " + message.getCommittedIndex() + " committed, entries: "
                    + message.getEntriesCount() + ", data: " + message.hasData()),
            heartbeats::incrementAndGet);
    private final MemberId one = new MemberId(1);
    private final MemberId other = new MemberId(2);

    @Test
    void a_follower_that_has_all_entries_is_told_when_they_are_committed() {
        news.sent(one, entries(11, 12));
        news.answered(one, entries(11, 12), true);
        assertThat(told).isEmpty();
        news.committed(TERM, 12);
        assertThat(told).containsExactly(one + " has 12 of term 3, 12 committed, entries: 0, data: false");
        news.committed(TERM, 12);
        assertThat(told).as("once is enough").hasSize(1);
        assertThat(heartbeats).hasValue(0);
    }

    @Test
    void a_follower_that_answers_late_is_told_then_and_not_of_what_it_lacks() {
        news.sent(one, entries(11, 12));
        news.sent(other, entries(11, 12));
        news.committed(TERM, 15);
        assertThat(told).isEmpty();
        news.answered(one, entries(11, 12), true);
        news.answered(other, entries(11, 12), false);
        assertThat(told).containsExactly(one + " has 12 of term 3, 12 committed, entries: 0, data: false");
    }

    @Test
    void a_follower_that_matches_the_leader_is_notified_while_entries_are_in_flight() {
        news.sent(one, entries(11, 11));
        news.answered(one, entries(11, 11), true);
        news.sent(one, entries(12, 12));
        assertThat(told).as("the entries carry commit index 11").isEmpty();
        news.committed(TERM, 12);
        assertThat(told).containsExactly(one + " has 12 of term 3, 12 committed, entries: 0, data: false");
        news.answered(one, entries(12, 12), true);
        assertThat(told).hasSize(1);
    }

    @Test
    void a_follower_that_may_have_conflicting_entries_is_notified_only_of_what_it_acknowledged() {
        AppendEntriesRequest.Builder ofEarlierTerm = entries(11, 11).toBuilder();
        ofEarlierTerm.getEntriesBuilder(0).setTerm(TERM - 1);
        news.sent(one, ofEarlierTerm.build());
        news.answered(one, ofEarlierTerm.build(), true);
        news.sent(one, entries(12, 12));
        news.committed(TERM, 12);
        assertThat(told).containsExactly(one + " has 11 of term 2, 11 committed, entries: 0, data: false");
    }

    @Test
    void what_a_follower_had_in_another_term_does_not_count() {
        news.sent(one, entries(11, 12));
        news.answered(one, entries(11, 12), true);
        news.committed(TERM + 1, 12);
        assertThat(told).isEmpty();
    }

    @Test
    void heartbeats_tell_of_entries_that_are_no_commands() {
        news.sent(one, entries(11, 12));
        AppendEntriesRequest.Builder noCommand = entries(11, 11).toBuilder();
        noCommand.getEntriesBuilder(0).setType(EntryType.ENTRY_TYPE_CONFIGURATION);
        news.answered(one, noCommand.build(), true);
        assertThat(heartbeats).hasValue(1);
    }

    private static AppendEntriesRequest entries(long first, long last) {
        return AppendEntriesRequest.newBuilder()
                .setGroupId("group")
                .setServerId("leader")
                .setPeerId("follower")
                .setTerm(TERM)
                .setPrevLogIndex(first - 1)
                .setPrevLogTerm(TERM)
                .setCommittedIndex(first - 1)
                .addAllEntries(LongStream.rangeClosed(first, last)
                        .mapToObj(index -> EntryMeta.newBuilder()
                                .setTerm(TERM)
                                .setType(EntryType.ENTRY_TYPE_DATA)
                                .build())
                        .toList())
                .build();
    }
}
