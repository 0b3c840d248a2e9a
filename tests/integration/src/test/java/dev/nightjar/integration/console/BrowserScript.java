/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.console;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.integration.support.driver.ToolCache;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.Writer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** Runs a file of browser tests in {@code tests/integration/clients/console}. */
public final class BrowserScript {
    private static final Path SOURCES = ToolCache.clients().resolve("console");
    private static final Duration SCRIPT_TIMEOUT = Duration.ofMinutes(10);

    private BrowserScript() {}

    /** Fails unless all tests in the file pass. The script may kill and start the server. */
    public static void run(ServerUnderTest server, String script, String... arguments)
            throws IOException, InterruptedException {
        ProcessBuilder builder = new ProcessBuilder("node", script, server.endpoint())
                .directory(SOURCES.toFile())
                .redirectErrorStream(true);
        builder.command().addAll(List.of(arguments));
        builder.environment().put("NODE_PATH", ToolCache.nodeModules("console").toString());
        Process node = builder.start();
        Commands.destroyOnJvmExit(node);
        // Reading the output cannot be interrupted, so a hung script has to be killed.
        var _ = node.onExit()
                .orTimeout(SCRIPT_TIMEOUT.toSeconds(), TimeUnit.SECONDS)
                .exceptionally(_ -> node.destroyForcibly());
        try {
            String output = serveCommands(node, server);
            assertThat(node.waitFor()).as(output).isZero();
        } finally {
            node.destroy();
        }
    }

    /** Executes and acknowledges the script's commands until it exits, and returns its other output. */
    private static String serveCommands(Process node, ServerUnderTest server) throws IOException {
        StringBuilder output = new StringBuilder();
        try (BufferedReader lines = node.inputReader(StandardCharsets.UTF_8);
                Writer acknowledgements = node.outputWriter(StandardCharsets.UTF_8)) {
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                switch (line) {
                    case "server: kill" -> server.kill();
                    case "server: start" -> server.start();
                    default -> {
                        output.append(line).append('\n');
                        continue;
                    }
                }
                acknowledgements.append('\n').flush();
            }
        }
        return output.toString();
    }
}
