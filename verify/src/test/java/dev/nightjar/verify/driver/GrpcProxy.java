/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.driver;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;

/** A real {@code etcd grpc-proxy} process in front of a server; owned by the test's thread. */
public final class GrpcProxy implements AutoCloseable {
    private final String endpoint = "127.0.0.1:" + Ports.free();
    private final Process process;

    /** Starts the proxy, with its files in {@code directory}, and waits until it listens. */
    public GrpcProxy(ServerUnderTest server, Path directory) throws IOException {
        process = new ProcessBuilder(
                        Peers.etcd().toString(),
                        "grpc-proxy",
                        "start",
                        "--endpoints=" + server.endpoint(),
                        "--listen-addr=" + endpoint,
                        "--data-dir=" + directory.resolve("data"))
                .redirectErrorStream(true)
                .start();
        Leftovers.register(process);
        new ProcessOutput(process, directory.resolve("proxy.log")).await("started gRPC proxy", Duration.ofMinutes(1));
    }

    /** The address that clients dial. */
    public String endpoint() {
        return endpoint;
    }

    @Override
    public void close() {
        process.destroyForcibly().onExit().join();
    }
}
