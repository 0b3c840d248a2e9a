/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap.datadir;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.FileSystem.OpenMode;
import dev.nightjar.fs.ForwardingFileSystem;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@SuppressWarnings("NullAway.Init")
class DirectoryGuardTest {
    private final List<DirectoryMovedException> reports = new ArrayList<>();
    private final DirectoryGuard guard = new DirectoryGuard(reports::add);
    private final FileSystem files = guard.wrap(FileSystem.real());
    private Path data;
    private Path old;
    private Path marker;

    @BeforeEach
    void create(@TempDir Path directory) throws IOException {
        data = Files.createDirectory(directory.resolve("data"));
        old = directory.resolve("old");
        marker = Files.writeString(data.resolve("marker"), "ours");
        guard.add(data);
        guard.addMarker(marker);
    }

    @AfterEach
    void close() {
        guard.close();
    }

    private void replace() throws IOException {
        Files.move(data, old);
        Files.createDirectory(data);
        Files.writeString(marker, "theirs");
    }

    @Test
    void no_operation_reaches_a_replacement() throws IOException {
        replace();
        Path other = data.resolve("other");
        List<ThrowingCallable> operations = new ArrayList<>(List.of(
                () -> files.delete(marker),
                () -> files.rename(marker, other),
                () -> files.link(other, marker),
                () -> files.createDirectoriesDurably(other),
                () -> files.syncDirectory(data),
                () -> files.lock(other),
                () -> files.allocateFileBacked(marker, 1, Arena.ofAuto())));
        for (OpenMode mode : OpenMode.values()) {
            operations.add(() -> files.open(marker, mode));
        }

        operations.forEach(operation -> assertThatThrownBy(operation).isInstanceOf(DirectoryMovedException.class));
        assertThat(files.list(data)).containsExactly("marker");
        assertThat(marker).hasContent("theirs");
        assertThat(reports).hasSize(1);
    }

    @Test
    void disk_reserve_does_not_grow_in_a_replacement() throws IOException {
        try (var reserve = new DiskReserve(files, data.resolve("reserve"), () -> 1 << 30, () -> 1 << 30)) {
            replace();
            reserve.refill(0);
        }
        assertThat(files.list(data)).containsExactly("marker");
    }

    @Test
    void replacement_during_an_open_is_detected() {
        FileSystem racing = guard.wrap(new ForwardingFileSystem(FileSystem.real()) {
            @Override
            public FileHandle open(Path path, FileSystem.OpenMode mode) throws IOException {
                replace();
                return super.open(path, mode);
            }
        });
        assertThatThrownBy(() -> racing.open(marker, OpenMode.READ_WRITE)).isInstanceOf(DirectoryMovedException.class);
    }

    @Test
    void open_file_is_written_without_a_check_and_never_reads_its_replacement() throws IOException {
        try (FileHandle file = files.open(marker, OpenMode.SHARED)) {
            replace();
            file.writeFully(ByteBuffer.wrap(new byte[] {'!'}), 4);
            file.sync();
            assertThatThrownBy(() -> file.read(ByteBuffer.allocate(1), 0)).hasMessageContaining("replaced");
        }
        assertThat(old.resolve("marker")).hasContent("ours!");
        assertThat(reports).isEmpty();
    }

    @Test
    void recreated_directory_cannot_reuse_the_inodes() throws IOException {
        Files.delete(marker);
        Files.delete(data);
        Files.createDirectory(data);
        Files.writeString(marker, "ours");
        guard.check();
        assertThat(reports).hasSize(1);
    }

    @Test
    void moving_the_directory_back_does_not_resume_operations() throws IOException {
        Files.move(data, old);
        guard.check();
        Files.move(old, data);
        assertThatThrownBy(() -> files.delete(marker)).isInstanceOf(DirectoryMovedException.class);
    }

    @Test
    void changed_attributes_are_not_a_move() throws IOException {
        for (Path path : List.of(data, marker)) {
            Files.setPosixFilePermissions(path, PosixFilePermissions.fromString("rwxrwx---"));
            Files.setOwner(path, Files.getOwner(path));
            Files.setLastModifiedTime(path, FileTime.fromMillis(0));
        }
        guard.check();
        assertThat(reports).isEmpty();
    }

    @Test
    void failed_stat_is_not_a_move() throws IOException {
        Files.move(data, old);
        Files.createSymbolicLink(data, data); // ELOOP, which unlike EACCES also affects root
        guard.check();
        Files.delete(data);
        Files.move(old, data);
        files.syncDirectory(data);
        assertThat(reports).isEmpty();
    }

    @Test
    void without_file_keys_only_a_missing_directory_is_reported() throws IOException {
        try (var zip = FileSystems.newFileSystem(data.resolve("keyless.zip"), Map.of("create", "true"))) {
            Path keyless = Files.createDirectory(zip.getPath("data"));
            assertThat(Files.getAttribute(keyless, "fileKey")).isNull();
            guard.add(keyless);
            guard.check();
            assertThat(reports).isEmpty();

            Files.delete(keyless);
            guard.check();
            assertThat(reports).hasSize(1);
        }
    }
}
