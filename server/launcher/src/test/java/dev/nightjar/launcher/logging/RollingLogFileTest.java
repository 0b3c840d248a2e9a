/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher.logging;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;

import dev.nightjar.config.ServerConfig.Rotation;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.LocalDate;
import java.time.LocalTime;
import java.time.ZoneOffset;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.Stream;
import java.util.zip.GZIPInputStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class RollingLogFileTest {
    private static final byte[] MEBIBYTE_LINE = ("x".repeat((1 << 20) - 1) + "\n").getBytes(StandardCharsets.US_ASCII);

    @TempDir
    Path directory;

    private final ExecutorService background = Executors.newSingleThreadExecutor();
    private final LocalDate today = LocalDate.now(ZoneOffset.UTC);

    @BeforeEach
    void avoidRolloverAtMidnight() {
        assumeThat(LocalTime.now(ZoneOffset.UTC)).isBefore(LocalTime.of(23, 58));
    }

    @AfterEach
    void stopBackgroundThread() {
        background.close();
    }

    @Test
    void audit_log_is_rotated_too() throws Exception {
        try (var out = Logging.auditOpener(new Rotation(1, 0, 0, false, false)).open(file("etcd.log"))) {
            out.write(MEBIBYTE_LINE);
            out.write(MEBIBYTE_LINE);
        }

        assertThat(names()).containsExactly(archive(0), "etcd.log");
    }

    @Test
    void full_file_is_archived_without_losing_or_splitting_lines() throws Exception {
        writeLines(new Rotation(1, 0, 0, false, false), 3);

        assertThat(names()).containsExactly(archive(0), archive(1), "etcd.log");
        for (String name : names()) {
            assertThat(file(name)).hasBinaryContent(MEBIBYTE_LINE);
        }
    }

    @Test
    void size_and_archive_index_continue_after_a_restart() throws Exception {
        for (int i = 0; i < 3; i++) {
            writeLines(new Rotation(1, 0, 0, false, true), 1);
        }

        assertThat(names()).containsExactly(archive(0) + ".gz", archive(1) + ".gz", "etcd.log");
    }

    @Test
    void only_maxbackups_archives_are_kept_and_unrelated_files_are_ignored() throws Exception {
        Files.createDirectories(file(""));
        Files.createFile(file("etcd-notes.log"));

        writeLines(new Rotation(1, 0, 2, false, false), 12);

        assertThat(names()).containsExactlyInAnyOrder(archive(9), archive(10), "etcd-notes.log", "etcd.log");
    }

    @Test
    void archives_older_than_maxage_are_deleted() throws Exception {
        Files.createDirectories(file(""));
        Path expired = Files.createFile(file("etcd-" + today.minusDays(3) + ".0.log"));
        Path recent = Files.createFile(file("etcd-" + today.minusDays(2) + ".0.log"));

        writeLines(new Rotation(1, 2, 0, false, false), 1);

        assertThat(expired).doesNotExist();
        assertThat(recent).exists();
    }

    @Test
    void archives_are_compressed_and_all_files_are_owner_only() throws Exception {
        writeLines(new Rotation(1, 0, 0, false, true), 2);

        assertThat(names()).containsExactly(archive(0) + ".gz", "etcd.log");
        try (InputStream in = new GZIPInputStream(Files.newInputStream(file(archive(0) + ".gz")))) {
            assertThat(in.readAllBytes()).isEqualTo(MEBIBYTE_LINE);
        }
        for (String name : names()) {
            assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file(name))))
                    .isEqualTo("rw-------");
        }
    }

    @Test
    void logging_continues_if_the_file_cannot_be_renamed() throws IOException {
        try (RollingLogFile log = open(new Rotation(1, 0, 0, false, false))) {
            log.write(MEBIBYTE_LINE);
            Files.delete(file("etcd.log"));
            log.write(new byte[4]);
        }

        assertThat(file("etcd.log")).hasSize(4);
    }

    @Test
    void logging_resumes_with_the_next_line_after_a_failure() throws IOException {
        try (LogOutput log = new LogOutput(() -> open(new Rotation(1, 0, 0, false, false)))) {
            log.write(MEBIBYTE_LINE);
            Files.delete(file("etcd.log"));
            Files.delete(file(""));
            Path obstacle = Files.createFile(file("")); // prevents creating the next file
            log.write("lost\n".getBytes(StandardCharsets.US_ASCII));
            Files.delete(obstacle);
            log.write("written\n".getBytes(StandardCharsets.US_ASCII));
        }

        assertThat(file("etcd.log")).hasContent("written\n");
    }

    @Test
    void unwritable_path_fails_to_open() throws IOException {
        Files.createDirectories(file("etcd.log"));

        assertThatThrownBy(() -> open(new Rotation(1, 0, 0, false, false)))
                .isInstanceOf(IOException.class)
                .hasMessageContaining("etcd.log");
    }

    private RollingLogFile open(Rotation rotation) throws IOException {
        return new RollingLogFile(file("etcd.log"), rotation, background);
    }

    /** Opens the log, writes lines of 1 MiB, and waits for the background tasks. */
    private void writeLines(Rotation rotation, int count) throws Exception {
        try (RollingLogFile log = open(rotation)) {
            for (int i = 0; i < count; i++) {
                log.write(MEBIBYTE_LINE);
            }
        }
        background.submit(() -> {}).get();
    }

    private String archive(int index) {
        return "etcd-" + today + "." + index + ".log";
    }

    private Path file(String name) {
        return directory.resolve("logs (1)").resolve(name);
    }

    private List<String> names() throws IOException {
        try (Stream<Path> files = Files.list(file(""))) {
            return files.map(file -> file.getFileName().toString()).sorted().toList();
        }
    }
}
