/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher.log;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.server.config.ServerConfig.Rotation;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;
import java.util.zip.GZIPInputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class RotatedFileTest {
    private static final int MEGABYTE = 1 << 20;

    @TempDir
    Path directory;

    private Instant now = Instant.parse("2026-01-31T10:20:30.123Z");

    private RotatedFile open(Rotation rotation) throws IOException {
        return new RotatedFile(directory.resolve("logs/etcd.log"), rotation, () -> now, Runnable::run);
    }

    /** Fills so many files of a megabyte, one a day. */
    private void fill(RotatedFile file, int files) throws IOException {
        for (int i = 0; i < files; i++) {
            file.write(new byte[MEGABYTE]);
            now = now.plus(Duration.ofDays(1));
        }
    }

    private List<String> names() throws IOException {
        try (Stream<Path> files = Files.list(directory.resolve("logs"))) {
            return files.map(file -> file.getFileName().toString()).sorted().toList();
        }
    }

    @Test
    void a_full_file_gets_a_name_with_the_time_and_a_line_is_never_split() throws IOException {
        try (RotatedFile file = open(new Rotation(1, 0, 0, false, false))) {
            file.write(new byte[MEGABYTE - 3]);
            file.write(new byte[3]);
            assertThat(names()).containsExactly("etcd.log");
            file.write(new byte[4]);
        }
        assertThat(names()).containsExactly("etcd-2026-01-31T10-20-30.123.log", "etcd.log");
        assertThat(directory.resolve("logs/etcd.log")).hasSize(4);
    }

    @Test
    void a_file_that_is_there_is_continued() throws IOException {
        for (int i = 0; i < 2; i++) {
            try (RotatedFile file = open(new Rotation(1, 0, 0, false, false))) {
                file.write(new byte[MEGABYTE / 2 + 1]);
            }
        }
        assertThat(names()).hasSize(2);
    }

    @Test
    void only_so_many_old_files_are_kept_and_others_files_are_left_alone() throws IOException {
        try (RotatedFile file = open(new Rotation(1, 0, 2, false, false))) {
            Files.createFile(directory.resolve("logs/etcd-notes.log"));
            fill(file, 5);
        }
        assertThat(names())
                .containsExactly(
                        "etcd-2026-02-03T10-20-30.123.log",
                        "etcd-2026-02-04T10-20-30.123.log",
                        "etcd-notes.log",
                        "etcd.log");
    }

    @Test
    void old_files_are_kept_for_so_many_days() throws IOException {
        try (RotatedFile file = open(new Rotation(1, 2, 0, false, false))) {
            fill(file, 6);
        }
        assertThat(names()).hasSize(4).doesNotContain("etcd-2026-02-01T10-20-30.123.log");
    }

    @Test
    void old_files_are_compressed() throws IOException {
        try (RotatedFile file = open(new Rotation(1, 0, 0, false, true))) {
            fill(file, 2);
        }
        assertThat(names()).containsExactly("etcd-2026-02-01T10-20-30.123.log.gz", "etcd.log");
        Path old = directory.resolve("logs/etcd-2026-02-01T10-20-30.123.log.gz");
        try (GZIPInputStream in = new GZIPInputStream(Files.newInputStream(old))) {
            assertThat(in.readAllBytes()).hasSize(MEGABYTE);
        }
    }

    @Test
    void files_that_fill_up_at_the_same_time_have_different_names() throws IOException {
        try (RotatedFile file = open(new Rotation(1, 0, 0, false, false))) {
            for (int i = 0; i < 3; i++) {
                file.write(new byte[MEGABYTE]);
            }
        }
        assertThat(names()).hasSize(3);
    }

    @Test
    void a_file_that_cannot_be_renamed_is_written_on() throws IOException {
        try (RotatedFile file = open(new Rotation(1, 0, 0, false, false))) {
            file.write(new byte[MEGABYTE]);
            Files.delete(directory.resolve("logs/etcd.log")); // there is nothing to rename
            file.write(new byte[4]);
        }
        assertThat(directory.resolve("logs/etcd.log")).hasSize(4);
    }
}
