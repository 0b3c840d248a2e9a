/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ctl;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.Installation;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Loads the output of {@code nightjar completion bash}, which comes from both jars, into bash. */
@Tag("operations")
class ShellCompletionTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);

    /** Calls the registered function as bash does, with the words of the line as arguments. */
    private static final String COMPLETE = """
            source completion.sh
            COMP_WORDS=("$@")
            COMP_CWORD=$(($# - 1))
            registration=$(complete -p "$1")
            function=${registration#* -F }
            "${function%% *}"
            echo "${COMPREPLY[*]}"
            """;

    @TempDir
    static Path directory;

    @BeforeAll
    static void generateScript() throws IOException {
        Files.writeString(
                directory.resolve("completion.sh"),
                Commands.run(directory, TIMEOUT, List.of(Installation.script(), "completion", "bash")));
    }

    /** The caret is the cursor. Without a result, bash completes file names. */
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        nightjar s^                                     | snapshot store
        nightjar --name a --listen-peer^                | --listen-peer-urls
        nightjar store ^                                | stat verify
        nightjar store verify --data-dir ^              | ''
        nightjar snapshot status f --write-out = t^     | table
        nightjar snapshot save --endp^                  | --endpoints
        nightjar snapshot save ^                        | ''
        nightjar dev-cluster --quota^                   | --quota-backend-bytes
        nightjar completion ^                           | bash zsh
        nightjar help ctl le^                           | lease
        nightjar ctl help lease g^                      | grant
        nightjar ctl get status --pre^                  | --prefix
        nightjar ctl --user role me^                    | member
        nightjar ctl get a -w j^                        | json
        nightjarctl --endpoints = h : 1 member pro^     | promote
        nightjarctl endpoint status --clu^              | --cluster
        """)
    void word_at_the_cursor_is_completed(String line, String expected) {
        List<String> command = new ArrayList<>(List.of("bash", "-c", COMPLETE, "bash"));
        command.addAll(List.of(line.replace("^", "").split(" ", -1)));

        assertThat(Commands.run(directory, TIMEOUT, command).strip()).isEqualTo(expected);
    }
}
