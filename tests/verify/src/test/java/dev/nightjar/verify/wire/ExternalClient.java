/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.wire;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.fail;

import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * A gRPC client program in another language. It is built under {@code target}, and the build is cached by a hash of its
 * sources. Not thread-safe.
 *
 * @param directoryName its directory under {@code tests/verify/clients}
 * @param tool the executable that must be on the PATH to build and run it
 * @param buildCommands the commands that build it, run in order in the build directory
 * @param runCommand the command that runs it in the build directory
 */
record ExternalClient(String directoryName, String tool, List<List<String>> buildCommands, List<String> runCommand) {

    /** The first build downloads and compiles dependencies, which can take minutes on a busy machine. */
    private static final Duration BUILD_TIMEOUT = Duration.ofMinutes(8);

    private static final Duration RUN_TIMEOUT = Duration.ofMinutes(3);

    static final ExternalClient GO = new ExternalClient(
            "wire-go", "go", List.of(List.of("go", "build", "-trimpath", "-o", "client", ".")), List.of("./client"));

    static final ExternalClient NODE = new ExternalClient(
            "wire-node", "npm", List.of(List.of("npm", "ci", "--ignore-scripts")), List.of("node", "main.mjs"));

    static final ExternalClient PYTHON = new ExternalClient(
            "wire-python",
            "python3",
            List.of(
                    List.of("python3", "-m", "venv", "venv"),
                    List.of("venv/bin/pip", "install", "--no-deps", "-r", "requirements.txt")),
            List.of("venv/bin/python", "main.py"));

    /** Runs the program and returns the lines it printed. */
    List<String> run(String target) throws IOException, InterruptedException {
        Path buildDirectory = build();
        List<String> command = new ArrayList<>(runCommand);
        command.add(target);
        return execute(buildDirectory, command, RUN_TIMEOUT).lines();
    }

    private Path build() throws IOException, InterruptedException {
        if (!isOnPath(tool)) {
            fail("The gRPC client %s requires \"%s\", which was not found on the PATH.", directoryName, tool);
        }
        Path source = Path.of("clients", directoryName);
        List<Path> files;
        try (Stream<Path> all = Files.list(source)) {
            files = all.filter(Files::isRegularFile).sorted().toList();
        }
        Path buildDirectory = Path.of("target", "clients", directoryName + "-" + digest(files))
                .toAbsolutePath();
        Path marker = buildDirectory.resolve("built");
        if (Files.exists(marker)) {
            return buildDirectory;
        }
        Files.createDirectories(buildDirectory);
        for (Path file : files) {
            Files.copy(file, buildDirectory.resolve(file.getFileName()), StandardCopyOption.REPLACE_EXISTING);
        }
        for (List<String> command : buildCommands) {
            Output output = execute(buildDirectory, command, BUILD_TIMEOUT);
            assertThat(output.exitCode())
                    .as(
                            "exit code of %s in %s; output:%n%s",
                            command, buildDirectory, String.join("\n", output.lines()))
                    .isZero();
        }
        Files.createFile(marker);
        return buildDirectory;
    }

    private record Output(int exitCode, List<String> lines) {}

    private static Output execute(Path directory, List<String> command, Duration timeout)
            throws IOException, InterruptedException {
        Path log = Files.createTempFile(directory, "output", ".log");
        Process process = new ProcessBuilder(command)
                .directory(directory.toFile())
                .redirectErrorStream(true)
                .redirectOutput(log.toFile())
                .start();
        boolean exited = process.waitFor(timeout.toSeconds(), TimeUnit.SECONDS);
        if (!exited) {
            process.destroyForcibly().waitFor();
        }
        List<String> lines = Files.readAllLines(log, StandardCharsets.UTF_8);
        Files.delete(log);
        assertThat(exited)
                .as("%s exits within %s; output: %s", command, timeout, lines)
                .isTrue();
        return new Output(process.exitValue(), lines);
    }

    private static boolean isOnPath(String program) {
        String path = System.getenv("PATH");
        return path != null
                && Stream.of(path.split(File.pathSeparator, -1))
                        .map(entry -> Path.of(entry, program))
                        .anyMatch(Files::isExecutable);
    }

    private static String digest(List<Path> files) throws IOException {
        try {
            var digest = MessageDigest.getInstance("SHA-256");
            for (Path file : files) {
                digest.update(file.getFileName().toString().getBytes(StandardCharsets.UTF_8));
                digest.update(Files.readAllBytes(file));
            }
            return HexFormat.of().formatHex(digest.digest(), 0, 8);
        } catch (NoSuchAlgorithmException e) {
            throw new AssertionError(e);
        }
    }
}
