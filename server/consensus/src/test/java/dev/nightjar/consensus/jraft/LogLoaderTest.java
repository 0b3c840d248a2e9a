/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.LogCorruptException;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.RecordingStateMachine;
import dev.nightjar.consensus.Transport;
import dev.nightjar.consensus.log.CountingFileSystem;
import dev.nightjar.consensus.log.LogRecord;
import dev.nightjar.consensus.log.RaftLog;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.testing.FaultyFileSystem;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks that loading the log has no side effects until the member starts. */
class LogLoaderTest {
    private static final MemberId SELF = new MemberId(7);
    private static final int ENTRIES = 20;

    @TempDir
    Path directory;

    private ConsensusConfig config() {
        return ConsensusConfig.of(
                        SELF, List.of(SELF), directory.resolve("wal"), directory.resolve("snap"), System::nanoTime)
                .withLimits(new ConsensusConfig.Limits(4096, 4096, 100, 1 << 20, 1 << 20));
    }

    private void write() throws Exception {
        RecordingStateMachine machine = new RecordingStateMachine();
        try (Consensus consensus = JraftConsensus.start(config(), machine, Transport.none())) {
            machine.awaitLeading();
            for (int i = 0; i < ENTRIES; i++) {
                RecordingStateMachine.propose(consensus, "entry " + i).applied().get(20, TimeUnit.SECONDS);
            }
        }
    }

    /** Returns the last segment. */
    private Path segment() throws IOException {
        try (Stream<Path> files = Files.list(directory.resolve("wal"))) {
            return files.filter(file -> String.valueOf(file.getFileName()).startsWith("log-"))
                    .max(Path::compareTo)
                    .orElseThrow();
        }
    }

    private Map<String, byte[]> content() throws IOException {
        Map<String, byte[]> content = new TreeMap<>();
        try (Stream<Path> files = Files.walk(directory)) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                content.put(directory.relativize(file).toString(), Files.readAllBytes(file));
            }
        }
        return content;
    }

    /** Simulates a torn write after the last entry, and returns its offset. */
    private int tear(Path segment) throws IOException {
        byte[] bytes = Files.readAllBytes(segment);
        int end = bytes.length;
        while (bytes[end - 1] == 0) {
            end--;
        }
        bytes[end + 10] = 1;
        Files.write(segment, bytes);
        return end + 10;
    }

    @Test
    void torn_tail_is_repaired_only_when_the_member_starts() throws Exception {
        write();
        Path segment = segment();
        int torn = tear(segment);
        Map<String, byte[]> before = content();

        LogLoader.start(config()).close();

        Map<String, byte[]> after = content();
        assertThat(after.keySet()).isEqualTo(before.keySet());
        before.forEach((name, bytes) -> assertThat(after.get(name)).as(name).isEqualTo(bytes));

        RecordingStateMachine machine = new RecordingStateMachine();
        LogLoader log = LogLoader.start(config());
        try (Consensus consensus = JraftConsensus.start(log, machine, Transport.none())) {
            machine.awaitLeading();
            log.close(); // a no-op, because the member now owns the log
            RecordingStateMachine.propose(consensus, "one more").applied().get(20, TimeUnit.SECONDS);
            assertThat(Files.readAllBytes(segment))
                    .satisfiesAnyOf(
                            bytes -> assertThat(bytes.length).isLessThanOrEqualTo(torn),
                            bytes -> assertThat(bytes[torn]).isNotEqualTo((byte) 1));
        }
    }

    @Test
    void loading_does_not_create_a_missing_log() throws Exception {
        LogLoader.start(config()).close();
        assertThat(directory).isEmptyDirectory();

        Files.createDirectory(directory.resolve("wal"));
        LogLoader.start(config()).close();
        assertThat(directory.resolve("wal")).isEmptyDirectory();
    }

    @Test
    void entry_that_a_killed_member_did_not_sync_is_durable_once_it_is_loaded() throws Exception {
        FaultyFileSystem disk = new FaultyFileSystem();
        try (LogLoader killed = LogLoader.start(MemberDisks.mount(config(), disk, disk))) {
            RaftLog log = killed.finish().log();
            log.append(List.of(new LogRecord(1, 1, LogRecord.COMMAND, ByteBuffer.allocate(1))));
            disk.failSyncs(1);
            List<LogRecord> unsynced = List.of(new LogRecord(2, 1, LogRecord.COMMAND, ByteBuffer.allocate(1)));
            assertThatThrownBy(() -> log.append(unsynced)).isInstanceOf(IOException.class);
        }
        assertThat(lastIndexOn(disk)).isEqualTo(2);
        assertThat(lastIndexOn(disk.crashLosingWrites(false)))
                .as("after a power loss")
                .isEqualTo(2);
    }

    private long lastIndexOn(FileSystem disk) throws IOException {
        try (LogLoader loader = LogLoader.start(MemberDisks.mount(config(), disk, disk))) {
            return loader.finish().log().lastIndex();
        }
    }

    /** Loads and discards the log, and returns the number of files left open. */
    private int openFilesAfterClose() throws IOException {
        CountingFileSystem files = new CountingFileSystem(FileSystem.real());
        LogLoader.start(MemberDisks.mount(config(), files, files)).close();
        assertThat(files.opened()).isGreaterThan(1);
        return files.open();
    }

    @Test
    void closing_an_unused_loader_closes_all_files() throws Exception {
        write();
        assertThat(openFilesAfterClose()).isZero();

        tear(segment());
        assertThat(openFilesAfterClose()).isZero();

        Path segment = segment();
        byte[] bytes = Files.readAllBytes(segment);
        bytes[200] ^= 1;
        Files.write(segment, bytes);
        assertThat(openFilesAfterClose()).isZero();

        CountingFileSystem files = new CountingFileSystem(FileSystem.real());
        try (LogLoader log = LogLoader.start(MemberDisks.mount(config(), files, files))) {
            assertThatThrownBy(log::finish).isInstanceOf(LogCorruptException.class);
        }
        assertThat(files.opened()).isGreaterThan(1);
        assertThat(files.open()).isZero();
    }

    private long loadLastIndex() throws IOException {
        try (LogLoader log = LogLoader.start(config())) {
            return log.lastIndex();
        }
    }

    private long lastIndex() throws IOException {
        return RaftFiles.checkLog(directory.resolve("wal"), directory.resolve("snap"))
                .lastIndex();
    }

    @Test
    void last_index_is_available_without_modifying_the_log() throws Exception {
        assertThat(loadLastIndex()).isZero();
        write();
        long last = lastIndex();
        assertThat(last).isGreaterThanOrEqualTo(ENTRIES);
        assertThat(loadLastIndex()).isEqualTo(last);

        tear(segment());
        Map<String, byte[]> torn = content();
        assertThat(loadLastIndex()).isEqualTo(last);
        assertThat(content()).usingRecursiveComparison().isEqualTo(torn);
    }

    @Test
    void log_behind_the_latest_snapshot_reports_the_snapshot_index_and_starts() throws Exception {
        write();
        Map<String, byte[]> older = content();
        long snapshot = writeMoreAndTakeSnapshot();
        long last = lastIndex();
        for (String file : content().keySet()) {
            if (file.startsWith("wal")) {
                Files.delete(directory.resolve(file));
            }
        }
        for (Map.Entry<String, byte[]> file : older.entrySet()) {
            if (file.getKey().startsWith("wal")) {
                Files.write(directory.resolve(file.getKey()), file.getValue());
            }
        }
        assertThat(lastIndex()).isLessThan(last);

        assertThat(loadLastIndex()).isEqualTo(snapshot);
        write();
        assertThat(loadLastIndex()).isGreaterThanOrEqualTo(snapshot + ENTRIES);
    }

    private long writeMoreAndTakeSnapshot() throws Exception {
        RecordingStateMachine machine = new RecordingStateMachine();
        try (Consensus consensus = JraftConsensus.start(config(), machine, Transport.none())) {
            machine.awaitLeading();
            RecordingStateMachine.propose(consensus, "one more").applied().get(20, TimeUnit.SECONDS);
            return consensus.snapshot().get(20, TimeUnit.SECONDS);
        }
    }

    @Test
    void corruption_is_reported_when_the_member_starts() throws Exception {
        write();
        Path segment = segment();
        byte[] bytes = Files.readAllBytes(segment);
        bytes[200] ^= 1;
        Files.write(segment, bytes);

        LogLoader log = LogLoader.start(config());

        assertThatThrownBy(() -> JraftConsensus.start(log, new RecordingStateMachine(), Transport.none()))
                .isInstanceOf(IOException.class)
                .hasMessageContaining(segment.toString())
                .hasMessageContaining("is damaged");
        log.close();
        assertThat(Files.readAllBytes(segment)).isEqualTo(bytes);
    }
}
