/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.bootstrap.datadir.Identity;
import dev.nightjar.bootstrap.datadir.MemberInitializer;
import dev.nightjar.bootstrap.datadir.StartingPoint;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.formats.bbolt.Database;
import dev.nightjar.formats.snapshot.SnapshotFile;
import dev.nightjar.formats.snapshot.StoreBackup;
import dev.nightjar.formats.snapshot.StoreRestore;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.mvcc.WriteTxn;
import dev.nightjar.mvcc.storage.engine.SegmentLog;
import dev.nightjar.server.NightjarServer;
import dev.nightjar.state.apply.Registries;
import dev.nightjar.state.auth.LoginListener;
import dev.nightjar.state.lease.LeaseTable;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.security.MessageDigest;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code nightjar snapshot} with valid, corrupt and unrelated files. */
@Tag("full")
class SnapshotCommandTest {

    @TempDir
    Path directory;

    private final ByteArrayOutputStream out = new ByteArrayOutputStream();
    private final ByteArrayOutputStream err = new ByteArrayOutputStream();
    private Path file;
    private byte[] snapshotBytes;

    @BeforeEach
    void writeSnapshot() throws IOException {
        LeaseTable leases = new LeaseTable();
        var options = new SegmentLog.Options(
                FileSystem.real(), directory.resolve("source"), SegmentLog.SEGMENT_BYTES, 1, Runnable::run);
        try (MvccStore store = MvccStore.open(SegmentLog.open(options), leases)) {
            WriteTxn txn = store.begin();
            for (int i = 0; i < 200; i++) {
                txn.put(
                        "%08d".formatted(i).getBytes(StandardCharsets.UTF_8),
                        StandardCharsets.UTF_8.encode("x".repeat(100)),
                        0);
            }
            txn.end();
            var _ = store.commit(1, 1);
            store.publish();
            Registries registries = new Registries(store, leases, LoginListener.NONE);
            try (StoreBackup backup = StoreBackup.take(store, registries)) {
                while (backup.encoder().measure()) {
                    assertThat(backup.revision()).isEqualTo(2);
                }
                ByteBuffer bytes = ByteBuffer.allocate((int) backup.encoder().sizeBytes() + 32);
                backup.encoder().read(bytes.limit(bytes.capacity() - 32));
                MessageDigest digest = SnapshotFile.digest();
                digest.update(bytes.array(), 0, bytes.position());
                snapshotBytes =
                        bytes.limit(bytes.capacity()).put(digest.digest()).array();
            }
        }
        file = Files.write(directory.resolve("snapshot.db"), snapshotBytes);
    }

    private int run(String... args) {
        out.reset();
        err.reset();
        PrintStream output = new PrintStream(out, true, StandardCharsets.UTF_8);
        PrintStream errors = new PrintStream(err, true, StandardCharsets.UTF_8);
        return new Main(new ServerProcess.NightjarLauncher(List.of()), output, errors).run(List.of(args), Map.of());
    }

    private String errors() {
        return err.toString(StandardCharsets.UTF_8);
    }

    private int restore(String... extraArgs) {
        String[] args = {"snapshot", "restore", file.toString(), "--data-dir=" + directory.resolve("data")};
        String[] all = Arrays.copyOf(args, args.length + extraArgs.length);
        System.arraycopy(extraArgs, 0, all, args.length, extraArgs.length);
        return run(all);
    }

    @Test
    void restored_directory_passes_verification() {
        assertThat(restore("--name=a", "--initial-cluster=a=http://localhost:2380,b=http://localhost:2381"))
                .as(errors())
                .isZero();
        assertThat(out.toString(StandardCharsets.UTF_8)).startsWith("restored 200 keys at revision 2 into ");
        assertThat(run("store", "verify", "--data-dir=" + directory.resolve("data")))
                .as(out.toString(StandardCharsets.UTF_8))
                .isZero();
        assertThat(out.toString(StandardCharsets.UTF_8)).contains("Raft log: empty, the next entry is 2");
        assertThat(restore()).isEqualTo(1);
        assertThat(errors()).contains("\" not empty or could not be read");
    }

    /** Like those of etcd, this snapshot has no times. */
    @Test
    void snapshot_without_times_is_as_old_as_its_file() throws Exception {
        Files.setLastModifiedTime(file, FileTime.from(Instant.now().minus(Duration.ofDays(1))));
        assertThat(restore()).as(errors()).isZero();

        try (NightjarServer server = NightjarServer.start(ServerConfig.of(Map.of(
                "data-dir", directory.resolve("data").toString(),
                "listen-peer-urls", "http://127.0.0.1:0",
                "listen-client-urls", "http://127.0.0.1:0",
                "advertise-client-urls", "http://127.0.0.1:1")))) {
            assertThat(server.compactedRevision()).isBetween(1_864_000_000L, 1L << 31);
        }
    }

    @Test
    void foreign_files_survive_a_failed_and_a_successful_restore() throws IOException {
        Path data = directory.resolve("data");
        Path log = directory.resolve("log");
        List<Path> foreign = List.of(
                Files.createDirectories(data.resolve("member/snap")),
                Files.createDirectories(data.resolve("member/store/lost+found")),
                Files.createFile(data.resolve(".gitkeep")),
                Files.createFile(Files.createDirectory(log).resolve("0000000000000000-0000000000000000.wal")));

        assertThat(restore("--wal-dir=" + log, "--bump-revision=" + Long.MAX_VALUE, "--mark-compacted"))
                .isEqualTo(1);
        assertThat(data.resolve("member").toFile().list()).containsExactlyInAnyOrder("snap", "store");
        assertThat(restore("--wal-dir=" + log)).as(errors()).isZero();
        Files.createFile(data.resolve("member/snap/snapshot_1/notes.tmp"));
        Files.createFile(data.resolve("member/snap/snapshot_1.tar"));
        Files.createFile(log.resolve("log-copy"));

        assertThat(run("store", "verify", "--data-dir=" + data))
                .as(out.toString(StandardCharsets.UTF_8))
                .isZero();
        assertThat(out.toString(StandardCharsets.UTF_8)).doesNotContain("repaired");
        assertThat(foreign).allMatch(Files::exists);
    }

    @Test
    void restore_rejects_a_directory_with_etcd_data() throws IOException {
        Files.copy(
                file,
                Files.createDirectories(directory.resolve("data/member/snap")).resolve("db"));

        assertThat(restore()).isEqualTo(1);

        assertThat(errors()).contains("it holds etcd's data");
    }

    @Test
    void restore_leaves_a_directory_alone_that_replaces_its_own() throws IOException {
        assertThat(restore()).isZero();
        Path replacement = directory.resolve("data");
        Path target = directory.resolve("target");
        Database database = Database.open(MemorySegment.ofArray(snapshotBytes), _ -> {
            if (Files.exists(target) && Files.exists(replacement)) {
                assertThat(target.toFile().renameTo(directory.resolve("old").toFile()))
                        .isTrue();
                assertThat(replacement.toFile().renameTo(target.toFile())).isTrue();
            }
        });
        StoreRestore backup = StoreRestore.from(database, "3.7.0");
        var member = new MemberInitializer(target, null, new Identity(1, new MemberId(1)), List.of());

        assertThatThrownBy(() -> member.restore(backup, StartingPoint.ofRestore(0, 0)))
                .hasMessageContaining("was moved, deleted or replaced");

        assertThat(run("store", "verify", "--data-dir=" + target)).isZero();
    }

    @Test
    void restore_honors_wal_dir() {
        Path log = directory.resolve("log");
        assertThat(restore("--wal-dir=" + log)).as(errors()).isZero();
        assertThat(log).isNotEmptyDirectory();
        assertThat(run("store", "verify", "--data-dir=" + directory.resolve("data")))
                .isZero();
    }

    /** A file size limit of 8 KB simulates a full disk. */
    @Test
    void write_failure_is_reported_and_leaves_no_files() throws IOException, InterruptedException {
        Process limited = new ProcessBuilder(
                        "sh",
                        "-c",
                        "ulimit -f 16; exec \"$0\" \"$@\"",
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-XX:-UsePerfData",
                        "--enable-native-access=ALL-UNNAMED",
                        "--sun-misc-unsafe-memory-access=allow",
                        "-cp",
                        System.getProperty("java.class.path"),
                        Main.class.getName(),
                        "snapshot",
                        "restore",
                        file.toString(),
                        "--data-dir=" + directory.resolve("data"))
                .redirectErrorStream(true)
                .start();
        assertThat(new String(limited.getInputStream().readAllBytes(), StandardCharsets.UTF_8))
                .contains("Error: ", "File too large");
        assertThat(limited.waitFor()).isEqualTo(1);
        assertThat(directory.resolve("data")).isEmptyDirectory();
    }

    private void assertRejected(byte[] content, String reason) throws IOException {
        var _ = Files.write(file, content);
        assertThat(restore()).isEqualTo(1);
        assertThat(errors()).startsWith("Error: ").contains(reason).hasLineCount(1);
        assertThat(directory.resolve("data"))
                .satisfiesAnyOf(
                        data -> assertThat(data).doesNotExist(),
                        data -> assertThat(data).isEmptyDirectory());
    }

    @Test
    void corrupt_snapshot_is_rejected_and_leaves_no_files() throws IOException {
        byte[] changed = snapshotBytes.clone();
        changed[20_000] ^= 1;
        assertRejected(changed, "the file is damaged: its checksum does not match");
        assertRejected(Arrays.copyOf(snapshotBytes, 20_001), "the file has no checksum at its end");
        assertRejected(new byte[0], "the file has no checksum at its end");
        assertRejected(Arrays.copyOf(snapshotBytes, 512 * 20 + 32), "the file is damaged: its checksum does not match");
    }

    @Test
    void directory_is_rejected_as_a_snapshot() {
        assertThat(run("snapshot", "status", directory.toString())).isEqualTo(1);
        assertThat(errors()).isEqualTo("Error: " + directory + " is a directory\n");
    }

    @Test
    void corruption_is_detected_without_a_checksum() throws IOException {
        byte[] database = Arrays.copyOf(snapshotBytes, snapshotBytes.length - 32);
        var _ = Files.write(file, database);
        for (int page = 2; page < database.length / 4096; page++) {
            byte[] changed = database.clone();
            Arrays.fill(changed, page * 4096, page * 4096 + 16, (byte) 0x77);
            var _ = Files.write(file, changed);
            assertThat(restore("--skip-hash-check")).as("page " + page).isEqualTo(1);
            assertThat(errors()).contains("damaged").hasLineCount(1);
            assertThat(directory.resolve("data"))
                    .satisfiesAnyOf(
                            data -> assertThat(data).doesNotExist(),
                            data -> assertThat(data).isEmptyDirectory());
        }
        var _ = Files.writeString(file, "x".repeat(100_000));
        assertThat(restore("--skip-hash-check")).isEqualTo(1);
        assertThat(errors()).contains("the file is not an etcd database");
    }

    @Test
    void status_summarizes_the_snapshot() throws IOException {
        assertThat(run("snapshot", "status", file.toString())).isZero();
        assertThat(out.toString(StandardCharsets.UTF_8)).matches("[0-9a-f]+, 2, 200, 61 kB, 3.7.0\n");
        assertThat(run("snapshot", "status", "-w=json", file.toString())).isZero();
        assertThat(out.toString(StandardCharsets.UTF_8))
                .matches(
                        "\\{\"hash\":\\d+,\"revision\":2,\"totalKey\":200,\"totalSize\":61440,\"version\":\"3.7.0\"}\n");
        assertThat(run("snapshot", "status", directory.resolve("none").toString()))
                .isEqualTo(1);
        assertThat(errors()).contains("no such file");
    }

    @Test
    void invalid_arguments_exit_with_2() {
        assertThat(run("snapshot", "status")).isEqualTo(2);
        assertThat(run("snapshot", "status", file.toString(), "-w", "xml")).isEqualTo(2);
        assertThat(run("snapshot", "forget", file.toString())).isEqualTo(2);
        assertThat(restore("--bump-revision=5")).isEqualTo(2);
        assertThat(restore("--mark-compacted")).isEqualTo(2);
        assertThat(restore("--bump-revision=x", "--mark-compacted")).isEqualTo(2);
        assertThat(restore("--unknown")).isEqualTo(2);
        assertThat(restore("--name=x", "--initial-cluster=y=http://localhost:2380"))
                .isEqualTo(2);
        assertThat(errors()).contains("couldn't find local name \"x\" in the initial cluster configuration");
        assertThat(run("snapshot", "--help")).isZero();
        assertThat(out.toString(StandardCharsets.UTF_8)).contains("Usage: nightjar snapshot", "restore");
    }
}
