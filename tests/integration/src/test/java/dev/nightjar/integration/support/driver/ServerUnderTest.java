/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.driver;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A server process that can be stopped and restarted with the same data directory and ports. It is a single-member
 * cluster unless its {@link ServerKind} is a follower. Not thread-safe.
 *
 * <p>The output of all runs is appended to {@code server.log} in its directory.
 */
public abstract class ServerUnderTest implements AutoCloseable {
    /** The line that etcd logs when it is ready. Tools wait for it, so Nightjar must log it too. */
    public static final String READY = "ready to serve client requests";

    /** Generous, because a cold JVM on a loaded machine starts slowly; it only has to detect hangs. */
    public static final Duration START_TIMEOUT = Duration.ofMinutes(2);

    private static final Duration STOP_TIMEOUT = Duration.ofSeconds(60);

    private final Path directory;
    private final List<String> flags;
    private List<String> javaOptions;
    private int clientPort = Ports.free();
    private int peerPort = Ports.free();
    private Path dataDirectory;
    private @Nullable Process process;
    private boolean onTerminal;
    private @Nullable ProcessOutput output;

    /** @param flags server flags; those that start with -D or -X are JVM options and are ignored for etcd */
    protected ServerUnderTest(Path directory, List<String> flags) {
        this.directory = directory;
        this.dataDirectory = directory.resolve("data");
        this.flags = flags.stream().filter(flag -> !isJvmOption(flag)).toList();
        this.javaOptions = flags.stream().filter(ServerUnderTest::isJvmOption).toList();
    }

    private static boolean isJvmOption(String flag) {
        return flag.startsWith("-D") || flag.startsWith("-X");
    }

    protected List<String> javaOptions() {
        return javaOptions;
    }

    /** Replaces the JVM options for subsequent starts. */
    public void setJavaOptions(String... options) {
        javaOptions = List.of(options);
    }

    /** Returns the executable and the arguments that precede the etcd flags. */
    protected abstract List<String> program();

    /** Makes the process release unused memory, if its runtime supports that. */
    public abstract void trimMemory();

    /** Returns the size of live heap objects, if available. Call {@link #trimMemory} first to exclude garbage. */
    public abstract OptionalLong liveHeapBytes();

    /** Starts the process and waits until it is ready to serve clients. */
    public void start() {
        launch();
        output().await(READY, START_TIMEOUT);
    }

    /** Like {@link #start}, with output to a pseudo-terminal. */
    public void startOnTerminal() {
        launchOnTerminal();
        output().await(READY, START_TIMEOUT);
    }

    /** Like {@link #launch}, with output to a pseudo-terminal. */
    public void launchOnTerminal() {
        String command = commandLine().stream()
                .map(argument -> "'" + argument.replace("'", "'\\''") + "'")
                .collect(Collectors.joining(" ", "exec ", ""));
        onTerminal = true;
        launch(List.of("script", "--quiet", "--return", "--command", command, "/dev/null"));
    }

    /** Starts the process without waiting. */
    public void launch() {
        onTerminal = false;
        launch(commandLine());
    }

    /** Like {@link #launch}, with additional flags for this run only. */
    public void launchWith(String... extraFlags) {
        onTerminal = false;
        launch(Stream.concat(commandLine().stream(), Stream.of(extraFlags)).toList());
    }

    private void launch(List<String> command) {
        if (isAlive()) {
            throw new IllegalStateException("already running: " + this);
        }
        try {
            Files.createDirectories(directory);
            ProcessBuilder builder =
                    new ProcessBuilder(command).directory(directory.toFile()).redirectErrorStream(true);
            Map<String, String> environment = builder.environment();
            environment.keySet().removeIf(name -> name.startsWith("ETCD") || name.startsWith("NIGHTJAR"));
            if (!javaOptions.isEmpty()) {
                // The start script reads JVM options from this variable.
                environment.put("NIGHTJAR_JAVA_OPTS", String.join(" ", javaOptions));
            }
            Process started = builder.start();
            Commands.destroyOnJvmExit(started);
            process = started;
            output = new ProcessOutput(started, logFile());
        } catch (IOException e) {
            throw new UncheckedIOException("cannot start " + this, e);
        }
    }

    private List<String> commandLine() {
        List<String> command = new ArrayList<>(program());
        String client =
                (flags.stream().anyMatch(flag -> flag.startsWith("--cert-file")) ? "https://" : "http://") + endpoint();
        String peer = "http://127.0.0.1:" + peerPort;
        command.addAll(List.of(
                "--name=verify",
                "--data-dir=" + dataDirectory(),
                "--listen-client-urls=" + client,
                "--advertise-client-urls=" + client,
                "--listen-peer-urls=" + peer,
                "--initial-advertise-peer-urls=" + peer,
                "--initial-cluster=verify=" + peer));
        command.addAll(flags);
        return command;
    }

    /** Configures this server to use a port or the data directory of another. Call before starting it. */
    public void collideWith(ServerUnderTest other, Collision collision) {
        switch (collision) {
            case CLIENT_PORT -> clientPort = other.clientPort;
            case PEER_PORT -> peerPort = other.peerPort;
            case DATA_DIRECTORY -> dataDirectory = other.dataDirectory;
        }
    }

    /** A resource that two running servers cannot share. */
    public enum Collision {
        CLIENT_PORT,
        PEER_PORT,
        DATA_DIRECTORY
    }

    /** Sends SIGKILL and waits for the process to exit. */
    public void kill() {
        var _ = server().destroyForcibly();
        awaitExit(STOP_TIMEOUT);
    }

    /** Suspends the process with SIGSTOP until {@link #resume}. */
    public void pause() {
        signal("STOP");
    }

    /** Resumes a suspended process. */
    public void resume() {
        signal("CONT");
    }

    private void signal(String name) {
        var _ = Commands.run(directory, STOP_TIMEOUT, List.of("sh", "-c", "kill -" + name + " " + pid()));
    }

    /** Sends SIGTERM, waits for the process to exit and returns its exit code. */
    public int terminate() {
        return terminate(STOP_TIMEOUT);
    }

    int terminate(Duration timeout) {
        // Process.destroy() would also close the pipes and lose the shutdown log, so use the ProcessHandle.
        var _ = server().destroy();
        return awaitExit(timeout);
    }

    /** Waits for the process to exit and returns its exit code. */
    public int awaitExit(Duration timeout) {
        try {
            if (!process().waitFor(timeout.toMillis(), TimeUnit.MILLISECONDS)) {
                throw new AssertionError(this + " did not exit within " + timeout + "\n" + output().tail());
            }
            output().awaitEnd();
            return process().exitValue();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new AssertionError("interrupted while waiting for the exit of " + this, e);
        }
    }

    public boolean hasStarted() {
        return process != null;
    }

    public boolean isAlive() {
        return process != null && process.isAlive();
    }

    /** Returns the {@code host:port} that clients connect to. */
    public String endpoint() {
        return "127.0.0.1:" + clientPort;
    }

    public int clientPort() {
        return clientPort;
    }

    public int peerPort() {
        return peerPort;
    }

    public Path dataDirectory() {
        return dataDirectory;
    }

    public Path logFile() {
        return directory.resolve("server.log");
    }

    /** Returns the output of the current or most recent run. */
    public ProcessOutput output() {
        if (output == null) {
            throw new IllegalStateException("never started: " + this);
        }
        return output;
    }

    /** Returns the tail of the log, for failure messages. */
    String logTail() {
        return output == null ? "(no output)" : output.tail();
    }

    public long pid() {
        return process().pid();
    }

    /** Returns the server process, which on a terminal is a child of {@code script}. */
    private ProcessHandle server() {
        ProcessHandle started = process().toHandle();
        return onTerminal ? started.children().findFirst().orElse(started) : started;
    }

    private Process process() {
        if (process == null) {
            throw new IllegalStateException("never started: " + this);
        }
        return process;
    }

    /** Kills the process if it is running. Does not delete its files. */
    @Override
    public void close() {
        if (isAlive()) {
            kill();
        }
    }

    @Override
    public String toString() {
        return getClass().getSimpleName() + " at " + endpoint() + " in " + directory;
    }
}
