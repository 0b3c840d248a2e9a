/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.LogObserver;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Proposal;
import dev.nightjar.consensus.RecordingStateMachine;
import dev.nightjar.consensus.Transport;
import dev.nightjar.fs.testing.FaultyFileSystem;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SnapshotTest {
    private static final MemberId SELF = new MemberId(7);

    @TempDir
    Path directory;

    private final FaultyFileSystem logFiles = new FaultyFileSystem();
    private final FaultyFileSystem voteFiles = new FaultyFileSystem();

    private final FailureCounter failures = new FailureCounter();

    private static final class FailureCounter implements LogObserver {
        final AtomicInteger count = new AtomicInteger();

        @Override
        public void onWrite(long bytes, long nanos) {}

        @Override
        public void onSync(long nanos) {}

        @Override
        public void onSnapshotSaveFailure() {
            count.incrementAndGet();
        }
    }

    private Consensus start(RecordingStateMachine machine) throws IOException {
        ConsensusConfig config = ConsensusConfig.of(
                        SELF, List.of(SELF), directory.resolve("wal"), directory.resolve("snap"), System::nanoTime)
                .withLimits(new ConsensusConfig.Limits(4096, 4096, 100, 1 << 20, 1 << 20));
        ConsensusConfig observed = new ConsensusConfig(
                SELF,
                config.initialVoters(),
                config.logDirectory(),
                config.snapshotDirectory(),
                config.timing(),
                config.limits(),
                config.fsync(),
                new ConsensusConfig.Environment(System::nanoTime, failures, logFiles));
        return JraftConsensus.start(MemberDisks.mount(observed, logFiles, voteFiles), machine, Transport.none());
    }

    private static void write(Consensus consensus, String prefix, int count) throws Exception {
        for (int i = 0; i < count; i++) {
            RecordingStateMachine.propose(consensus, prefix + i).applied().get(60, TimeUnit.SECONDS);
        }
    }

    private static long segments(List<String> names) {
        return names.stream().filter(name -> name.startsWith("log-")).count();
    }

    @Test
    void snapshot_truncates_the_log_to_the_previous_one_and_restart_replays_only_the_tail() throws Exception {
        long latest;
        RecordingStateMachine before = new RecordingStateMachine();
        try (Consensus consensus = start(before)) {
            before.awaitLeading();
            write(consensus, "a", 300);
            // Measured first, because a second snapshot with no new entries already truncates the log.
            long segmentsBefore = segments(logFiles.list(directory.resolve("wal")));
            long first = consensus.snapshot().get(60, TimeUnit.SECONDS);
            assertThat(first).isEqualTo(consensus.status().appliedIndex());
            assertThat(consensus.snapshot().get(60, TimeUnit.SECONDS)).isEqualTo(first);
            write(consensus, "b", 300);
            assertThat(consensus.snapshot().get(60, TimeUnit.SECONDS)).isEqualTo(first + 300);
            write(consensus, "c", 300);
            latest = consensus.snapshot().get(60, TimeUnit.SECONDS);
            assertThat(consensus.status().snapshotIndex()).isEqualTo(latest);
            write(consensus, "d", 5);
            logFiles.awaitNames(directory.resolve("wal"), names -> segments(names) <= segmentsBefore * 5 / 2);
        }
        AtomicLong replayed = new AtomicLong();
        RecordingStateMachine after = new RecordingStateMachine() {
            @Override
            public void apply(Entries entries) {
                super.apply(new Entries() {
                    @Override
                    public boolean next() {
                        boolean more = entries.next();
                        replayed.addAndGet(more ? 1 : 0);
                        return more;
                    }

                    @Override
                    public long index() {
                        return entries.index();
                    }

                    @Override
                    public long term() {
                        return entries.term();
                    }

                    @Override
                    public ByteBuffer command() {
                        return entries.command();
                    }

                    @Override
                    public @Nullable Proposal proposal() {
                        return entries.proposal();
                    }
                });
            }
        };
        try (Consensus consensus = start(after)) {
            after.awaitLeading();
            assertThat(after.commands()).isEqualTo(before.commands());
            assertThat(replayed.get()).isEqualTo(5);
            assertThat(consensus.status().snapshotIndex()).isEqualTo(latest);
            assertThat(consensus.status().appliedIndex()).isGreaterThan(900);
        }
    }

    @Test
    void failure_to_create_a_snapshot_does_not_stop_the_member() throws Exception {
        RecordingStateMachine machine = new RecordingStateMachine();
        try (Consensus consensus = start(machine)) {
            machine.awaitLeading();
            write(consensus, "a", 10);
            long first = consensus.snapshot().get(60, TimeUnit.SECONDS);
            Path snapshots = directory.resolve("snap");
            Path moved = Files.move(snapshots, directory.resolve("aside"));
            Files.createFile(snapshots);
            write(consensus, "b", 10);
            assertThatThrownBy(() -> consensus.snapshot().get(60, TimeUnit.SECONDS))
                    .hasMessageContaining("snapshot failed: cannot write to " + snapshots);
            Files.delete(snapshots);
            Files.move(moved, snapshots);
            write(consensus, "c", 10);
            assertThat(consensus.snapshot().get(60, TimeUnit.SECONDS)).isEqualTo(first + 20);
        }
    }

    @Test
    void failed_snapshot_keeps_the_member_running_and_the_previous_snapshot() throws Exception {
        RecordingStateMachine machine = new RecordingStateMachine() {
            private final AtomicInteger attempts = new AtomicInteger();

            @Override
            public synchronized CompletableFuture<Void> saveSnapshot(Path target) throws IOException {
                return switch (attempts.incrementAndGet()) {
                    case 2 -> throw new IOException("no space left on device");
                    case 3 -> CompletableFuture.failedFuture(new IOException("no space left on device"));
                    case 4 -> throw new IllegalStateException("broken");
                    case 5 -> {
                        Files.createDirectories(target.resolve("__raft_snapshot_meta/obstacle"));
                        yield super.saveSnapshot(target);
                    }
                    default -> super.saveSnapshot(target);
                };
            }
        };
        try (Consensus consensus = start(machine)) {
            machine.awaitLeading();
            write(consensus, "a", 10);
            long first = consensus.snapshot().get(60, TimeUnit.SECONDS);
            for (int i = 0; i < 4; i++) {
                write(consensus, "b" + i + "-", 10);
                assertThatThrownBy(() -> consensus.snapshot().get(60, TimeUnit.SECONDS))
                        .hasMessageContaining("snapshot failed");
            }
            assertThat(consensus.snapshot().get(60, TimeUnit.SECONDS)).isEqualTo(first + 40);
            assertThat(failures.count).hasValue(4);
            write(consensus, "c", 10);
        }
        RecordingStateMachine after = new RecordingStateMachine();
        try (Consensus consensus = start(after)) {
            after.awaitLeading();
            assertThat(after.commands()).isEqualTo(machine.commands());
            assertThat(consensus.status().isLeader()).isTrue();
        }
    }

    @Test
    void unloadable_snapshot_prevents_startup() throws Exception {
        RecordingStateMachine machine = new RecordingStateMachine();
        try (Consensus consensus = start(machine)) {
            machine.awaitLeading();
            write(consensus, "a", 10);
            consensus.snapshot().get(60, TimeUnit.SECONDS);
        }
        RecordingStateMachine broken = new RecordingStateMachine() {
            @Override
            public synchronized void loadSnapshot(Path source, long lastIncludedIndex) throws IOException {
                throw new IOException("unreadable snapshot");
            }
        };
        assertThatThrownBy(() -> start(broken))
                .isInstanceOf(IOException.class)
                .hasRootCauseMessage("unreadable snapshot");
        RecordingStateMachine after = new RecordingStateMachine();
        try (Consensus consensus = start(after)) {
            after.awaitLeading();
            assertThat(after.commands()).isEqualTo(machine.commands());
            assertThat(consensus.status().isLeader()).isTrue();
        }
    }

    @Test
    void snapshot_includes_an_applied_entry_however_long_its_batch_takes() throws Exception {
        Semaphore batches = new Semaphore(1);
        RecordingStateMachine machine = new RecordingStateMachine() {
            @Override
            public void apply(Entries entries) {
                super.apply(entries);
                batches.acquireUninterruptibly();
            }
        };
        try (Consensus consensus = start(machine)) {
            machine.awaitLeading();
            write(consensus, "a", 1);
            long first = consensus.snapshot().get(60, TimeUnit.SECONDS);
            write(consensus, "b", 1);
            CompletableFuture.delayedExecutor(500, TimeUnit.MILLISECONDS).execute(batches::release);
            assertThat(consensus.snapshot().get(60, TimeUnit.SECONDS)).isEqualTo(first + 1);
        }
    }
}
