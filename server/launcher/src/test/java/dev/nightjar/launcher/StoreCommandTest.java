/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.consensus.LogObserver;
import dev.nightjar.consensus.log.LogOptions;
import dev.nightjar.consensus.log.RaftLog;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.server.NightjarServer;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.slf4j.LoggerFactory;

@Tag("full")
class StoreCommandTest {
    private final ByteArrayOutputStream out = new ByteArrayOutputStream();
    private final ByteArrayOutputStream err = new ByteArrayOutputStream();
    private Path data = Path.of("");

    @TempDir
    Path directory;

    @BeforeEach
    void setDataDirectory() {
        data = directory.resolve("data");
    }

    /** The command raises the root log level, which would affect other tests. */
    @AfterEach
    void restoreLogLevel() {
        ((Logger) LoggerFactory.getLogger(org.slf4j.Logger.ROOT_LOGGER_NAME)).setLevel(Level.DEBUG);
    }

    private NightjarServer start() throws Exception {
        return start(data);
    }

    private static NightjarServer start(Path data) throws Exception {
        return NightjarServer.start(ServerConfig.of(Map.of(
                "data-dir", data.toString(),
                "listen-client-urls", "http://127.0.0.1:0",
                "advertise-client-urls", "http://127.0.0.1:0",
                "listen-peer-urls", "http://127.0.0.1:0")));
    }

    private static void deleteRecursively(Path root) throws IOException {
        try (Stream<Path> paths = Files.walk(root)) {
            for (Path path : paths.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(path);
            }
        }
    }

    private static void copyDirectory(Path from, Path to) throws IOException {
        Files.createDirectory(to);
        try (Stream<Path> files = Files.list(from)) {
            for (Path file : files.toList()) {
                Files.copy(file, to.resolve(from.relativize(file)));
            }
        }
    }

    private int run(Map<String, String> environment, String... arguments) {
        out.reset();
        err.reset();
        Main main = new Main(
                _ -> {
                    throw new AssertionError("unexpected server start");
                },
                new PrintStream(out, true, StandardCharsets.UTF_8),
                new PrintStream(err, true, StandardCharsets.UTF_8));
        return main.run(List.of(arguments), environment);
    }

    private static String text(ByteArrayOutputStream bytes) {
        return bytes.toString(StandardCharsets.UTF_8);
    }

    @Test
    void help_goes_to_stdout() {
        assertThat(run(Map.of(), "store", "--help")).isZero();
        assertThat(text(out)).contains("Usage: nightjar store", "verify", "stat");
        assertThat(text(err)).isEmpty();
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "store --data-dir=d | missing command",
                "store frob | unknown command \"frob\"",
                "store stat stat | unexpected argument \"stat\"",
                "store stat --nope | unknown flag: --nope",
                "store stat --data-dir | flag needs an argument: --data-dir",
                "store stat -w table | invalid argument \"table\" for \"--write-out\" flag",
                "store verify -w json | verify does not support JSON output"
            })
    void malformed_command_line_exits_with_2(String line, String message) {
        assertThat(run(Map.of(), line.split(" "))).isEqualTo(2);
        assertThat(text(err)).startsWith("Error: " + message).endsWith(" --help' for usage.\n");
        assertThat(text(out)).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({"verify", "stat"})
    void missing_or_foreign_directory_is_rejected_and_not_modified(String command) throws IOException {
        assertThat(run(Map.of(), "store", command, "--data-dir=" + data)).isEqualTo(1);
        assertThat(text(err)).contains("there is no data directory " + data);
        assertThat(data).doesNotExist();

        Files.createDirectory(data);
        assertThat(run(Map.of(), "store", command, "--data-dir", data.toString()))
                .isEqualTo(1);
        assertThat(text(err)).contains("no server has ever written");
        assertThat(data).isEmptyDirectory();

        Files.writeString(data.resolve("letter"), "private");
        assertThat(run(Map.of("ETCD_DATA_DIR", data.toString()), "store", command))
                .isEqualTo(1);
        assertThat(text(err)).contains("no server has ever written");
    }

    @Test
    void moved_log_is_verified_with_wal_dir() throws Exception {
        start().close();
        Path moved = Files.move(data.resolve("member/wal"), directory.resolve("moved"));
        assertThat(run(Map.of(), "store", "verify", "--data-dir=" + data)).isEqualTo(1);

        assertThat(run(Map.of(), "store", "verify", "--data-dir=" + data, "--wal-dir=" + moved))
                .isZero();

        start(directory.resolve("other")).close();
        String foreign = "--wal-dir=" + directory.resolve("other/member/wal");
        assertThat(run(Map.of(), "store", "verify", "--data-dir=" + data, foreign))
                .isEqualTo(1);
        assertThat(text(err)).contains("belongs to");
    }

    @ParameterizedTest
    @CsvSource({"verify", "stat"})
    void directory_of_a_running_server_is_rejected(String command) throws Exception {
        try (NightjarServer _ = start()) {
            assertThat(run(Map.of(), "store", command, "--data-dir=" + data)).isEqualTo(1);
            assertThat(text(err)).contains("is used by another process: stop the server first");
        }
        assertThat(run(Map.of("NIGHTJAR_DATA_DIR", data.toString()), "store", command))
                .isZero();
    }

    @Test
    void new_member_passes_verify_and_stat() throws Exception {
        start().close();

        assertThat(run(Map.of(), "store", "verify", "--data-dir=" + data)).isZero();
        assertThat(text(out).lines()).first().asString().startsWith("format: member ");
        assertThat(text(out).lines()).last().isEqualTo("ok");

        assertThat(run(Map.of(), "store", "stat", "--data-dir=" + data)).isZero();
        assertThat(text(out).lines()).first().isEqualTo("keys                     0");
        assertThat(text(out).lines()).contains("compacted revision       -", "snapshots                0");
        assertThat(text(out)).containsPattern("\nRaft index +[1-9]");

        assertThat(run(Map.of(), "store", "stat", "-w", "json", "--data-dir=" + data))
                .isZero();
        assertThat(text(out))
                .contains("\"logBytes\":")
                .startsWith("{\"keys\":0,\"revision\":1,\"compactedRevision\":null,\"appliedIndex\":")
                .containsPattern("\"liveShare\":[01]\\.\\d{4},\"rows\":\\d+,\"indexSnapshotRevision\":null")
                .endsWith(",\"snapshots\":0}\n");
    }

    @Test
    void missing_raft_log_is_reported_as_damage() throws Exception {
        start().close();
        deleteRecursively(data.resolve("member/wal"));

        assertThat(run(Map.of(), "store", "verify", "--data-dir=" + data)).isEqualTo(1);

        assertThat(text(out))
                .contains("DAMAGED: " + data.resolve("member/wal") + ", offset 0: missing, but the store has applied");
        assertThat(text(out).lines()).last().isEqualTo("damaged: 1 error");
    }

    @Test
    void raft_log_older_than_the_store_is_reported_as_damage() throws Exception {
        start().close();
        Path wal = data.resolve("member/wal");
        Path older = directory.resolve("older");
        copyDirectory(wal, older);
        start().close();
        deleteRecursively(wal);
        copyDirectory(older, wal);

        assertThat(run(Map.of(), "store", "verify", "--data-dir=" + data)).isEqualTo(1);

        assertThat(text(out))
                .containsPattern("DAMAGED: " + Pattern.quote(wal.toString())
                        + ", offset 0: entries are missing: the log ends at entry \\d+, the newest snapshot at 0, "
                        + "but the store in "
                        + Pattern.quote(data.resolve("member/store").toString()) + " at \\d+");
        assertThat(text(out).lines()).last().isEqualTo("damaged: 1 error");
    }

    @Test
    void missing_snapshot_before_the_log_is_reported_as_damage() throws Exception {
        start().close();
        try (RaftLog log = RaftLog.open(
                FileSystem.real(),
                Files.createDirectories(data.resolve("member/wal")),
                new LogOptions(4096, false, System::nanoTime, LogObserver.NONE, Runnable::run),
                entry -> {})) {
            log.truncatePrefix(2);
        }

        assertThat(run(Map.of(), "store", "verify", "--data-dir=" + data)).isEqualTo(1);

        assertThat(text(out))
                .contains("DAMAGED: " + data.resolve("member/snap")
                        + ", offset 0: the Raft log begins with entry 2, but " + data.resolve("member/snap")
                        + " holds no snapshot of the earlier entries");
        assertThat(text(out).lines()).last().isEqualTo("damaged: 1 error");
    }

    @Test
    void missing_snapshot_file_list_is_reported_as_damage() throws Exception {
        start().close();
        Files.createDirectories(data.resolve("member/snap/snapshot_3"));

        assertThat(run(Map.of(), "store", "verify", "--data-dir=" + data)).isEqualTo(1);

        assertThat(text(out)).contains("snapshots: 1", "the snapshot metadata is missing", "snapshot_3: ");
        assertThat(text(out).lines()).last().isEqualTo("damaged: 2 errors");
    }

    @Test
    void leftover_older_snapshot_is_not_damage() throws Exception {
        start().close();
        Files.createDirectories(data.resolve("member/snap/snapshot_2"));
        Files.createDirectories(data.resolve("member/snap/snapshot_3"));

        assertThat(run(Map.of(), "store", "verify", "--data-dir=" + data)).isEqualTo(1);

        assertThat(text(out)).contains("repaired at startup: " + data.resolve("member/snap/snapshot_2"));
        assertThat(text(out).lines()).last().isEqualTo("damaged: 2 errors"); // both in the newest snapshot
    }
}
