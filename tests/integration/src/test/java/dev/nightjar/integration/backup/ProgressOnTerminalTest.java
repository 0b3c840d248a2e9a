/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.Installation;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the commands that have a progress bar on a pseudo-terminal, with standard output redirected. */
@Tag("backup")
class ProgressOnTerminalTest {

    @TempDir
    private Path directory;

    @Test
    void bars_appear_on_standard_error_only_if_that_is_a_terminal() {
        try (ServerUnderTest server = ServerKind.NIGHTJAR.newServer(directory.resolve("server"), List.of())) {
            server.start();
            String ctl = "ctl --dial-timeout=60s --command-timeout=60s --endpoints=" + server.endpoint();

            assertThat(onTerminal(ctl + " snapshot save backup"))
                    .containsPattern("Saving \\[=+] 100% .*B/s  0:00 left");
            assertThat(directory.resolve("stdout"))
                    .content()
                    .startsWith("Snapshot saved")
                    .doesNotContain("\033");
        }
        assertThat(onTerminal("snapshot restore backup --data-dir=data")).contains("Verifying [", "Restoring [");
        assertThat(onTerminal("store verify --data-dir=data")).containsPattern("Store \\[=+ *] +\\d+% .*B/s");
        assertThat(onTerminal("store verify --data-dir=data 2>stderr")).isEmpty();
        assertThat(directory.resolve("stderr")).isEmptyFile();
        assertThat(directory.resolve("stdout")).content().endsWith("ok\n");
    }

    /** Runs {@code nightjar} and returns what it wrote to the terminal. */
    private String onTerminal(String arguments) {
        String command = "'" + Installation.script() + "' " + arguments + " >stdout";
        return Commands.tryRun(
                        directory,
                        Duration.ofMinutes(2),
                        List.of("script", "--quiet", "--command", command, "/dev/null"),
                        Map.of("TERM", "xterm", "SHELL", "/bin/sh"))
                .output();
    }
}
