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
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;

/** A process of Nightjar or etcd. Thread-safe. */
public final class Member extends ServerProcess {
    private static final Duration START_TIMEOUT = Duration.ofMinutes(5);
    private static final ByteString PROBE_KEY = ByteString.copyFromUtf8("ready");

    private final List<String> tool;
    private final ChannelCredentials credentials;
    private final String peerUrl;

    /** @param tool the start of an offline command */
    Member(
            List<String> command,
            List<String> tool,
            URI clientUrl,
            ChannelCredentials credentials,
            String peerUrl,
            Path dataDirectory) {
        super(command, clientUrl, dataDirectory);
        this.tool = List.copyOf(tool);
        this.credentials = credentials;
        this.peerUrl = peerUrl;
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

    /**
     * Waits until the member serves a linearizable read.
     *
     * @return the time since {@link #start}
     * @throws IOException if the process ends or does not become ready; the message ends with its log
     */
    public Duration awaitReady() throws IOException, InterruptedException {
        return awaitResponse(client -> client.get(PROBE_KEY), START_TIMEOUT);
    }

    /**
     * Like {@link #awaitReady}, for any request. All attempts share a connection, because TLS handshakes would take CPU
     * time from the starting server.
     */
    public Duration awaitResponse(Function<Client, CompletableFuture<?>> request, Duration timeout)
            throws IOException, InterruptedException {
        awaitOpenPort(timeout);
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

    /** Returns the sum of all series of a Prometheus metric. */
    public double metric(String name) throws IOException {
        try (InputStream body = clientUrl().resolve("/metrics").toURL().openStream()) {
            return new String(body.readAllBytes(), StandardCharsets.UTF_8)
                    .lines()
                    .filter(line -> line.startsWith(name + " ") || line.startsWith(name + "{"))
                    .mapToDouble(line -> Double.parseDouble(line.substring(line.lastIndexOf(' ') + 1)))
                    .reduce(Double::sum)
                    .orElseThrow(() -> new IOException("the server has no metric " + name));
        }
    }

    public String peerUrl() {
        return peerUrl;
    }

    Endpoint endpoint() {
        return new Endpoint(clientUrl().getAuthority(), credentials, new Metadata());
    }
}
