/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.entity.EnumOutter.EntryType;
import com.alipay.sofa.jraft.entity.LogEntry;
import com.alipay.sofa.jraft.entity.LogId;
import com.alipay.sofa.jraft.entity.RaftOutter.SnapshotMeta;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.LogCorruptException;
import dev.nightjar.consensus.LogObserver;
import dev.nightjar.consensus.RaftLogCheck;
import dev.nightjar.consensus.StateMachine;
import dev.nightjar.consensus.jraft.persistence.LogStorageAdapter;
import dev.nightjar.consensus.jraft.persistence.SnapshotDirectory;
import dev.nightjar.consensus.jraft.persistence.SnapshotFiles;
import dev.nightjar.consensus.jraft.persistence.VoteStorage;
import dev.nightjar.consensus.jraft.rpc.PeerIds;
import dev.nightjar.consensus.log.LogOptions;
import dev.nightjar.consensus.log.LogRecord;
import dev.nightjar.consensus.log.RaftLog;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.ReadOnlyFileSystem;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Creates, inspects and modifies the Raft log, vote file and snapshots of a member that is not running. */
public final class RaftFiles {
    private RaftFiles() {}

    /** The entry that represents a bootstrapped member's initial state. Later entries have higher indexes and terms. */
    public record Origin(long index, long term) {
        /** For a cluster that continues no other. */
        public static final Origin FIRST = new Origin(1, 1);
    }

    /** The state with which a new cluster starts. */
    @FunctionalInterface
    public interface InitialState {
        /** Saves the state into an existing empty directory, in the format of {@link StateMachine#saveSnapshot}. */
        void save(Path directory) throws IOException;
    }

    /**
     * Creates the files of a member of a new cluster: a snapshot of {@code state} at {@code origin}, and an
     * empty log that starts after it. Members that join later receive the initial state as a snapshot. All initial
     * members must be bootstrapped with the same origin, state and voters.
     *
     * @param minTerm the member's current term if it exceeds that of the origin; it may differ between members
     */
    public static void bootstrap(ConsensusConfig config, Origin origin, long minTerm, InitialState state)
            throws IOException {
        Path snapshot = SnapshotFiles.path(config.snapshotDirectory(), origin.index());
        FileSystem files = config.environment().fileSystem();
        files.createDirectories(snapshot);
        state.save(snapshot);
        SnapshotMeta.Builder meta =
                SnapshotMeta.newBuilder().setLastIncludedIndex(origin.index()).setLastIncludedTerm(origin.term());
        config.initialVoters()
                .forEach(voter -> meta.addPeers(PeerIds.peerOf(voter).toString()));
        SnapshotFiles.writeMetadata(files, snapshot, meta.build());

        persistTerm(config, openVote(config), Math.max(minTerm, origin.term()));
        try (RaftLog log = openLog(config)) {
            log.reset(origin.index() + 1);
        }
        files.syncDirectory(config.logDirectory());
        files.syncDirectory(config.snapshotDirectory());
    }

    /**
     * Makes a member the only voter of its cluster by appending a configuration entry, like etcd's
     * {@code --force-new-cluster}. On its next start it elects itself and commits its entire log. The other members
     * must never be started again, because they could form a quorum without it.
     *
     * <p>The entries get a new term, because other members may have different entries of the old term at the same
     * indexes.
     *
     * @param commands appended before the configuration entry, so that a crash cannot make the member the only voter
     *     without these commands in its log
     */
    public static void forceNewCluster(ConsensusConfig config, long minTerm, List<ByteBuffer> commands)
            throws IOException {
        VoteStorage vote = openVote(config);
        try (RaftLog log = openLog(config)) {
            vote.check(log);
            SnapshotFiles.check(config.snapshotDirectory(), log.firstIndex());
            long snapshotIndex = SnapshotFiles.latestIndex(config.snapshotDirectory());
            if (log.lastIndex() < snapshotIndex) {
                log.reset(snapshotIndex + 1); // the member stopped while installing a snapshot
            }
            if (vote.getTerm() == 0) {
                return; // the member has never been in contact with the cluster
            }
            long term = Math.max(minTerm, vote.getTerm() + 1);
            persistTerm(config, vote, term);
            long nextIndex = log.lastIndex() + 1;
            List<LogRecord> records = new ArrayList<>();
            for (ByteBuffer command : commands) {
                records.add(new LogRecord(nextIndex++, term, LogRecord.COMMAND, command));
            }
            LogEntry configuration = new LogEntry(EntryType.ENTRY_TYPE_CONFIGURATION);
            configuration.setId(new LogId(nextIndex, term));
            configuration.setPeers(List.of(PeerIds.peerOf(config.self())));
            records.add(LogStorageAdapter.toRecord(configuration));
            log.append(records);
        }
    }

    /** Returns a member's current term, or 0 if it has none. Modifies nothing. */
    public static long readTerm(Path snapshotDirectory) throws IOException {
        return VoteStorage.open(new ReadOnlyFileSystem(FileSystem.real()), snapshotDirectory, false, () -> 0)
                .getTerm();
    }

    /** Raises a member's current term, unless it is at least {@code minTerm}. */
    public static void raiseTerm(ConsensusConfig config, long minTerm) throws IOException {
        VoteStorage vote = openVote(config);
        if (vote.getTerm() > 0) { // a missing file must stay missing, so that the start reports it
            persistTerm(config, vote, minTerm);
        }
    }

    private static void persistTerm(ConsensusConfig config, VoteStorage vote, long term) throws IOException {
        if (!vote.persistTerm(term)) {
            throw new IOException("cannot write the vote file in " + config.snapshotDirectory());
        }
    }

    private static VoteStorage openVote(ConsensusConfig config) throws IOException {
        FileSystem files = config.environment().fileSystem();
        files.createDirectoriesDurably(config.snapshotDirectory());
        return VoteStorage.open(files, config.snapshotDirectory(), true, () -> 0);
    }

    private static RaftLog openLog(ConsensusConfig config) throws IOException {
        FileSystem files = config.environment().fileSystem();
        files.createDirectoriesDurably(config.logDirectory());
        LogOptions options = new LogOptions(
                config.limits().segmentBytes(),
                true,
                config.environment().nanoClock(),
                LogObserver.NONE,
                Runnable::run);
        return RaftLog.open(files, config.logDirectory(), options, _ -> {});
    }

    /**
     * Returns the snapshots in a directory, which need not exist, oldest first. Each holds what the state machine
     * saved.
     */
    public static List<Path> listSnapshots(Path directory) throws IOException {
        return SnapshotFiles.list(directory);
    }

    /** Returns whether a member creates an entry of this name in its snapshot directory. */
    public static boolean isOwnSnapshotName(String name) {
        return SnapshotDirectory.isOwnName(name);
    }

    /**
     * Checks that the latest snapshot is complete and covers all entries before the log. Modifies nothing.
     *
     * @param directory the snapshot directory, which need not exist
     * @param firstIndex the log's first index, or 1 if there is no log
     * @throws IOException naming the missing or modified file
     */
    public static void checkSnapshots(Path directory, long firstIndex) throws IOException {
        SnapshotFiles.check(directory, firstIndex);
    }

    /**
     * Checks the log, whose directory must exist, and the vote file. Modifies nothing.
     *
     * @throws LogCorruptException if the log has corruption that a crash cannot explain
     * @throws IOException if a file is missing or unreadable, or the vote file does not match the log
     */
    public static RaftLogCheck checkLog(Path logDirectory, Path snapshotDirectory) throws IOException {
        VoteStorage vote =
                VoteStorage.open(new ReadOnlyFileSystem(FileSystem.real()), snapshotDirectory, false, () -> 0);
        List<RaftLogCheck.Repair> repairs = new ArrayList<>();
        try (RaftLog log = RaftLog.check(logDirectory, repairs::add)) {
            vote.check(log);
            LogRecord last = log.read(log.lastIndex());
            return new RaftLogCheck(
                    log.firstIndex(), log.lastIndex(), last == null ? 0 : last.term(), List.copyOf(repairs));
        }
    }
}
