/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap.datadir;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.wire.testing.LogCapture;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class DataDirectoryTest {
    private static final Identity FIRST = new Identity(-3, new MemberId(-5));
    private static final Identity OTHER = new Identity(7, new MemberId(8));

    @RegisterExtension
    final LogCapture log = LogCapture.of(DataDirectory.class);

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
            assertThat(used.wal()).isEqualTo(root().resolve("member/wal"));
            assertRejected("is used by another server in this process");
        }
        DataDirectory.open(root(), null, FIRST).close();
    }

    private void write(String name) throws IOException {
        Path file = root().resolve(name);
        Files.createDirectories(file.resolveSibling(""));
        Files.writeString(file, "content");
    }

    @Test
    void foreign_files_are_reported_in_one_short_warning() throws Exception {
        Files.createDirectories(root().resolve("lost+found"));
        for (int i = 10; i < 30; i++) {
            write("page" + i);
        }

        DataDirectory.open(root(), root().resolve("disk/log"), FIRST).close();

        assertThat(log.events())
                .singleElement()
                .satisfies(event -> assertThat(event.getKeyValuePairs().getFirst().value)
                        .isEqualTo("page10, page11, page12, page13, page14 and 15 more"));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "member/store/format",
                "member/wal/first",
                "member/snap/vote",
                "member/owner",
                "member/peers",
                "member/reserve",
                "member/store"
            })
    void names_that_a_member_would_overwrite_are_rejected(String name) throws IOException {
        write(name);

        assertRejected("is incomplete: a restore into it was interrupted", "move them away: " + name);

        assertThat(root().resolve(name)).hasContent("content");
    }

    @ParameterizedTest
    @ValueSource(strings = {"member/wal", "log"})
    void etcd_wal_without_a_database_is_rejected(String name) throws IOException {
        write(name + "/0000000000000000-0000000000000000.wal");

        assertThatThrownBy(() -> DataDirectory.open(root(), root().resolve("log"), FIRST))
                .hasMessageContaining(root().resolve(name) + " belongs to an etcd server");
    }

    @Test
    void etcd_directories_without_data_are_accepted() throws Exception {
        Files.createDirectories(root().resolve("member/wal"));
        Files.createFile(Files.createDirectory(root().resolve("member/snap")).resolve("db"));

        DataDirectory.open(root(), null, FIRST).close();
    }

    @Test
    void newer_format_is_rejected_and_the_lock_released() throws Exception {
        DataDirectory.open(root(), null, FIRST).close();
        String text = Files.readString(root().resolve("member/format"));
        Files.writeString(root().resolve("member/format"), text.replace("nightjar 2", "nightjar 3"));
        assertRejected("has format 3; this version reads formats up to 2");
        Files.writeString(root().resolve("member/format"), text);
        DataDirectory.open(root(), null, FIRST).close();
    }

    @Test
    void older_format_is_raised_by_a_server_but_not_by_a_reader() throws Exception {
        DataDirectory.open(root(), null, FIRST).close();
        Path file = root().resolve("member/format");
        String current = Files.readString(file);
        Files.writeString(file, current.replace("nightjar 2", "nightjar 1"));

        OfflineDataDirectory.open(root(), null).close();
        assertThat(Identity.read(root())).isEqualTo(FIRST);
        assertThat(file).content().startsWith("nightjar 1\n");

        DataDirectory.open(root(), null, FIRST).close();
        assertThat(file).hasContent(current);
    }

    @Test
    void recovers_from_a_crash_before_the_format_file_was_written() throws Exception {
        Files.createDirectories(root().resolve("member"));
        Files.writeString(root().resolve("member/format.tmp"), "nightj");
        Files.createFile(root().resolve("member/LOCK"));
        try (DataDirectory opened = DataDirectory.open(root(), null, FIRST)) {
            assertThat(opened.identity()).isEqualTo(FIRST);
        }
    }

    @Test
    void regular_file_in_place_of_the_directory_is_rejected() throws IOException {
        Files.createFile(root());
        assertRejected("cannot use the data directory " + root() + ": " + root(), "Not a directory");
    }

    @Test
    void member_directory_is_rejected_as_a_data_directory() throws Exception {
        DataDirectory.open(temporary, null, FIRST).close();
        assertThatThrownBy(() -> DataDirectory.open(temporary.resolve("member"), null, FIRST))
                .hasMessageContaining("set --data-dir to its parent");

        write("snap/db");
        assertRejected("set --data-dir to its parent");
    }

    @ParameterizedTest
    @ValueSource(strings = {"member/snap/db/backup.db", "member/wal/0000000000000000-0000000000000000.wal"})
    void backup_copied_over_a_member_is_rejected(String name) throws Exception {
        DataDirectory.open(root(), null, FIRST).close();
        write(name);

        assertRejected("both Nightjar and etcd", name);
    }
}
