/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.bootstrap.datadir.MemberDisk;
import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.FileSystem.OpenMode;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LocalDiskTest {
    @TempDir
    private Path directory;

    private LocalDisk disk;
    private MemberDisk files;

    @BeforeEach
    void createDisk() {
        disk = new LocalDisk(directory, false);
        files = disk.asMemberDisk();
    }

    private static ByteBuffer bytes(String text) {
        return StandardCharsets.UTF_8.encode(text);
    }

    @Test
    void power_loss_rolls_back_unsynced_changes() throws IOException {
        FileSystem log = files.log(failure -> false);
        FileSystem store = files.store(failure -> false);
        try (FileHandle one = log.open(directory.resolve("one"), OpenMode.OVERWRITE);
                FileHandle two = store.open(directory.resolve("two"), OpenMode.CREATE_NEW)) {
            one.writeFully(bytes("durable"), 0);
            one.sync();
            one.writeFully(bytes("over and more"), 3);
            one.setSize(5);
            assertThat(two.write(bytes("durable"), 0)).isEqualTo(7);
            two.sync();
            two.setSize(2);
            store.rename(directory.resolve("two"), directory.resolve("three"));
            disk.cutPower();
            assertThatThrownBy(() -> one.writeFully(bytes("late"), 0)).hasMessage("simulated power loss");
            assertThatThrownBy(two::sync).hasMessage("simulated power loss");
        }
        disk.restorePower();
        assertThat(directory.resolve("one")).hasContent("durable");
        assertThat(directory.resolve("three")).hasContent("durable");
    }

    @Test
    void power_loss_rolls_back_files_in_a_renamed_directory() throws IOException {
        FileSystem log = files.log(failure -> false);
        log.createDirectories(directory.resolve("old"));
        try (FileHandle file = log.open(directory.resolve("old/file"), OpenMode.CREATE_NEW)) {
            file.writeFully(bytes("unsynced"), 0);
        }
        log.rename(directory.resolve("old"), directory.resolve("new"));
        disk.cutPower();
        disk.restorePower();
        assertThat(directory.resolve("new/file")).isEmptyFile();
    }

    @Test
    void full_disk_allows_overwrites_and_reuse_of_freed_space() throws IOException {
        FileSystem log = files.log(failure -> false);
        Files.writeString(directory.resolve("reserve"), "12345");
        try (FileHandle file = log.open(directory.resolve("file"), OpenMode.OVERWRITE)) {
            file.writeFully(bytes("12345"), 0);
            disk.fill();
            file.writeFully(bytes("54321"), 0);
            assertThat(files.usableBytes(directory)).isZero();
            assertThatThrownBy(() -> file.writeFully(bytes("6"), 5)).hasMessageContaining("No space left on device");
            Files.delete(directory.resolve("reserve"));
            file.writeFully(bytes("6"), 5);
            disk.repair();
            file.writeFully(bytes("789012345"), 6);
        }
        assertThat(directory.resolve("file")).hasContent("543216789012345");
    }
}
