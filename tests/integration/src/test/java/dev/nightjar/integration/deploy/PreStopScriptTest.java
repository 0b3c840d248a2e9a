/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.Commands;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs the script that delays the stop of a voter against stubs of the members and the clock. */
@Tag("operations")
class PreStopScriptTest {
    @TempDir
    Path directory;

    /** The delay is 5 seconds, and the longest wait 7 more. */
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        ready ready stopping                | 2 | 5
        down ready stopping                 | 2 | 12
        stopping stuck ready                | 0 | 12
        back ready stopping                 | 2 | 8
        learner ready stopping              | 2 | 12
        down failing failing                | 2 | 12
        down failing stopping               | 2 | 12
        unnamed unnamed stopping            | 2 | 5
        down down stuck                     | 2 | 5
        ready ready down                    | 2 | 0
        ready stopping                      | 1 | 0
        stopping learner learner            | 0 | 5
        stopping stopping stopping          | 0 | 5
        down stopping stopping              | 1 | 5
        ready stopping stopping             | 2 | 5
        ready stopping stopping             | 1 | 12
        down ready ready stopping           | 3 | 12
        down ready ready ready stopping     | 4 | 5
        down down ready ready stopping      | 4 | 12
        """)
    void voter_keeps_running_while_the_quorum_needs_it(String states, int ordinal, String seconds) {
        String script = DeployFiles.text("tests/integration/clients/helm/pre-stop-stubs.sh")
                + DeployFiles.text("packaging/deploy/helm/scripts/pre-stop.sh");
        List<String> command = List.of("sh", "-c", script, "pre-stop", "n", "5", "7");

        var result = Commands.tryRun(
                directory, Duration.ofMinutes(1), command, Map.of("STATES", states, "POD_NAME", "n-" + ordinal));

        assertThat(result.errors()).isEmpty();
        assertThat(result.output().strip()).isEqualTo(seconds);
        assertThat(result.exitCode()).isZero();
    }
}
