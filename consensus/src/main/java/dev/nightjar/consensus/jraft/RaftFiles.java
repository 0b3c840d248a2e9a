/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import dev.nightjar.common.fs.FileSystem;
import dev.nightjar.common.fs.ReadOnlyFileSystem;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.LogCheck;
import dev.nightjar.consensus.StateMachine;
import dev.nightjar.consensus.log.SegmentedLog;
import dev.nightjar.consensus.log.StateFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Creates, inspects and modifies the Raft log, vote file and snapshots of a member that is not running. */
public final class RaftFiles {
    /** The index of the entry that represents a bootstrapped member's initial state. */
    public static final long BOOTSTRAP_INDEX = 1;

    /** The term of that entry. */
    public static final long BOOTSTRAP_TERM = 1;

    private RaftFiles() {}

    /** The state with which a new cluster starts. */
    @FunctionalInterface
    public interface InitialState {
        /** Saves the state into an existing empty directory, in the format of {@link StateMachine#saveSnapshot}. */
        void save(Path directory) throws IOException;
    }

    public static void bootstrap(ConsensusConfig config, InitialState state) throws IOException {
        Founding.found(config, state);
    }

    public static void forceNewCluster(ConsensusConfig config, List<ByteBuffer> commands) throws IOException {
        LastMember.make(config, commands);
    }

    public static List<Path> listSnapshots(Path directory) throws IOException {
        return SnapshotFiles.list(directory);
    }

    /** See {@link RaftFiles#checkSnapshots}. */
    public static void checkSnapshots(Path directory, long firstIndex) throws IOException {
        SnapshotFiles.check(directory, firstIndex);
    }

    /** See {@link RaftFiles#checkLog}. */
    public static LogCheck checkLog(Path logDirectory, Path snapshotDirectory) throws IOException {
        List<LogCheck.Repair> repairs = new ArrayList<>();
        FileSystem voteFiles = new ReadOnlyFileSystem(FileSystem.real());
        VoteStorage vote =
                VoteStorage.open(new StateFile(voteFiles, snapshotDirectory.resolve("vote"), false), failure -> {});
        try (SegmentedLog log = SegmentedLog.check(logDirectory, repairs::add)) {
            vote.check(log);
            return new LogCheck(log.firstIndex(), log.lastIndex(), List.copyOf(repairs));
        }
    }
}
