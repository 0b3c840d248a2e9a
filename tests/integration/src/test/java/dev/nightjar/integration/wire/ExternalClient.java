/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.wire;

import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.ToolCache;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;

/** A gRPC client program in another language, from {@code tests/integration/clients}. */
enum ExternalClient {
    GO,
    NODE,
    PYTHON;

    /** The first build downloads and compiles dependencies, which can take minutes on a busy machine. */
    private static final Duration BUILD_TIMEOUT = Duration.ofMinutes(8);

    private static final Duration RUN_TIMEOUT = Duration.ofMinutes(3);

    /** Runs the program and returns the lines it printed. */
    List<String> run(String target) throws IOException {
        String output = switch (this) {
            case GO ->
                Commands.run(
                        build("wire-go", "go", "build", "-trimpath", "-o", "client", "."),
                        RUN_TIMEOUT,
                        List.of("./client", target));
            case NODE ->
                Commands.run(
                        build("wire-node", "npm", "ci", "--ignore-scripts"),
                        RUN_TIMEOUT,
                        List.of("node", "main.mjs", target));
            case PYTHON ->
                Commands.run(
                        ToolCache.clients().resolve("wire-python"),
                        RUN_TIMEOUT,
                        List.of(
                                "env",
                                "PYTHONPATH=" + ToolCache.pythonPackages("wire-python"),
                                "python3",
                                "-B",
                                "main.py",
                                target));
        };
        return output.lines().toList();
    }

    /** Returns a cached copy of the program's sources, in which the command has run. */
    private static Path build(String name, String... command) throws IOException {
        Path source = ToolCache.clients().resolve(name);
        try (Stream<Path> files = Files.list(source)) {
            return ToolCache.get(
                    name, files.filter(Files::isRegularFile).sorted().toList(), copy -> {
                        var _ = Commands.run(source, BUILD_TIMEOUT, List.of("cp", "-R", ".", copy.toString()));
                        var _ = Commands.run(copy, BUILD_TIMEOUT, List.of(command));
                    });
        }
    }
}
