/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.subscribe;

import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.WRITE;

import dev.nightjar.cli.Platform;
import dev.nightjar.cli.text.Quoted;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.ctl.command.Subprocess;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.fs.OwnerOnlyFiles;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The program of a hook. Not thread-safe.
 *
 * <p>Its standard input is a complete file. With a pipe, a kill of the hook would look like the end of the input, in the
 * middle of a snapshot. It inherits standard output and standard error, so a daemon that it starts holds nothing up.
 */
final class Program {

    /** How long a program may take to end after SIGTERM. Shorter than what systemd and Kubernetes give the hook. */
    private static final Duration STOP_TIMEOUT = Duration.ofSeconds(10);

    private static final Duration STOP_POLL_INTERVAL = Duration.ofMillis(10);

    /** As in a shell. */
    private static final int CANNOT_RUN = 127;

    private final List<String> command;
    private final Console console;
    private boolean hasStarted;

    private Program(List<String> command, Console console) {
        this.command = List.copyOf(command);
        this.console = console;
    }

    /** Fails now for a program that cannot be run, because the first change may be days away. */
    static Program find(List<String> command, Console console) {
        Program program = new Program(command, console);
        if (Platform.isWindows()) {
            return program;
        }
        if (!FileNames.CHARSET.newEncoder().canEncode(String.join(" ", command))) {
            throw program.cannotRun("the command has characters that cannot be encoded as " + FileNames.CHARSET);
        }
        String name = command.getFirst();
        String path = System.getenv("PATH");
        if (name.contains("/")) {
            if (!isExecutable(Path.of(name))) {
                throw program.cannotRun(Files.exists(Path.of(name)) ? "it is not an executable file" : "no such file");
            }
        } else if (path != null
                && FileNames.CHARSET.newEncoder().canEncode(path)
                && Stream.of(path.split(":", -1)).noneMatch(directory -> isExecutable(Path.of(directory, name)))) {
            throw program.cannotRun(
                    "it is not in the PATH" + (isExecutable(Path.of(name)) ? "; did you mean ./" + name + "?" : ""));
        }
        return program;
    }

    private static boolean isExecutable(Path file) {
        return Files.isRegularFile(file) && Files.isExecutable(file);
    }

    private CtlException cannotRun(String cause) {
        return new CtlException(CANNOT_RUN, "cannot run " + Quoted.of(name()) + ": " + cause);
    }

    String name() {
        return command.getFirst();
    }

    /**
     * Runs the program once, and returns why it failed, or null if it succeeded. A run that was told to stop has not
     * succeeded whatever its exit code, because a program that handles the signal may exit with 0 halfway through.
     *
     * @param locks record the program's process ID, so that the next hook can wait for an orphan
     */
    @Nullable
    String run(Spool input, List<HookLock> locks, CompletableFuture<?> stop) throws IOException, InterruptedException {
        Path file = locks.isEmpty()
                ? Files.createTempFile("nightjar-input", null)
                : locks.getFirst().inputFile();
        Process process = null;
        try {
            try (FileChannel channel = OwnerOnlyFiles.open(file, locks.isEmpty() ? CREATE : CREATE_NEW, WRITE)) {
                input.input(0).transferTo(Channels.newOutputStream(channel));
            }
            try {
                process = start(file);
            } catch (IOException e) {
                String cause = String.valueOf(
                                Objects.requireNonNullElse(e.getCause(), e).getMessage())
                        .strip();
                if (!hasStarted) {
                    throw cannotRun(cause);
                }
                return cause; // it may be in the middle of being replaced
            }
            hasStarted = true;
            for (HookLock lock : locks) {
                lock.recordProgram(process.pid());
            }
            if (!Platform.isWindows()) {
                Files.delete(file);
            }
            CompletableFuture.anyOf(process.onExit(), stop).join();
            if (stop.isDone()) {
                return "it was stopped";
            }
            return process.exitValue() == 0 ? null : "exit status " + process.exitValue();
        } finally {
            if (process != null && process.isAlive()) {
                terminate(process);
            }
            Files.deleteIfExists(file);
            for (HookLock lock : locks) {
                lock.forgetProgram();
            }
        }
    }

    private Process start(Path input) throws IOException {
        ProcessBuilder builder = new ProcessBuilder(command).inheritIO().redirectInput(input.toFile());
        Subprocess.restoreLocale(builder.environment());
        return builder.start();
    }

    /** Includes the children, because a shell neither forwards a signal nor handles it while it waits for one. */
    private void terminate(Process process) throws InterruptedException {
        List<ProcessHandle> all = Stream.concat(Stream.of(process.toHandle()), process.descendants())
                .toList();
        all.forEach(ProcessHandle::destroy);
        long deadlineNanos = console.nanoTime().getAsLong() + STOP_TIMEOUT.toNanos();
        while (all.stream().anyMatch(HookLock::isRunning)) {
            if (console.nanoTime().getAsLong() - deadlineNanos > 0) {
                console.notice(name() + " has not ended " + STOP_TIMEOUT.toSeconds() + "s after SIGTERM; killing it");
                all.stream()
                        .flatMap(member -> Stream.concat(Stream.of(member), member.descendants()))
                        .toList()
                        .forEach(ProcessHandle::destroyForcibly);
                break;
            }
            console.pause().accept(STOP_POLL_INTERVAL);
        }
        process.waitFor(STOP_TIMEOUT);
    }
}
