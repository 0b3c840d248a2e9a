/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.driver;

import com.google.protobuf.ByteString;
import io.grpc.ChannelCredentials;
import io.grpc.Metadata;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A local server process, which can be killed and started again on the same data and ports. Thread-safe. */
public final class Member {
    private static final Duration START_TIMEOUT = Duration.ofMinutes(5);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(5);
    private static final int LOG_TAIL_LINES = 10;
    private static final int KILLED = 137;
    private static final ByteString PROBE_KEY = ByteString.copyFromUtf8("ready");

    private final List<String> command;
    private final List<String> tool;
    private final URI clientUrl;
    private final ChannelCredentials credentials;
    private final String peerUrl;
    private final Path dataDirectory;
    private final Path log;

    private volatile Map<String, String> environment = Map.of();
    private volatile URI httpUrl;
    private @Nullable Process process;
    private long startNanos;
    private Duration earlierCpuTime = Duration.ZERO;

    /** @param tool the start of an offline command */
    Member(
            List<String> command,
            List<String> tool,
            URI clientUrl,
            ChannelCredentials credentials,
            String peerUrl,
            Path dataDirectory) {
        this.command = List.copyOf(command);
        this.tool = List.copyOf(tool);
        this.clientUrl = clientUrl;
        this.httpUrl = clientUrl;
        this.credentials = credentials;
        this.peerUrl = peerUrl;
        this.dataDirectory = dataDirectory;
        this.log = Path.of(dataDirectory + ".log");
    }

    /** Sets additional environment variables for later starts and commands. */
    public void setEnvironment(Map<String, String> variables) {
        environment = Map.copyOf(variables);
    }

    /** Makes later starts serve HTTP, and with it the metrics, on a port of its own without TLS. */
    public void useSeparateHttpPort() throws IOException {
        httpUrl = URI.create("http://127.0.0.1:" + Ports.free());
    }

    /** Starts the process without waiting for it. The given flags override the member's own, for this start only. */
    public synchronized void start(String... flags) throws IOException {
        if (isRunning()) {
            throw new IllegalStateException("the member is already running");
        }
        startNanos = System.nanoTime();
        List<String> arguments = new ArrayList<>(command);
        if (!httpUrl.equals(clientUrl)) {
            arguments.add("--listen-client-http-urls=" + httpUrl);
        }
        process = launch(arguments, flags);
    }

    /** Runs an offline command, such as a restore, under the member's memory limit, and returns its duration. */
    public Duration runCommand(String... arguments) throws IOException, InterruptedException {
        long start = System.nanoTime();
        Process running = launch(tool, arguments);
        try {
            if (running.waitFor() != 0) {
                throw failure(arguments[0] + " has exited with status " + running.exitValue());
            }
            return Duration.ofNanos(System.nanoTime() - start);
        } finally {
            running.destroyForcibly().onExit().join();
        }
    }

    private Process launch(List<String> start, String... rest) throws IOException {
        ProcessBuilder builder = new ProcessBuilder(
                        Stream.concat(start.stream(), Stream.of(rest)).toList())
                .redirectErrorStream(true)
                .redirectOutput(ProcessBuilder.Redirect.appendTo(log.toFile()));
        builder.environment().keySet().removeIf(name -> name.startsWith("ETCD_"));
        builder.environment().putAll(environment);
        return builder.start();
    }

    /**
     * Waits until the member serves a linearizable read.
     *
     * @return the time since {@link #start}
     * @throws IOException if the process ends or does not become ready; the message ends with its log
     */
    public Duration awaitReady() throws IOException, InterruptedException {
        return awaitResponse(client -> client.get(PROBE_KEY), START_TIMEOUT);
    }

    /** Like {@link #awaitReady}, but waits until the member acknowledges a put. */
    public Duration awaitPut() throws IOException, InterruptedException {
        return awaitResponse(client -> client.put(PROBE_KEY, PROBE_KEY), START_TIMEOUT);
    }

    /**
     * Like {@link #awaitReady}, for any request. All attempts share a connection, because TLS handshakes would take CPU
     * time from the starting server.
     */
    public Duration awaitResponse(Function<Client, CompletableFuture<?>> request, Duration timeout)
            throws IOException, InterruptedException {
        while (!acceptsConnections()) {
            awaitNextAttempt(timeout);
        }
        try (Client client = new Client(endpoint())) {
            CompletableFuture<Boolean> anySuccess = new CompletableFuture<>(); // also of an attempt that took too long
            while (true) {
                try {
                    var attempt = request.apply(client).thenRun(() -> anySuccess.complete(true));
                    CompletableFuture.anyOf(anySuccess, attempt).get(1, TimeUnit.SECONDS);
                    return uptime();
                } catch (ExecutionException | TimeoutException e) {
                    awaitNextAttempt(timeout);
                    client.channel().resetConnectBackoff();
                }
            }
        }
    }

    private void awaitNextAttempt(Duration timeout) throws IOException, InterruptedException {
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

    /** Returns what all processes of this member have logged. */
    public String log() throws IOException {
        return new String(Files.readAllBytes(log), StandardCharsets.UTF_8);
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

    /** Returns the sum of all series of a Prometheus metric. */
    public double metric(String name) throws IOException {
        try (InputStream body = httpUrl.resolve("/metrics").toURL().openStream()) {
            return new String(body.readAllBytes(), StandardCharsets.UTF_8)
                    .lines()
                    .filter(line -> line.startsWith(name + " ") || line.startsWith(name + "{"))
                    .mapToDouble(line -> Double.parseDouble(line.substring(line.lastIndexOf(' ') + 1)))
                    .reduce(Double::sum)
                    .orElseThrow(() -> new IOException("the server has no metric " + name));
        }
    }

    /** Fails if the process has ended other than by {@link #kill} or {@link #stop}. */
    synchronized void checkNotExited() throws IOException {
        if (process != null && !process.isAlive()) {
            String hint = process.exitValue() == KILLED ? " (SIGKILL, probably for lack of memory)" : "";
            throw failure("has exited with status " + process.exitValue() + hint);
        }
    }

    public String peerUrl() {
        return peerUrl;
    }

    Endpoint endpoint() {
        return new Endpoint(clientUrl.getAuthority(), credentials, new Metadata());
    }

    private synchronized Duration uptime() {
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

    private IOException failure(String what) throws IOException {
        List<String> lines = log().lines().toList();
        List<String> tail = lines.subList(Math.max(0, lines.size() - LOG_TAIL_LINES), lines.size());
        return new IOException("member " + dataDirectory.getFileName() + " " + what + "; its log ends with:\n"
                + String.join("\n", tail));
    }
}
