/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.driver;

import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A local server process, which can be killed and started again on the same data and ports. Thread-safe. */
public sealed class ServerProcess permits Member {
    private static final Duration POLL_INTERVAL = Duration.ofMillis(5);
    private static final int LOG_TAIL_LINES = 10;
    private static final int KILLED = 137;

    private final List<String> command;
    private final URI clientUrl;
    private final Path dataDirectory;
    private final Path log;

    private @Nullable Process process;
    private long startNanos;
    private Duration earlierCpuTime = Duration.ZERO;

    public ServerProcess(List<String> command, URI clientUrl, Path dataDirectory) {
        this.command = List.copyOf(command);
        this.clientUrl = clientUrl;
        this.dataDirectory = dataDirectory;
        this.log = Path.of(dataDirectory + ".log");
    }

    /** Starts the process without waiting for it. The given flags override the member's own, for this start only. */
    public synchronized void start(String... flags) throws IOException {
        if (isRunning()) {
            throw new IllegalStateException("the member is already running");
        }
        startNanos = System.nanoTime();
        process = launch(command, flags);
    }

    Process launch(List<String> start, String... rest) throws IOException {
        ProcessBuilder builder = new ProcessBuilder(
                        Stream.concat(start.stream(), Stream.of(rest)).toList())
                .redirectErrorStream(true)
                .redirectOutput(ProcessBuilder.Redirect.appendTo(log.toFile()));
        builder.environment().keySet().removeIf(name -> name.startsWith("ETCD_"));
        return builder.start();
    }

    /**
     * Returns the result of the first attempt that succeeds, once the client port is open.
     *
     * @throws IOException if the process ends or does not become ready; the message ends with its log
     */
    public <T> T awaitSuccess(Callable<T> attempt) throws IOException, InterruptedException {
        awaitOpenPort(Client.TIMEOUT);
        while (true) {
            try {
                return attempt.call();
            } catch (InterruptedException e) {
                throw e;
            } catch (Exception e) {
                try {
                    awaitNextAttempt(Client.TIMEOUT);
                } catch (IOException notReady) {
                    throw new IOException(notReady.getMessage(), e);
                }
            }
        }
    }

    void awaitOpenPort(Duration timeout) throws IOException, InterruptedException {
        while (!acceptsConnections()) {
            awaitNextAttempt(timeout);
        }
    }

    void awaitNextAttempt(Duration timeout) throws IOException, InterruptedException {
        checkNotExited();
        if (uptime().compareTo(timeout) > 0) {
            throw failure("did not become ready");
        }
        Delays.waitFor(POLL_INTERVAL);
    }

    /** Ends the process with SIGTERM, and waits for that. */
    public synchronized void stop() throws IOException, InterruptedException {
        checkNotExited();
        Process running = Objects.requireNonNull(process, "the member is not running");
        earlierCpuTime = cpuTime();
        running.destroy();
        if (!running.waitFor(Client.TIMEOUT)) {
            throw failure("did not exit after SIGTERM");
        }
        process = null;
    }

    /** Ends the process with SIGKILL, and waits for that. Does nothing if it is not running. */
    public synchronized void kill() {
        if (process != null) {
            earlierCpuTime = cpuTime();
            List<ProcessHandle> children = process.descendants().toList();
            process.destroyForcibly();
            children.forEach(ProcessHandle::destroyForcibly);
            process.onExit().join();
            process = null;
        }
    }

    /** Kills the process and deletes its data directory. */
    public void wipe() throws IOException {
        checkNotExited();
        kill();
        delete(dataDirectory);
    }

    static void delete(Path directory) throws IOException {
        try (Stream<Path> files = Files.walk(directory)) {
            for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(file);
            }
        }
    }

    /** Stops the process with SIGSTOP. Its connections stay open until it is killed. */
    public void suspend() throws IOException, InterruptedException {
        signal("STOP");
    }

    /** Lets a suspended process continue. */
    public void resume() throws IOException, InterruptedException {
        signal("CONT");
    }

    private void signal(String name) throws IOException, InterruptedException {
        if (new ProcessBuilder("sh", "-c", "kill -" + name + " " + pid())
                        .start()
                        .waitFor()
                != 0) {
            throw failure("could not be sent SIG" + name);
        }
    }

    public Path dataDirectory() {
        return dataDirectory;
    }

    public URI clientUrl() {
        return clientUrl;
    }

    /** Returns the directory that has the data and logs of all members, and is deleted with the cluster. */
    public Path clusterDirectory() {
        return Objects.requireNonNull(log.getParent());
    }

    public synchronized boolean isRunning() {
        return process != null && process.isAlive();
    }

    /** Returns the user and system time of all processes that this member has had. */
    public synchronized Duration cpuTime() {
        return process == null
                ? earlierCpuTime
                : earlierCpuTime.plus(process.info().totalCpuDuration().orElse(Duration.ZERO));
    }

    /** Returns the current resident memory, or empty if the member is not running or the system is not Linux. */
    public synchronized Optional<Memory> memory() {
        return process == null ? Optional.empty() : Memory.of(process.pid());
    }

    public synchronized long pid() {
        return Objects.requireNonNull(process, "the member is not running").pid();
    }

    /** Fails if the process has ended other than by {@link #kill} or {@link #stop}. */
    synchronized void checkNotExited() throws IOException {
        if (process != null && !process.isAlive()) {
            String hint = process.exitValue() == KILLED ? " (SIGKILL, probably for lack of memory)" : "";
            throw failure("has exited with status " + process.exitValue() + hint);
        }
    }

    synchronized Duration uptime() {
        return Duration.ofNanos(System.nanoTime() - startNanos);
    }

    /** Cheaper than a call, so that polling takes little CPU time from a starting server. */
    private boolean acceptsConnections() {
        try (var _ = new Socket(InetAddress.getLoopbackAddress(), clientUrl.getPort())) {
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    IOException failure(String what) throws IOException {
        List<String> lines = new String(Files.readAllBytes(log), StandardCharsets.UTF_8)
                .lines()
                .toList();
        List<String> tail = lines.subList(Math.max(0, lines.size() - LOG_TAIL_LINES), lines.size());
        return new IOException("member " + dataDirectory.getFileName() + " " + what + "; its log ends with:\n"
                + String.join("\n", tail));
    }
}
