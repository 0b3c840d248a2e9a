/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.LostStateException;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.RecordingStateMachine;
import dev.nightjar.consensus.Transport;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks that a member does not start if its snapshot or vote file is missing or modified. */
class StartChecksTest {
    private static final MemberId SELF = new MemberId(7);

    @TempDir
    Path directory;

    private Path snapshots() {
        return directory.resolve("snap");
    }

    private Path vote() {
        return snapshots().resolve("vote");
    }

    private Consensus start(RecordingStateMachine machine) throws IOException {
        return start(SELF, machine);
    }

    private Consensus start(MemberId self, RecordingStateMachine machine) throws IOException {
        ConsensusConfig config = ConsensusConfig.of(
                        self, List.of(self), directory.resolve("wal"), snapshots(), System::nanoTime)
                .withLimits(new ConsensusConfig.Limits(4096, 4096, 100, 1 << 20, 1 << 20));
        return JraftConsensus.start(config, machine, Transport.none());
    }

    /** Runs a member that writes an entry and takes a snapshot {@code count} times. */
    private void run(int count) throws Exception {
        RecordingStateMachine machine = new RecordingStateMachine();
        try (Consensus consensus = start(machine)) {
            machine.awaitLeading();
            for (int i = 0; i < count; i++) {
                RecordingStateMachine.propose(consensus, "entry " + i).applied().get(60, TimeUnit.SECONDS);
                assertThat(consensus.snapshot().get(60, TimeUnit.SECONDS)).isPositive();
            }
        }
    }

    private void assertStarts() throws Exception {
        RecordingStateMachine machine = new RecordingStateMachine();
        try (Consensus consensus = start(machine)) {
            machine.awaitLeading();
            assertThat(consensus.status().isLeader()).isTrue();
        }
    }

    private void assertStartFails(Path file, String reason) {
        assertThatThrownBy(() -> start(new RecordingStateMachine()))
                .isInstanceOf(IOException.class)
                .hasMessageContaining(file.toString())
                .hasMessageContaining(reason);
    }

    private List<Path> snapshotFiles() throws IOException {
        try (Stream<Path> files = Files.walk(snapshots())) {
            return files.filter(file -> Files.isRegularFile(file) && !file.equals(vote()))
                    .toList();
        }
    }

    private long newestSnapshot() throws IOException {
        try (Stream<Path> entries = Files.list(snapshots())) {
            return entries.map(entry -> String.valueOf(entry.getFileName()))
                    .filter(name -> name.startsWith("snapshot_"))
                    .mapToLong(name -> Long.parseLong(name.substring("snapshot_".length())))
                    .max()
                    .orElseThrow();
        }
    }

    @Test
    void missing_or_truncated_snapshot_file_prevents_startup() throws Exception {
        run(1);
        List<Path> files = snapshotFiles();
        assertThat(files).hasSizeGreaterThanOrEqualTo(2);
        for (Path file : files) {
            byte[] content = Files.readAllBytes(file);
            Files.delete(file);
            assertStartFails(file, "snapshot");
            Files.write(file, Arrays.copyOf(content, content.length - 1));
            assertStartFails(file, "snapshot");
            Files.write(file, content);
        }
        assertStarts();
    }

    @Test
    void metadata_of_another_snapshot_prevents_startup() throws Exception {
        run(1);
        Path metaFile = snapshotFiles().stream()
                .filter(file -> file.endsWith("__raft_snapshot_meta"))
                .findFirst()
                .orElseThrow();
        byte[] older = Files.readAllBytes(metaFile);
        Path snapshot = metaFile.getParent();
        run(1);
        assertThat(snapshot).isNotNull().doesNotExist();
        Path newer = snapshotFiles().stream()
                .filter(file -> file.endsWith("__raft_snapshot_meta"))
                .findFirst()
                .orElseThrow();
        Files.write(newer, older);
        assertStartFails(newer, "expected index");
    }

    @Test
    void modified_snapshot_configuration_prevents_startup() throws Exception {
        run(1);
        Path metaFile = snapshots().resolve("snapshot_" + newestSnapshot() + "/__raft_snapshot_meta");
        String content = Files.readString(metaFile, StandardCharsets.ISO_8859_1);
        Files.writeString(metaFile, content.replaceFirst("[0-9a-e]:1", "f:1"), StandardCharsets.ISO_8859_1);
        assertStartFails(metaFile, "checksum");
    }

    @Test
    void missing_snapshot_before_a_truncated_log_prevents_startup() throws Exception {
        run(3);
        Path newest = snapshots().resolve("snapshot_" + newestSnapshot());
        Path moved = directory.resolve("aside");
        Files.move(newest, moved);
        assertStartFails(snapshots(), "holds no snapshot");
        Files.move(moved, newest);
        assertStarts();
    }

    @Test
    void missing_corrupt_or_stale_vote_file_prevents_startup() throws Exception {
        run(0);
        byte[] first = Files.readAllBytes(vote());
        run(1);
        byte[] second = Files.readAllBytes(vote());
        Files.delete(vote());
        assertStartFails(vote(), "is missing");
        for (int at = 0; at < second.length; at++) {
            byte[] damaged = second.clone();
            damaged[at] ^= 0x10;
            Files.write(vote(), damaged);
            assertStartFails(vote(), at < 4 ? "not a state file" : "");
        }
        Files.write(vote(), first);
        assertStartFails(vote(), "but the log holds entries of term");
        Files.write(vote(), second);
        assertStarts();
    }

    /** A new member may crash while it is still receiving entries from before it was added. */
    @ParameterizedTest
    @ValueSource(ints = {0, 2})
    void member_outside_its_logs_configuration_starts_as_a_follower(int snapshots) throws Exception {
        run(snapshots);
        RecordingStateMachine machine = new RecordingStateMachine();
        try (Consensus consensus = start(new MemberId(8), machine)) {
            assertThat(consensus.membership().members().voters()).containsExactly(SELF);
            assertThat(consensus.status().isLeader()).isFalse();
        }
        assertStarts();
    }

    @Test
    void member_without_files_starts() throws Exception {
        assertStarts();
        assertStarts();
    }

    @Test
    void failed_check_closes_the_transport() throws Exception {
        run(1);
        Files.delete(vote());
        AtomicBoolean closed = new AtomicBoolean();
        Transport transport = new Transport() {
            @Override
            public void start(Receiver receiver) {}

            @Override
            public CompletableFuture<ByteBuffer> send(
                    MemberId target, Channel channel, ByteBuffer request, Duration timeout) {
                return new CompletableFuture<>();
            }

            @Override
            public void close() {
                closed.set(true);
            }
        };
        ConsensusConfig config =
                ConsensusConfig.of(SELF, List.of(SELF), directory.resolve("wal"), snapshots(), System::nanoTime);

        assertThatThrownBy(() -> JraftConsensus.start(config, new RecordingStateMachine(), transport))
                .isInstanceOf(LostStateException.class);
        assertThat(closed).isTrue();
    }
}
