/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.fs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.fs.FileSystem.OpenMode;
import dev.nightjar.fs.testing.WindowsRules;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Shows that the tests which run under these rules can fail. */
class WindowsRulesTest {
    @Test
    void mapped_file_is_locked_under_all_its_names_until_it_is_unmapped(@TempDir Path root) throws IOException {
        WindowsRules rules = new WindowsRules();
        FileSystem files = rules.enforceOn(FileSystem.real());
        Path directory = root.resolve("directory");
        Path link = root.resolve("link");
        files.createDirectories(directory);
        try (Arena arena = Arena.ofConfined()) {
            try (FileHandle file = files.open(directory.resolve("file"), OpenMode.CREATE_NEW)) {
                file.writeFully(ByteBuffer.allocate(100), 0);
                var _ = file.map(100, arena);
                assertThatThrownBy(() -> file.setSize(50)).hasMessageContaining("truncate");
            }
            files.link(link, directory.resolve("file"));
            assertThatThrownBy(() -> files.delete(link)).hasMessageContaining("delete");
            assertThatThrownBy(() -> files.rename(directory, root.resolve("moved")))
                    .hasMessageContaining("rename");
        }
        files.delete(link);
        files.rename(directory, root.resolve("moved"));
        assertThatThrownBy(() -> files.open(root.resolve("name."), OpenMode.CREATE_NEW))
                .hasMessageContaining("invalid");
        assertThat(rules.violations()).hasSize(4);
    }
}
