/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.driver;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

class FreshServerTest {
    @Test
    void server_directory_is_deleted_recursively() throws IOException {
        Path directory = FreshServer.newDirectory();
        Files.createDirectories(directory.resolve("a/b"));
        Files.writeString(directory.resolve("a/b/c"), "c");
        FreshServer.deleteTree(directory);
        assertThat(directory).doesNotExist();
    }

    @Test
    void other_directories_are_rejected() throws IOException {
        Path created = FreshServer.newDirectory();
        for (Path other : new Path[] {
            Path.of(""), created.getParent(), created.resolve("../.."), created.resolve(".."), created.getRoot()
        }) {
            assertThatThrownBy(() -> FreshServer.deleteTree(other)).isInstanceOf(IllegalArgumentException.class);
        }
        FreshServer.deleteTree(created);
    }
}
