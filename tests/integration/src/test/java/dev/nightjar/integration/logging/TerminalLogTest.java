/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.logging;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.Installation;
import dev.nightjar.integration.support.driver.ProcessOutput;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests that a person at a terminal gets plain lines, and everybody else JSON. */
@Tag("operations")
class TerminalLogTest {
    private static final String PLAIN_LINE = "\\d\\d:\\d\\d:\\d\\d [^{]*";

    @TempDir
    Path directory;

    @Test
    void start_and_stop_are_a_few_plain_lines() {
        try (ServerUnderTest server = Installation.newServer(directory, List.of())) {
            server.startOnTerminal();
            server.output().await("/console/", ServerUnderTest.START_TIMEOUT);

            assertThat(server.output().lines())
                    .allMatch(line -> line.matches(PLAIN_LINE))
                    .filteredOn(line -> !line.contains(" warn: "))
                    .hasSizeLessThan(6)
                    .anyMatch(line -> line.contains(server.dataDirectory().toString()))
                    .anyMatch(line -> line.contains("requests on http://" + server.endpoint()));

            var _ = server.terminate();
            assertThat(server.output().lines())
                    .last()
                    .asString()
                    .matches(PLAIN_LINE)
                    .endsWith(" stopped");
        }
    }

    @Test
    void standby_names_its_source() {
        try (ServerUnderTest server = Installation.newServer(directory, List.of("--standby-of=http://127.0.0.1:1"))) {
            server.launchOnTerminal();

            assertThat(server.output().await("read-only until it is promoted", ServerUnderTest.START_TIMEOUT))
                    .matches(PLAIN_LINE)
                    .contains("127.0.0.1:1");
        }
    }

    @ParameterizedTest
    @CsvSource({"'', " + PLAIN_LINE, "--log-outputs=stdout, [^{]*\\tinfo\\t.*"})
    void dev_cluster_logs_no_json(String flag, String format) throws IOException {
        String command = "exec %s dev-cluster --members=1 --base-port=0 --log-level=info %s"
                .formatted(Installation.script(), flag);
        Process terminal = new ProcessBuilder("script", "--quiet", "--command", command, "/dev/null")
                .directory(directory.toFile())
                .start();
        try {
            ProcessOutput output = new ProcessOutput(terminal, directory.resolve("terminal.log"));

            assertThat(output.await("added member", ServerUnderTest.START_TIMEOUT))
                    .matches(format);
        } finally {
            terminal.descendants().forEach(ProcessHandle::destroyForcibly);
            var _ = terminal.onExit().join();
        }
    }

    @ParameterizedTest
    @CsvSource(delimiter = ';', textBlock = """
            bin/nightjar --election-timeout=1                          ; false
            bin/nightjar --election-timeout=1 2>&1 | cat               ; true
            bin/nightjar --election-timeout=1 --log-format=json        ; true
            bin/etcd --election-timeout=1                              ; true
            NIGHTJAR_SWAP_CHECK=false bin/nightjar --election-timeout=1; true
            """)
    void format_depends_on_who_reads(String command, boolean json) {
        String script = command.replace("bin/", Installation.home() + "/bin/");
        Commands.Result result = Commands.tryRun(
                directory,
                ServerUnderTest.START_TIMEOUT,
                List.of("script", "--quiet", "--command", script, "/dev/null"),
                Map.of());

        assertThat(result.output()).contains("election-timeout");
        assertThat(result.output().startsWith("{")).as("%s", result).isEqualTo(json);
    }
}
