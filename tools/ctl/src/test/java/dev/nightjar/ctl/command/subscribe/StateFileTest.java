/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.subscribe;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class StateFileTest {
    private static final Position POSITION = new Position(42, "token");

    private final Path file;

    StateFileTest(@TempDir Path directory) throws IOException {
        file = directory.resolve("app.state");
        try (StateFile state = StateFile.open(file)) {
            state.save(POSITION);
        }
    }

    private Position read() throws IOException {
        try (StateFile state = StateFile.open(file)) {
            return state.position();
        }
    }

    @Test
    void file_of_release_0_6_0_is_read() throws IOException {
        Files.writeString(file, "{\"revision\":42,\"resume_token\":\"token\",\"checksum\":\"c5e06585\"}\n");
        assertThat(read()).isEqualTo(POSITION);
    }

    @Test
    void file_survives_an_editor() throws IOException {
        Files.writeString(
                file,
                (char) 0xfeff + Files.readString(file).replace(",", ",\n  ").replace("\n", "\r\n"));
        assertThat(read()).isEqualTo(POSITION);
    }

    /** Only a blank file lets {@code --resume-token} apply. */
    @Test
    void cleared_position_differs_from_a_blank_file() throws IOException {
        Files.delete(file);
        try (StateFile state = StateFile.open(file)) {
            assertThat(state.isBlank()).isTrue();
            state.save(Position.NONE);
        }
        try (StateFile state = StateFile.open(file)) {
            assertThat(state.isBlank()).isFalse();
            assertThat(state.position()).isEqualTo(Position.NONE);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "\r\n"})
    void empty_file_has_no_position(String content) throws IOException {
        Files.writeString(file, content);
        assertThat(read()).isEqualTo(Position.NONE);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "{\"revision\":4",
                "{}",
                "42",
                "\0\0\0",
                "root:x:0:0",
                "{\"revision\":43,\"resume_token\":\"token\",\"checksum\":\"0\"}"
            })
    void other_content_is_refused_and_kept(String content) throws IOException {
        Files.writeString(file, content);
        assertThatThrownBy(this::read).hasMessageContaining("app.state is damaged or is not a state file: it");
        assertThat(file).hasContent(content);
    }

    @Test
    void second_hook_is_refused() throws IOException {
        try (StateFile _ = StateFile.open(file)) {
            assertThatThrownBy(this::read).hasMessageContaining("in use by another");
        }
        assertThat(read()).isEqualTo(POSITION);
    }
}
