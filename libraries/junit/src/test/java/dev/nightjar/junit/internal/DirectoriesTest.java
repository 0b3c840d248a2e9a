/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit.internal;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("packaging")
class DirectoriesTest {
    @Test
    void only_directories_of_ended_processes_are_abandoned(@TempDir Path parent) throws IOException {
        Path created = Directories.create();
        Files.delete(created);
        String name = String.valueOf(created.getFileName());
        String pid = "-" + ProcessHandle.current().pid() + "-";
        Path running = Files.createDirectory(parent.resolve(name));
        Path foreign = Files.createDirectory(parent.resolve("nightjar-junit-notes"));
        Path ended = parent.resolve(name.replace(pid, "-" + Integer.MAX_VALUE + "-"));
        Files.createDirectories(ended.resolve("m0"));

        Directories.deleteAbandoned(parent);

        assertThat(ended).doesNotExist();
        assertThat(running).exists();
        assertThat(foreign).exists();
    }
}
