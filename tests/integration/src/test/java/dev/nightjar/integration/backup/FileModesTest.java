/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.ctl.Ctl;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Files and directories that Nightjar creates are owner-only. Needs a umask that would allow more, such as 022. */
@Tag("backup")
class FileModesTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);

    @TempDir
    Path directory = Path.of("");

    @Test
    void member_backup_and_restore_files_are_owner_only() throws IOException {
        for (String name : List.of("m0/data", "m0/raft-log", "m1/data", "restored")) {
            makeWorldReadable(Files.createDirectories(directory.resolve(name)));
        }
        // Paths are relative to the working directory of each member.
        String[] flags = {
            "--wal-dir=raft-log",
            "--snapshot-count=20",
            "--snapshot-catchup-entries=5",
            "--log-outputs=stderr,logs/member.log",
            "--enable-log-rotation"
        };
        Path backup = directory.resolve("backup.db");
        try (Cluster cluster = Cluster.start(ServerKind.NIGHTJAR, directory, 1, flags)) {
            Await.until("a Raft snapshot", TIMEOUT, () -> cluster.api(0).put("k", "v") > 100 && hasSnapshot("m0"));
            var _ = cluster.addLearner();
            Await.until("a snapshot from the leader", TIMEOUT, () -> hasSnapshot("m1"));
            save(cluster.server(0).endpoint(), backup);
            var _ = cluster.server(1).terminate();
            var _ = cluster.server(0).terminate();
        }
        var _ = Snapshots.runNightjar(
                "restore",
                backup.toString(),
                "--data-dir=" + directory.resolve("restored"),
                "--wal-dir=" + directory.resolve("restored-log"));

        assertThat(nonPrivatePaths("m0/data", "m0/raft-log", "m0/logs", "m1/data", "m1/raft-log", "m1/logs"))
                .containsExactly("m0/data", "m0/raft-log", "m1/data");
        assertThat(nonPrivatePaths("backup.db", "restored", "restored-log")).containsExactly("restored");
    }

    @Test
    void files_of_an_earlier_version_are_restricted_at_startup() throws IOException {
        try (ServerUnderTest server = ServerKind.NIGHTJAR.newServer(directory, List.of("--wal-dir=raft-log"))) {
            server.start();
            var _ = server.terminate();
            Files.createFile(server.dataDirectory().resolve("notes"));
            Files.createDirectory(directory.resolve("raft-log/lost+found"));
            Files.createSymbolicLink(server.dataDirectory().resolve("member/snap/link"), server.logFile());
            for (Path path : walk("data", "raft-log", "server.log")) {
                makeWorldReadable(path);
            }
            server.start();
            var _ = server.terminate();
        }
        assertThat(nonPrivatePaths("data", "raft-log", "server.log"))
                .containsExactly("data", "data/notes", "raft-log", "raft-log/lost+found", "server.log");
    }

    private static void save(String endpoint, Path file) {
        var _ = Commands.run(
                Path.of("."),
                TIMEOUT,
                List.of(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-cp",
                        System.getProperty("java.class.path"),
                        Ctl.class.getName(),
                        "--endpoints=" + endpoint,
                        "snapshot",
                        "save",
                        file.toString()));
    }

    private boolean hasSnapshot(String member) {
        String[] names =
                directory.resolve(member + "/data/member/snap").toFile().list();
        return names != null && Stream.of(names).anyMatch(name -> name.matches("snapshot_\\d\\d+"));
    }

    private static void makeWorldReadable(Path path) throws IOException {
        Files.setPosixFilePermissions(
                path, PosixFilePermissions.fromString(Files.isDirectory(path) ? "rwxr-xr-x" : "rw-r--r--"));
    }

    private List<String> nonPrivatePaths(String... roots) throws IOException {
        List<String> nonPrivate = new ArrayList<>();
        for (Path path : walk(roots)) {
            String mode = PosixFilePermissions.toString(Files.getPosixFilePermissions(path));
            if (!mode.equals(Files.isDirectory(path) ? "rwx------" : "rw-------")) {
                nonPrivate.add(directory.relativize(path).toString());
            }
        }
        return nonPrivate;
    }

    private List<Path> walk(String... roots) throws IOException {
        List<Path> all = new ArrayList<>();
        for (String root : roots) {
            try (Stream<Path> paths = Files.walk(directory.resolve(root))) {
                paths.filter(path -> !Files.isSymbolicLink(path)).sorted().forEach(all::add);
            }
        }
        return all;
    }
}
