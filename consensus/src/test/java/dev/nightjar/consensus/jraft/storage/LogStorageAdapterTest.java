/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.alipay.sofa.jraft.entity.EnumOutter.EntryType;
import com.alipay.sofa.jraft.entity.LogEntry;
import com.alipay.sofa.jraft.entity.PeerId;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.jraft.rpc.PeerIds;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.Test;

class LogStorageAdapterTest {

    @Test
    void configuration_entries_round_trip() {
        LogEntry entry = new LogEntry(EntryType.ENTRY_TYPE_CONFIGURATION);
        PeerId one = PeerIds.peerOf(new MemberId(0xfedcba9876543210L));
        PeerId two = PeerIds.peerOf(new MemberId(2));
        entry.setPeers(List.of(one, two));
        entry.setOldPeers(List.of(one));
        entry.setLearners(List.of(PeerIds.peerOf(new MemberId(3))));
        LogEntry read = new LogEntry(EntryType.ENTRY_TYPE_CONFIGURATION);
        LogStorageAdapter.decodeConfiguration(LogStorageAdapter.encodeConfiguration(entry), read);
        assertThat(read.getPeers()).isEqualTo(entry.getPeers());
        assertThat(read.getOldPeers()).isEqualTo(entry.getOldPeers());
        assertThat(read.getLearners()).isEqualTo(entry.getLearners());
        assertThat(read.getOldLearners()).isNull();
        assertThat(PeerIds.memberOf(one)).isEqualTo(new MemberId(0xfedcba9876543210L));
        assertThatThrownBy(() -> LogStorageAdapter.decodeConfiguration(ByteBuffer.wrap(new byte[] {'x'}), read))
                .isInstanceOf(IllegalArgumentException.class);
        assertThatThrownBy(() -> LogStorageAdapter.decodeConfiguration(
                        ByteBuffer.wrap("x\n\n\n".getBytes(StandardCharsets.UTF_8)), read))
                .isInstanceOf(IllegalArgumentException.class);
    }
}
