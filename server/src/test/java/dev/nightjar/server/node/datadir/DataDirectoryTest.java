/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.datadir;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.consensus.MemberId;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class DataDirectoryTest {
    private static final Identity FIRST = new Identity(-3, new MemberId(-5));
    private static final Identity OTHER = new Identity(7, new MemberId(8));

    @TempDir
    Path temporary;

    private Path root() {
        return temporary.resolve("data");
    }

    private void assertRejected(String... fragments) {
        assertThatThrownBy(() -> DataDirectory.open(root(), null, FIRST))
                .isInstanceOf(UnusableFilesException.class)
                .hasMessageContainingAll(fragments);
    }

    @Test
    void new_directory_records_the_identity_and_keeps_it() throws Exception {
        try (DataDirectory created = DataDirectory.open(root(), null, FIRST)) {
            assertThat(created.identity()).isEqualTo(FIRST);
        }
        try (DataDirectory again = DataDirectory.open(root(), null, OTHER)) {
            assertThat(again.identity()).isEqualTo(FIRST);
        }
        assertThat(Files.getPosixFilePermissions(root())).hasSize(3);
    }

    @Test
    void locked_directory_is_rejected_until_it_is_closed() throws Exception {
        try (DataDirectory used = DataDirectory.open(root(), null, FIRST)) {
            assertThat(used.wal()).isEqualTo(root().resolve("wal"));
            assertRejected("is used by another server in this process");
        }
        DataDirectory.open(root(), null, FIRST).close();
    }

    @Test
    void foreign_files_are_reported_and_left_unchanged() throws IOException {
        Files.createDirectory(root());
        Files.writeString(root().resolve("thesis.txt"), "years of work");
        assertRejected("is not empty and not Nightjar's", "thesis.txt");
        try (var names = Files.list(root())) {
            assertThat(names).hasSize(1);
        }
    }

    @Test
    void interrupted_restore_is_recognized() throws IOException {
        Files.createDirectories(root().resolve("store"));
        assertRejected("is incomplete: a restore into it was interrupted", "Remove it");
    }

    @Test
    void error_lists_only_the_first_foreign_files() throws IOException {
        Files.createDirectory(root());
        for (int i = 10; i < 30; i++) {
            Files.createFile(root().resolve("page" + i));
        }
        assertRejected("it holds page10, page11, page12, page13, page14 and 15 more");
    }

    @Test
    void etcd_data_directory_is_recognized() throws IOException {
        Files.createDirectories(root().resolve("member"));
        assertRejected("belongs to an etcd server", "nightjar snapshot restore " + root().resolve("member/snap/db"));
    }

    @Test
    void root_of_a_fresh_volume_is_accepted() throws Exception {
        Files.createDirectories(root().resolve("lost+found"));
        DataDirectory.open(root(), null, FIRST).close();
    }

    @Test
    void newer_format_is_rejected_and_the_lock_released() throws Exception {
        DataDirectory.open(root(), null, FIRST).close();
        String text = Files.readString(root().resolve("format"));
        Files.writeString(root().resolve("format"), text.replace("nightjar 1", "nightjar 2"));
        assertRejected("has format 2; this version reads format 1 only");
        Files.writeString(root().resolve("format"), text);
        DataDirectory.open(root(), null, FIRST).close();
    }

    @Test
    void recovers_from_a_crash_before_the_format_file_was_written() throws Exception {
        Files.createDirectory(root());
        Files.writeString(root().resolve("format.tmp"), "nightj");
        Files.createFile(root().resolve("LOCK"));
        try (DataDirectory opened = DataDirectory.open(root(), null, FIRST)) {
            assertThat(opened.identity()).isEqualTo(FIRST);
        }
    }

    @Test
    void regular_file_in_place_of_the_directory_is_rejected() throws IOException {
        Files.createFile(root());
        assertRejected("cannot use the data directory", root().toString());
    }
}
