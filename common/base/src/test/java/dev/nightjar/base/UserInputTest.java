/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.base;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class UserInputTest {
    @TempDir
    Path directory;

    @Test
    void limit_is_inclusive_for_files_and_streams() throws IOException {
        Path file = Files.write(directory.resolve("file"), new byte[10]);

        assertThat(UserInput.bytes(file, 10)).hasSize(10);
        assertThat(UserInput.bytes(new ByteArrayInputStream(new byte[10]), 10)).hasSize(10);
        assertThatThrownBy(() -> UserInput.bytes(file, 9)).hasMessage("larger than the limit of 9 bytes");
        var stream = new ByteArrayInputStream(new byte[100]);
        assertThatThrownBy(() -> UserInput.bytes(stream, 9)).hasMessage("larger than the limit of 9 bytes");
        assertThat(stream.available()).isEqualTo(90);
    }

    @ParameterizedTest
    @ValueSource(strings = {"UTF-16", "UTF-16LE", "x-UTF-16LE-BOM", "UTF-32", "windows-1252"})
    void other_encodings_are_refused(String charset) {
        assertThatThrownBy(() -> UserInput.text("gr\u00fcn".getBytes(Charset.forName(charset))))
                .hasMessageStartingWith("not UTF-8 text");
    }

    @ParameterizedTest
    @ValueSource(strings = {"a b", "a b\n", "a b\r\n", "\ufeffa b\r\n\r\n", "\na b\n \n"})
    void password_is_the_visible_line(String content) throws IOException {
        assertThat(UserInput.password(Files.writeString(directory.resolve("file"), content)))
                .isEqualTo("a b");
    }
}
