/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ReadProgressFileSystemTest {
    @Test
    void total_excludes_foreign_directories(@TempDir Path store) throws IOException {
        Files.write(store.resolve("format"), new byte[1]);
        Files.write(Files.createDirectory(store.resolve("data-00000001")).resolve("index"), new byte[20]);
        Files.write(Files.createDirectory(store.resolve("lost+found")).resolve("#12"), new byte[300]);
        Files.write(
                Files.createDirectory(store.resolve("data-00000001/.snapshot")).resolve("index"), new byte[4000]);

        assertThat(ReadProgressFileSystem.totalBytes(store)).isEqualTo(21);
    }
}
