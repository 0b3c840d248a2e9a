/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.hook;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.Installation;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/** {@code ctl subscribe} as a process that can be started again. Not thread-safe. */
final class HookProcess implements AutoCloseable {
    static final Duration TIMEOUT = Duration.ofSeconds(90);

    private final ProcessBuilder builder;
    private final Path log;
    private Process process;

    HookProcess(Path directory, String endpoints, String... arguments) throws IOException {
        List<String> command =
                new ArrayList<>(List.of(Installation.script(), "ctl", "--endpoints=" + endpoints, "subscribe"));
        command.addAll(List.of(arguments));
        log = Files.createTempFile(directory, "hook", ".log");
        builder = new ProcessBuilder(command)
                .directory(directory.toFile())
                .redirectErrorStream(true)
                .redirectOutput(ProcessBuilder.Redirect.appendTo(log.toFile()));
        process = launch();
    }

    private Process launch() throws IOException {
        Process started = builder.start();
        Commands.destroyOnJvmExit(started);
        return started;
    }

    void start() throws IOException {
        process = launch();
    }

    /** Sends SIGKILL to ctl, but not to its program. */
    void kill() {
        assertThat(process.isAlive()).as(output()).isTrue();
        process.destroyForcibly();
        var _ = awaitExit();
    }

    int terminate() {
        process.destroy();
        return awaitExit();
    }

    int awaitExit() {
        return process.onExit()
                .orTimeout(TIMEOUT.toSeconds(), TimeUnit.SECONDS)
                .join()
                .exitValue();
    }

    /** Returns the output and the errors of all runs. */
    String output() {
        return read(log);
    }

    void await(String description, BooleanSupplier condition) {
        Await.until(description, TIMEOUT, () -> !process.isAlive() || condition.getAsBoolean());
        assertThat(process.isAlive()).as(this::output).isTrue();
    }

    void awaitOutput(String text) {
        await("the output " + text, () -> output().contains(text));
    }

    /** Returns the empty string for a missing file. */
    static String read(Path file) {
        try {
            return new String(Files.readAllBytes(file), UTF_8);
        } catch (NoSuchFileException _) {
            return "";
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public void close() {
        List<ProcessHandle> program = process.descendants().toList();
        process.destroyForcibly();
        program.forEach(ProcessHandle::destroyForcibly);
        var _ = awaitExit();
    }
}
