/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap.datadir;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class OutdatedTest {
    private final Path dataDir;
    private final Path file;

    OutdatedTest(@TempDir Path dataDir) throws IOException {
        this.dataDir = dataDir;
        file = Files.createDirectory(dataDir.resolve("member")).resolve("outdated");
    }

    @Test
    void marker_of_release_0_6_0_is_read() throws Exception {
        Files.writeString(file, "nightjar outdated 1\nsettings\n42\nfinding\nremedy\n");

        assertThat(Outdated.read(dataDir)).isEqualTo(new Outdated("settings", 42, "finding", "remedy"));
    }

    @Test
    void later_version_is_refused() throws IOException {
        Files.writeString(file, "nightjar outdated 2\nsettings\n42\nfinding\nremedy\n");

        assertThatThrownBy(() -> Outdated.read(dataDir)).hasMessageContaining("has an unknown format");
    }
}
