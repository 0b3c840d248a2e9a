/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.driver;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/** Runs external commands. Thread-safe. */
public final class Commands {
    /** The exit code, standard output and standard error of a command. */
    public record Result(int exitCode, String output, String errors) {}

    private static final Set<Process> RUNNING = ConcurrentHashMap.newKeySet();

    static {
        Runtime.getRuntime()
                .addShutdownHook(new Thread(() -> RUNNING.forEach(Process::destroyForcibly), "process-cleanup"));
    }

    private Commands() {}

    /** Kills {@code process} when this JVM exits, in case a test ends without closing it. */
    public static void destroyOnJvmExit(Process process) {
        RUNNING.add(process);
        var _ = process.onExit().thenAccept(RUNNING::remove);
    }

    /** Runs a command that must succeed and returns its standard output. */
    public static String run(Path directory, Duration timeout, List<String> command) {
        Result result = tryRun(directory, timeout, command, Map.of());
        if (result.exitCode() != 0) {
            throw new AssertionError("%s exited with %d%n%s%n%s"
                    .formatted(String.join(" ", command), result.exitCode(), result.output(), result.errors()));
        }
        return result.output();
    }

    /** Runs a command with additional environment variables. Fails only if it cannot be started or times out. */
    public static Result tryRun(
            Path directory, Duration timeout, List<String> command, Map<String, String> environment) {
        try {
            Path output = Files.createTempFile("verify", ".out");
            Path errors = Files.createTempFile("verify", ".err");
            try {
                ProcessBuilder builder = new ProcessBuilder(command)
                        .directory(directory.toFile())
                        .redirectInput(ProcessBuilder.Redirect.from(new java.io.File("/dev/null")))
                        .redirectOutput(output.toFile())
                        .redirectError(errors.toFile());
                builder.environment().keySet().removeIf(name -> name.startsWith("ETCDCTL_"));
                builder.environment().putAll(environment);
                Process process = start(builder);
                destroyOnJvmExit(process);
                boolean exited = process.waitFor(timeout.toMillis(), TimeUnit.MILLISECONDS);
                if (!exited) {
                    process.destroyForcibly().waitFor();
                    throw new AssertionError("%s did not exit within %s%n%s%n%s"
                            .formatted(String.join(" ", command), timeout, text(output), text(errors)));
                }
                return new Result(process.exitValue(), text(output), text(errors));
            } finally {
                Files.delete(output);
                Files.delete(errors);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new AssertionError("interrupted while running " + command, e);
        }
    }

    private static Process start(ProcessBuilder builder) {
        try {
            return builder.start();
        } catch (IOException e) {
            throw new AssertionError(
                    "cannot run " + builder.command().getFirst() + ": install it, and list it in build-support/suites",
                    e);
        }
    }

    private static String text(Path file) throws IOException {
        return Files.readString(file, StandardCharsets.UTF_8);
    }
}
