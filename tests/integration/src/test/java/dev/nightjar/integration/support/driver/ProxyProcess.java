/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.driver;

import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/** A real proxy in front of a server. Not thread-safe. */
public final class ProxyProcess implements AutoCloseable {
    private final String endpoint;
    private final Process process;

    private ProxyProcess(String endpoint, Path directory, String... command) throws IOException {
        this.endpoint = endpoint;
        process = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(
                        Files.createDirectories(directory).resolve("proxy.log").toFile())
                .start();
        Commands.destroyOnJvmExit(process);
        Await.until(command[0] + " to listen; see " + directory, Duration.ofMinutes(1), this::isListening);
    }

    /** Starts {@code etcd grpc-proxy} with its files in a directory, and waits until it is listening. */
    public static ProxyProcess grpcProxy(String upstream, Path directory) throws IOException {
        String endpoint = "127.0.0.1:" + Ports.free();
        return new ProxyProcess(
                endpoint,
                directory,
                EtcdBinaries.etcd().toString(),
                "grpc-proxy",
                "start",
                "--endpoints=" + upstream,
                "--listen-addr=" + endpoint,
                "--data-dir=" + directory.resolve("data"));
    }

    /** Like {@link #grpcProxy}, for nginx. */
    public static ProxyProcess nginx(String upstream, Path directory) throws IOException {
        String endpoint = "127.0.0.1:" + Ports.free();
        return nginx(
                endpoint, "listen %s; http2 on; location / { grpc_pass %s; }".formatted(endpoint, upstream), directory);
    }

    /** Starts nginx with the directives of one {@code server} block, which listens on the endpoint. */
    public static ProxyProcess nginx(String endpoint, String directives, Path directory) throws IOException {
        Path file = Files.createDirectories(directory).resolve("nginx.conf");
        // One process, so that killing it leaves no worker. It ignores the user, whose default need not exist.
        Files.writeString(file, """
            daemon off;
            master_process off;
            user root root;
            pid nginx.pid;
            events { worker_connections 8192; }
            http {
              access_log off;
              client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
              server { %s }
            }
            """.formatted(directives));
        String nginx = ToolCache.condaPrograms("nginx").resolve("nginx").toString();
        return new ProxyProcess(
                endpoint, directory, nginx, "-e", "stderr", "-p", directory.toString(), "-c", file.toString());
    }

    /** Starts the HAProxy on the {@code PATH}, with a configuration that listens on the endpoint. */
    public static ProxyProcess haproxy(String endpoint, String configuration, Path directory) throws IOException {
        Path file = Files.writeString(Files.createDirectories(directory).resolve("haproxy.cfg"), configuration);
        // By default, it sizes its tables for the limit on open files, which is a billion in some containers.
        return new ProxyProcess(endpoint, directory, "haproxy", "-db", "-n", "1000", "-f", file.toString());
    }

    private boolean isListening() {
        if (!process.isAlive()) {
            throw new IllegalStateException("the proxy has exited with " + process.exitValue());
        }
        try (var _ = new Socket(
                InetAddress.getLoopbackAddress(), URI.create("//" + endpoint).getPort())) {
            return true;
        } catch (IOException e) {
            return false;
        }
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
