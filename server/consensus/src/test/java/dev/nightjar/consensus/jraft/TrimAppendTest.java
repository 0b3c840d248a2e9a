/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import static org.assertj.core.api.Assertions.assertThat;

import com.alipay.sofa.jraft.entity.EnumOutter.EntryType;
import com.alipay.sofa.jraft.entity.LogId;
import com.alipay.sofa.jraft.entity.RaftOutter.EntryMeta;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.google.protobuf.ByteString;
import org.junit.jupiter.api.Test;

class TrimAppendTest {
    /** Entries 11 to 14, of one to four bytes. */
    private static final AppendEntriesRequest REQUEST = AppendEntriesRequest.newBuilder()
            .setGroupId("g")
            .setServerId("s")
            .setPeerId("p")
            .setTerm(3)
            .setPrevLogIndex(10)
            .setPrevLogTerm(1)
            .setCommittedIndex(9)
            .addEntries(entry(1))
            .addEntries(entry(2))
            .addEntries(entry(3))
            .addEntries(entry(4))
            .setData(ByteString.copyFromUtf8("abbcccdddd"))
            .build();

    private static EntryMeta entry(int bytes) {
        return EntryMeta.newBuilder()
                .setTerm(2)
                .setType(EntryType.ENTRY_TYPE_DATA)
                .setDataLen(bytes)
                .build();
    }

    private static AppendEntriesRequest trimmed(long snapshotIndex) {
        return JraftNode.trimToSnapshot(REQUEST, new LogId(snapshotIndex, 2));
    }

    @Test
    void entries_covered_by_the_snapshot_are_trimmed() {
        AppendEntriesRequest trimmed = trimmed(12);
        assertThat(trimmed.getPrevLogIndex()).isEqualTo(12);
        assertThat(trimmed.getPrevLogTerm()).isEqualTo(2);
        assertThat(trimmed.getEntriesList()).containsExactly(entry(3), entry(4));
        assertThat(trimmed.getData().toStringUtf8()).isEqualTo("cccdddd");
    }

    @Test
    void request_fully_covered_by_the_snapshot_is_left_without_entries() {
        AppendEntriesRequest trimmed = trimmed(20);
        assertThat(trimmed.getPrevLogIndex()).isEqualTo(20);
        assertThat(trimmed.getEntriesCount()).isZero();
        assertThat(trimmed.getData().isEmpty()).isTrue();
        assertThat(trimmed.getCommittedIndex()).isEqualTo(9);
    }

    @Test
    void request_that_starts_after_the_snapshot_is_unchanged() {
        assertThat(trimmed(10)).isSameAs(REQUEST);
    }
}
