/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.fs;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class OwnerOnlyFilesTest {
    @Test
    void new_files_and_all_new_parents_are_owner_only(@TempDir Path root) throws IOException {
        OwnerOnlyFiles.createDirectories(root.resolve("a/b"));
        OwnerOnlyFiles.createFile(root.resolve("created"));
        OwnerOnlyFiles.open(root.resolve("opened"), StandardOpenOption.CREATE, StandardOpenOption.WRITE)
                .close();
        assertThat(mode(root.resolve("a"))).isEqualTo("rwx------");
        assertThat(mode(root.resolve("a/b"))).isEqualTo("rwx------");
        assertThat(mode(root.resolve("created"))).isEqualTo("rw-------");
        assertThat(mode(root.resolve("opened"))).isEqualTo("rw-------");
    }

    @Test
    void file_system_without_posix_permissions_is_supported(@TempDir Path root) throws IOException {
        try (var zip = FileSystems.newFileSystem(root.resolve("files.zip"), Map.of("create", "true"))) {
            Path file = zip.getPath("/a/file");
            OwnerOnlyFiles.createDirectories(zip.getPath("/a"));
            OwnerOnlyFiles.createFile(file);
            OwnerOnlyFiles.restrict(file);
            assertThat(file).isRegularFile();
        }
    }

    private static String mode(Path path) throws IOException {
        return PosixFilePermissions.toString(Files.getPosixFilePermissions(path));
    }
}
