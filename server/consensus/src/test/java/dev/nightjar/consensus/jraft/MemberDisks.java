/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.StateMachine;
import dev.nightjar.consensus.Transport;
import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.FileSystem.OpenMode;
import dev.nightjar.fs.ForwardingFileSystem;
import dev.nightjar.fs.testing.FaultyFileSystem;
import dev.nightjar.fs.testing.TestFileSystems;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;

/** The fault-injecting file systems of one member: one for the log and one for the vote file. */
public final class MemberDisks {
    private FaultyFileSystem log = new FaultyFileSystem();
    private FaultyFileSystem vote = new FaultyFileSystem();

    /** Starts a member on these file systems. */
    public Consensus start(ConsensusConfig config, StateMachine stateMachine, Transport transport) throws IOException {
        return JraftConsensus.start(mount(config, log, vote), stateMachine, transport);
    }

    /** Returns a configuration whose log is on {@code log} and whose vote file is on {@code vote}. Snapshots are real files. */
    static ConsensusConfig mount(ConsensusConfig config, FileSystem log, FileSystem vote) {
        FileSystem files = new ForwardingFileSystem(log) {
            private FileSystem mountOf(Path path) {
                if (!path.startsWith(config.snapshotDirectory())) {
                    return log;
                }
                String name = config.snapshotDirectory().relativize(path).toString();
                return name.matches("(temp|incoming|snapshot_).*") ? FileSystem.real() : vote;
            }

            @Override
            public List<String> list(Path directory) throws IOException {
                return directory.startsWith(config.snapshotDirectory())
                        ? FileSystem.real().list(Files.createDirectories(directory))
                        : log.list(directory);
            }

            @Override
            public void createDirectories(Path directory) throws IOException {
                mountOf(directory).createDirectories(directory);
            }

            @Override
            public void delete(Path path) throws IOException {
                mountOf(path).delete(path);
            }

            @Override
            public boolean exists(Path path) throws IOException {
                return path.equals(config.logDirectory())
                        || path.equals(config.snapshotDirectory())
                        || mountOf(path).exists(path);
            }

            @Override
            public FileHandle open(Path path, OpenMode mode) throws IOException {
                return mountOf(path).open(path, mode);
            }

            @Override
            public void rename(Path source, Path target) throws IOException {
                mountOf(source).rename(source, target);
            }

            @Override
            public void syncDirectory(Path directory) throws IOException {
                mountOf(directory).syncDirectory(directory);
            }
        };
        ConsensusConfig.Environment environment = config.environment();
        return new ConsensusConfig(
                config.self(),
                config.initialVoters(),
                config.logDirectory(),
                config.snapshotDirectory(),
                config.timing(),
                config.limits(),
                config.fsync(),
                new ConsensusConfig.Environment(
                        environment.nanoClock(), environment.logObserver(), TestFileSystems.of(files)));
    }

    /** Returns an object whose monitor blocks all I/O of the log. */
    public Object logMonitor() {
        return log;
    }

    /** Simulates a power failure, after which all I/O fails. */
    public void cutPower() {
        log.failNext(FaultyFileSystem.Fault.CRASH);
        vote.failNext(FaultyFileSystem.Fault.CRASH);
    }

    /** Recovers from {@link #cutPower}. The member must have been stopped. */
    public void restorePower(Random random) {
        log = log.crash(random);
        vote = vote.crash(random);
    }
}
