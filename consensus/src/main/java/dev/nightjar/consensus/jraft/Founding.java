/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.entity.RaftOutter.SnapshotMeta;
import com.alipay.sofa.jraft.option.RaftOptions;
import com.alipay.sofa.jraft.storage.snapshot.Snapshot;
import com.alipay.sofa.jraft.storage.snapshot.local.LocalSnapshotMetaTable;
import dev.nightjar.common.fs.FileSystem;
import dev.nightjar.common.fs.OwnerOnlyFiles;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.LogObserver;
import dev.nightjar.consensus.log.LogOptions;
import dev.nightjar.consensus.log.SegmentedLog;
import dev.nightjar.consensus.log.StateFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/**
 * Makes the files of a member whose state machine has something from the beginning: a snapshot of entry 1, and a log
 * that goes on behind it. So a member that joins later gets all that from the snapshot. Used by the thread that makes a
 * member.
 */
final class Founding {
    private Founding() {}

    /** See {@link RaftFiles#bootstrap}. */
    static void found(ConsensusConfig config, RaftFiles.InitialState founder) throws IOException {
        Path directory = config.snapshotDirectory();
        Path snapshot = directory.resolve(Snapshot.JRAFT_SNAPSHOT_PREFIX + RaftFiles.BOOTSTRAP_INDEX);
        OwnerOnlyFiles.createDirectories(snapshot);
        founder.save(snapshot);
        LocalSnapshotMetaTable table = new LocalSnapshotMetaTable(new RaftOptions());
        SnapshotMeta.Builder meta = SnapshotMeta.newBuilder()
                .setLastIncludedIndex(RaftFiles.BOOTSTRAP_INDEX)
                .setLastIncludedTerm(RaftFiles.BOOTSTRAP_TERM);
        config.initialVoters()
                .forEach(voter -> meta.addPeers(PeerIds.peerOf(voter).toString()));
        table.setMeta(meta.build());
        try (Stream<Path> paths = Files.walk(snapshot)) {
            for (Path path : paths.toList()) {
                if (Files.isDirectory(path)) {
                    FileSystem.real().syncDirectory(path);
                } else if (!table.addFile(
                        snapshot.relativize(path).toString(), SnapshotFiles.describe(path, table.getMeta()))) {
                    throw new IOException("cannot add " + path + " to the snapshot");
                }
            }
        }
        OwnerOnlySnapshotWriter.prepareMetadata(snapshot);
        if (!table.saveToFile(
                snapshot.resolve(Snapshot.JRAFT_SNAPSHOT_META_FILE).toString())) {
            throw new IOException("cannot write the list of the snapshot's files in " + snapshot);
        }
        FileSystem.real().syncDirectory(snapshot);
        log(config);
    }

    private static void log(ConsensusConfig config) throws IOException {
        FileSystem files = config.environment().fileSystem();
        files.createDirectoriesDurably(config.snapshotDirectory());
        VoteStorage vote =
                VoteStorage.open(new StateFile(files, config.snapshotDirectory().resolve("vote"), true), failure -> {});
        if (!vote.setTermAndVotedFor(RaftFiles.BOOTSTRAP_TERM, PeerId.emptyPeer())) {
            throw new IOException("cannot write the vote in " + config.snapshotDirectory());
        }
        LogOptions options = new LogOptions(
                config.limits().segmentBytes(),
                true,
                config.environment().nanoClock(),
                LogObserver.NONE,
                Runnable::run);
        files.createDirectoriesDurably(config.logDirectory());
        try (SegmentedLog log = SegmentedLog.open(files, config.logDirectory(), options, entry -> {})) {
            log.reset(RaftFiles.BOOTSTRAP_INDEX + 1);
        }
        for (Path parent : List.of(config.logDirectory(), config.snapshotDirectory())) {
            FileSystem.real().syncDirectory(parent);
        }
    }
}
