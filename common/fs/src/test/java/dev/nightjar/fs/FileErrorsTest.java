/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.fs;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.FileSystemException;
import org.junit.jupiter.api.Test;

class FileErrorsTest {
    @Test
    void read_only_file_system_names_the_cure_once() {
        String message = FileErrors.describe(new FileSystemException("/mnt/backup", null, "Read-only file system"));

        assertThat(message).startsWith("/mnt/backup: Read-only file system; ").contains("ReadWritePaths=");
        assertThat(FileErrors.withAdvice(message)).isEqualTo(message);
    }
}
