/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.driver;

import dev.nightjar.backup.objectstore.ObjectStore;
import dev.nightjar.config.ArchiveUrl;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/**
 * A MinIO process with one bucket. Tests that use it need the tag {@code conda}. Server processes get the credentials
 * from {@link #environment()}; for this JVM, {@link #start} sets them as system properties.
 */
public final class S3Server implements AutoCloseable {
    public static final String BUCKET = "backups";
    public static final String ACCESS_KEY_ID = "NIGHTJARTESTKEYID";
    public static final String SECRET_ACCESS_KEY = "nightjar-test-secret-key";

    /** The credentials as flags of a {@link ServerUnderTest}. */
    public static final List<String> JAVA_OPTIONS =
            List.of("-Daws.accessKeyId=" + ACCESS_KEY_ID, "-Daws.secretAccessKey=" + SECRET_ACCESS_KEY);

    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    private final Path directory;
    private final String address = "127.0.0.1:" + Ports.free();
    private Process process;

    private S3Server(Path directory) {
        this.directory = directory;
        process = launch();
    }

    /** Starts a server that keeps its data and {@code minio.log} in {@code directory}, and waits until it serves. */
    public static S3Server start(Path directory) {
        System.setProperty("aws.accessKeyId", ACCESS_KEY_ID);
        System.setProperty("aws.secretAccessKey", SECRET_ACCESS_KEY);
        S3Server server = new S3Server(directory);
        server.awaitBucket();
        return server;
    }

    private Process launch() {
        Path minio = ToolCache.condaPrograms("minio", "--no-deps").resolve("minio");
        ProcessBuilder builder = new ProcessBuilder(
                        minio.toString(), "server", "--quiet", "--address=" + address, "--certs-dir=certs", "data")
                .directory(directory.toFile())
                .redirectErrorStream(true)
                .redirectOutput(ProcessBuilder.Redirect.appendTo(
                        directory.resolve("minio.log").toFile()));
        builder.environment().put("MINIO_ROOT_USER", ACCESS_KEY_ID);
        builder.environment().put("MINIO_ROOT_PASSWORD", SECRET_ACCESS_KEY);
        builder.environment().put("MINIO_BROWSER", "off");
        builder.environment().put("MINIO_UPDATE", "off");
        try {
            Files.createDirectories(directory.resolve("data").resolve(BUCKET)); // MinIO takes it for a bucket
            Process started = builder.start();
            Commands.destroyOnJvmExit(started);
            return started;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void awaitBucket() {
        try (ObjectStore store = ObjectStore.of(ArchiveUrl.parse(url("readiness-probe")))) {
            Await.until("MinIO serves its bucket; see " + directory.resolve("minio.log"), TIMEOUT, () -> {
                try {
                    store.list((_, _) -> {});
                    return true;
                } catch (IOException e) {
                    if (!process.isAlive()) {
                        throw new AssertionError("MinIO has exited; see " + directory.resolve("minio.log"), e);
                    }
                    return false;
                }
            });
        }
    }

    /** Returns {@code host:port}, for example for a {@link Relay}. */
    public String address() {
        return address;
    }

    /** Returns the archive URL of a prefix in the bucket. */
    public String url(String prefix) {
        return "s3://" + BUCKET + "/" + prefix + "?endpoint=http://" + address;
    }

    /** Returns the environment variables with which a process has access. */
    public Map<String, String> environment() {
        return Map.of("AWS_ACCESS_KEY_ID", ACCESS_KEY_ID, "AWS_SECRET_ACCESS_KEY", SECRET_ACCESS_KEY);
    }

    /** Suspends the process with SIGSTOP until {@link #resume}. The kernel still accepts connections. */
    public void pause() {
        signal("STOP");
    }

    public void resume() {
        signal("CONT");
    }

    private void signal(String name) {
        var _ = Commands.run(directory, TIMEOUT, List.of("sh", "-c", "kill -" + name + " " + process.pid()));
    }

    /** Sends SIGKILL and waits for the exit. */
    public void kill() {
        process.destroyForcibly().onExit().join();
    }

    /** Kills the process if it runs, starts it with the same address and data, and waits until it serves. */
    public void restart() {
        kill();
        process = launch();
        awaitBucket();
    }

    @Override
    public void close() {
        kill();
    }
}
