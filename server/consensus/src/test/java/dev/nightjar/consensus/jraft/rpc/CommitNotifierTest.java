/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import com.alipay.sofa.jraft.entity.EnumOutter.EntryType;
import com.alipay.sofa.jraft.entity.RaftOutter.EntryMeta;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import dev.nightjar.consensus.MemberId;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

final class CommitNotifierTest {
    private static final long TERM = 3;

    private final List<String> notifications = new ArrayList<>();
    private final CommitNotifier notifier = new CommitNotifier(
            (follower, message) -> notifications.add(follower + " has " + message.getPrevLogIndex() + " of term "
                    + message.getPrevLogTerm() + ", " + message.getCommittedIndex() + " committed, entries: "
                    + message.getEntriesCount() + ", data: " + message.hasData()));
    private final MemberId one = new MemberId(1);
    private final MemberId other = new MemberId(2);

    @Test
    void idle_follower_is_forgotten_until_it_responds_again() {
        notifier.onResponse(one, entries(11, 12), true);
        notifier.onCommit(TERM, 10);
        notifier.onResponse(other, entries(11, 12), true);
        for (int i = 0; i < CommitNotifier.MAX_IDLE_COMMITS; i++) {
            notifier.onCommit(TERM, 10);
        }
        notifier.onCommit(TERM, 12);
        assertThat(notifications).singleElement().asString().startsWith(other + " has 12");
        notifier.onResponse(one, entries(11, 12), true);
        assertThat(notifications).hasSize(2);
    }

    @Test
    void up_to_date_follower_is_notified_once_on_commit() {
        notifier.onSent(one, entries(11, 12));
        notifier.onResponse(one, entries(11, 12), true);
        assertThat(notifications).isEmpty();
        notifier.onCommit(TERM, 12);
        assertThat(notifications).containsExactly(one + " has 12 of term 3, 12 committed, entries: 0, data: false");
        notifier.onCommit(TERM, 12);
        assertThat(notifications).as("no duplicate notification").hasSize(1);
    }

    @Test
    void late_follower_is_notified_on_response_of_only_the_entries_it_has() {
        notifier.onSent(one, entries(11, 12));
        notifier.onSent(other, entries(11, 12));
        notifier.onCommit(TERM, 15);
        assertThat(notifications).isEmpty();
        notifier.onResponse(one, entries(11, 12), true);
        notifier.onResponse(other, entries(11, 12), false);
        assertThat(notifications).containsExactly(one + " has 12 of term 3, 12 committed, entries: 0, data: false");
    }

    @Test
    void matching_follower_is_notified_while_entries_are_in_flight() {
        notifier.onSent(one, entries(11, 11));
        notifier.onResponse(one, entries(11, 11), true);
        notifier.onSent(one, entries(12, 12));
        assertThat(notifications).as("the entries carry commit index 11").isEmpty();
        notifier.onCommit(TERM, 12);
        assertThat(notifications).containsExactly(one + " has 12 of term 3, 12 committed, entries: 0, data: false");
        notifier.onResponse(one, entries(12, 12), true);
        assertThat(notifications).hasSize(1);
    }

    @Test
    void follower_with_possible_conflicts_is_notified_only_of_acknowledged_entries() {
        AppendEntriesRequest.Builder ofEarlierTerm = entries(11, 11).toBuilder();
        ofEarlierTerm.getEntriesBuilder(0).setTerm(TERM - 1);
        notifier.onSent(one, ofEarlierTerm.build());
        notifier.onResponse(one, ofEarlierTerm.build(), true);
        notifier.onSent(one, entries(12, 12));
        notifier.onCommit(TERM, 12);
        assertThat(notifications).containsExactly(one + " has 11 of term 2, 11 committed, entries: 0, data: false");
    }

    @Test
    void acknowledgements_from_an_earlier_term_are_ignored() {
        notifier.onSent(one, entries(11, 12));
        notifier.onResponse(one, entries(11, 12), true);
        notifier.onCommit(TERM + 1, 12);
        assertThat(notifications).isEmpty();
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
