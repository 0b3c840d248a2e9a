/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import dev.nightjar.ctl.connection.CtlException;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PasswordReaderTest {

    private final ByteArrayOutputStream out = new ByteArrayOutputStream();

    @Test
    void prompt_goes_to_the_terminal_instead_of_the_output() {
        ByteArrayOutputStream terminal = new ByteArrayOutputStream();

        assertThat(passwords("se cret\n", new PrintStream(terminal, true, StandardCharsets.UTF_8))
                        .prompt("Password: "))
                .isEqualTo("se cret");
        assertThat(terminal.toString(StandardCharsets.UTF_8)).isEqualTo("Password: \n");
        assertThat(out.size()).isZero();
    }

    @ParameterizedTest
    @ValueSource(strings = {"é\nrest", "é\r\nrest"})
    void without_a_terminal_exactly_one_line_is_consumed(String input) throws Exception {
        InputStream in = new ByteArrayInputStream(input.getBytes(StandardCharsets.UTF_8));

        assertThat(new PasswordReader(console(in, null)).prompt("Password: ")).isEqualTo("é");
        assertThat(out.toString(StandardCharsets.UTF_8)).isEqualTo("Password: \n");
        assertThat(in.readAllBytes()).asString(StandardCharsets.UTF_8).isEqualTo("rest");
    }

    @Test
    void oversized_password_is_rejected() {
        String longest = "x".repeat(PasswordReader.MAX_PASSWORD_BYTES);

        assertThat(passwords(longest + "\n", null).readNew()).isEqualTo(longest);
        assertThatExceptionOfType(CtlException.class)
                .isThrownBy(() -> passwords(longest + "x\n", null).readNew());
    }

    private PasswordReader passwords(String input, @Nullable PrintStream terminal) {
        return new PasswordReader(console(new ByteArrayInputStream(input.getBytes(StandardCharsets.UTF_8)), terminal));
    }

    private Console console(InputStream in, @Nullable PrintStream terminal) {
        PrintStream print = new PrintStream(out, true, StandardCharsets.UTF_8);
        return new Console(Map.of(), in, print, print, System::nanoTime, pause -> {}, () -> terminal, action -> {});
    }
}
