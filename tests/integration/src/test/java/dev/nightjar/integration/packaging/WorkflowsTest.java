/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.packaging;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.ToolCache;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Checks the GitHub workflows with actionlint, which runs ShellCheck on their commands. */
@Tag("packaging")
class WorkflowsTest {
    @Test
    void actionlint_has_no_findings() {
        Path programs = ToolCache.condaPrograms("actionlint");

        Commands.Result result = Commands.tryRun(
                ToolCache.module().resolve("../.."),
                Duration.ofMinutes(5),
                List.of("sh", "-c", "actionlint .github/workflows/*"),
                Map.of("PATH", programs + ":" + System.getenv("PATH")));

        assertThat(result.exitCode()).as(result.output() + result.errors()).isZero();
    }
}
