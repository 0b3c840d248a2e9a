/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.persistence;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.alipay.sofa.jraft.entity.EnumOutter.EntryType;
import com.alipay.sofa.jraft.entity.LogEntry;
import com.alipay.sofa.jraft.entity.PeerId;
import dev.nightjar.consensus.LogObserver;
import dev.nightjar.consensus.LostStateException;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.jraft.rpc.PeerIds;
import dev.nightjar.consensus.log.LogOptions;
import dev.nightjar.consensus.log.LogRecord;
import dev.nightjar.consensus.log.RaftLog;
import dev.nightjar.fs.testing.FaultyFileSystem;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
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

    @Test
    void entries_applied_before_a_restart_are_not_truncated() throws IOException {
        var options = new LogOptions(4096, true, System::nanoTime, LogObserver.NONE, Runnable::run);
        var listener = new LogStorageAdapter.ConfigurationListener() {
            @Override
            public void onConfigurationAppend(LogEntry entry) {}

            @Override
            public void onTruncate(long lastIndexKept) {}
        };
        try (RaftLog log = RaftLog.open(new FaultyFileSystem(), Path.of("wal"), options, _ -> {})) {
            for (int index = 1; index <= 3; index++) {
                log.append(List.of(new LogRecord(index, 1, LogRecord.COMMAND, ByteBuffer.allocate(1))));
            }
            List<Throwable> failures = new ArrayList<>();
            var durable = new LogStorageAdapter.DurableIndex(log::lastIndex, log::lastTerm);
            var storage = new LogStorageAdapter(log, List.of(), failures::add, listener, durable, 2);

            assertThat(storage.truncateSuffix(2)).isTrue();
            assertThat(storage.truncateSuffix(1)).isFalse();

            assertThat(log.lastIndex()).isEqualTo(2);
            assertThat(failures).singleElement().isInstanceOf(LostStateException.class);
        }
    }
}
