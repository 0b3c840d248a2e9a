/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.deploy;

import dev.nightjar.integration.support.driver.Commands;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** The command line of Docker or podman, and the image under test. */
final class ContainerEngine {
    static final Duration TIMEOUT = Duration.ofMinutes(3);

    private static final Optional<String> PROGRAM = variable("CONTAINER_ENGINE")
            .or(() ->
                    Stream.of("docker", "podman").filter(ContainerEngine::works).findFirst());

    private ContainerEngine() {}

    static String program() {
        return PROGRAM.orElseThrow(() -> new AssertionError(
                "this test needs a working container engine: docker or podman, or the program in CONTAINER_ENGINE"));
    }

    private static boolean works(String program) {
        return isOnPath(program)
                && Commands.tryRun(DeployFiles.ROOT, TIMEOUT, List.of(program, "info"), Map.of())
                                .exitCode()
                        == 0;
    }

    /** Returns the name of the image under test, and fails if the engine does not have it. */
    static String image() {
        String image = variable("NIGHTJAR_TEST_IMAGE").orElse("nightjar:local");
        Commands.Result result = tryRun("image", "inspect", image);
        if (result.exitCode() != 0) {
            throw new AssertionError("run `%s build --tag %s .` first, or set NIGHTJAR_TEST_IMAGE: %s"
                    .formatted(program(), image, result.errors()));
        }
        return image;
    }

    /** Runs a command of the engine that must succeed, and returns its stripped standard output. */
    static String run(String... arguments) {
        return Commands.run(DeployFiles.ROOT, TIMEOUT, command(arguments)).strip();
    }

    static Commands.Result tryRun(String... arguments) {
        return Commands.tryRun(DeployFiles.ROOT, TIMEOUT, command(arguments), Map.of());
    }

    static boolean isOnPath(String program) {
        return Stream.of(variable("PATH").orElse("").split(File.pathSeparator, -1))
                .anyMatch(directory -> Files.isExecutable(Path.of(directory, program)));
    }

    private static List<String> command(String... arguments) {
        return Stream.concat(Stream.of(program()), Stream.of(arguments)).toList();
    }

    private static Optional<String> variable(String name) {
        return Optional.ofNullable(System.getenv(name)).filter(value -> !value.isEmpty());
    }
}
