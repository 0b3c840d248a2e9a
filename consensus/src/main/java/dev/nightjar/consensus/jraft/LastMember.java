/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.entity.EnumOutter.EntryType;
import com.alipay.sofa.jraft.entity.LogEntry;
import com.alipay.sofa.jraft.entity.LogId;
import com.alipay.sofa.jraft.entity.PeerId;
import dev.nightjar.common.fs.FileSystem;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.LogObserver;
import dev.nightjar.consensus.log.LogOptions;
import dev.nightjar.consensus.log.LogRecord;
import dev.nightjar.consensus.log.SegmentedLog;
import dev.nightjar.consensus.log.StateFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * Makes a member the only one of its cluster, as if the others had been taken out by an entry at the end of its log. It
 * then leads as soon as it starts, and what lies before that entry counts as committed, as nobody can contradict. Used
 * by a thread that starts the member afterwards.
 */
final class LastMember {
    private LastMember() {}

    /** See {@link RaftFiles#forceNewCluster}. */
    static void make(ConsensusConfig config, List<ByteBuffer> commands) throws IOException {
        FileSystem files = config.environment().fileSystem();
        files.createDirectoriesDurably(config.snapshotDirectory());
        VoteStorage vote =
                VoteStorage.open(new StateFile(files, config.snapshotDirectory().resolve("vote"), true), failure -> {});
        LogOptions options = new LogOptions(
                config.limits().segmentBytes(),
                true,
                config.environment().nanoClock(),
                LogObserver.NONE,
                Runnable::run);
        files.createDirectoriesDurably(config.logDirectory());
        try (SegmentedLog log = SegmentedLog.open(files, config.logDirectory(), options, entry -> {})) {
            vote.check(log);
            SnapshotFiles.check(config.snapshotDirectory(), log.firstIndex());
            long snapshot = SnapshotFiles.latestIndex(config.snapshotDirectory());
            if (log.lastIndex() < snapshot) {
                // A snapshot of the leader's had just arrived.
                log.reset(snapshot + 1);
            }
            long term = vote.getTerm();
            if (term == 0) {
                return; // it has never heard of the others, nor they of it
            }
            log.append(entries(log.lastIndex() + 1, term, commands, PeerIds.peerOf(config.self())));
        }
    }

    /** The commands come first: if the power goes between them and the end, the member still waits for the others. */
    private static List<LogRecord> entries(long first, long term, List<ByteBuffer> commands, PeerId self) {
        List<LogRecord> entries = new ArrayList<>();
        for (ByteBuffer command : commands) {
            entries.add(new LogRecord(first + entries.size(), term, LogRecord.COMMAND, command));
        }
        LogEntry alone = new LogEntry(EntryType.ENTRY_TYPE_CONFIGURATION);
        alone.setId(new LogId(first + entries.size(), term));
        alone.setPeers(List.of(self));
        entries.add(LogStorageAdapter.toRecord(alone));
        return entries;
    }
}
