/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.client;

import dev.nightjar.verify.driver.Commands;
import dev.nightjar.verify.driver.EtcdBinaries;
import dev.nightjar.verify.driver.Ports;
import dev.nightjar.verify.driver.ProcessOutput;
import dev.nightjar.verify.driver.ServerUnderTest;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;

/** A real {@code etcd grpc-proxy} process in front of a server. Not thread-safe. */
public final class GrpcProxy implements AutoCloseable {
    private final String endpoint = "127.0.0.1:" + Ports.free();
    private final Process process;

    /** Starts the proxy with its files in {@code directory} and waits until it is listening. */
    public GrpcProxy(ServerUnderTest server, Path directory) throws IOException {
        process = new ProcessBuilder(
                        EtcdBinaries.etcd().toString(),
                        "grpc-proxy",
                        "start",
                        "--endpoints=" + server.endpoint(),
                        "--listen-addr=" + endpoint,
                        "--data-dir=" + directory.resolve("data"))
                .redirectErrorStream(true)
                .start();
        Commands.destroyOnJvmExit(process);
        new ProcessOutput(process, directory.resolve("proxy.log")).await("started gRPC proxy", Duration.ofMinutes(1));
    }

    /** Returns the {@code host:port} that clients connect to. */
    public String endpoint() {
        return endpoint;
    }

    @Override
    public void close() {
        process.destroyForcibly().onExit().join();
    }
}
