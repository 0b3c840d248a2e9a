/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.driver;

import dev.nightjar.integration.support.check.TrafficRecorder;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.TestExecutionExceptionHandler;

/**
 * JUnit extension that gives each test a running server with an empty data directory, and a client. Writes and watch
 * responses are recorded on a {@link TrafficRecorder} and checked after the test. If the test fails, the files of a server
 * process are kept and the tail of its log is attached to the failure. Not thread-safe.
 */
public final class FreshServer implements BeforeEachCallback, AfterEachCallback, TestExecutionExceptionHandler {
    private final ServerKind kind;
    private final SecurityMode securityMode;
    private final List<String> flags;
    private boolean local;
    private @Nullable CertificateFiles certificates;
    private @Nullable Path directory;
    private @Nullable ServerUnderTest server;
    private @Nullable ApiClient api;
    private @Nullable TrafficRecorder recorder;

    public FreshServer(ServerKind kind, String... flags) {
        this(kind, SecurityMode.PLAIN, flags);
    }

    /**
     * Creates a server with the given security mode. With TLS, the client presents root's certificate if the server
     * requests one.
     */
    public FreshServer(ServerKind kind, SecurityMode securityMode, String... flags) {
        this.kind = kind;
        this.securityMode = securityMode;
        this.flags = List.of(flags);
    }

    /** Selects a {@linkplain ServerKind#newLocalServer server in this JVM}, and returns this extension. */
    public FreshServer local() {
        local = true;
        return this;
    }

    @Override
    public void beforeEach(ExtensionContext context) throws IOException {
        directory = newDirectory();
        List<String> allFlags = new ArrayList<>(flags);
        if (securityMode != SecurityMode.PLAIN) {
            certificates = new CertificateFiles(directory);
            allFlags.addAll(securityMode.flags(certificates));
        }
        server = local ? kind.newLocalServer(directory, allFlags) : kind.newServer(directory, allFlags);
        server.start();
        recorder = TrafficRecorder.start(server.endpoint());
        api = certificates == null
                ? new ApiClient(server.endpoint())
                : new ApiClient(server.endpoint(), certificates.client(Accounts.ROOT));
    }

    /** Creates an empty directory under {@code target/servers} for one or more servers. */
    public static Path newDirectory() throws IOException {
        return Files.createTempDirectory(Files.createDirectories(serversRoot()), "s");
    }

    private static Path serversRoot() {
        return ToolCache.module().resolve("target/servers");
    }

    public ServerKind kind() {
        return kind;
    }

    public SecurityMode securityMode() {
        return securityMode;
    }

    /** Returns the certificates of a server that uses TLS. */
    public CertificateFiles certificates() {
        return requireStarted(certificates);
    }

    public ServerUnderTest server() {
        return requireStarted(server);
    }

    public ApiClient api() {
        return requireStarted(api);
    }

    private static <T> T requireStarted(@Nullable T value) {
        if (value == null) {
            throw new IllegalStateException("available only while a test is running");
        }
        return value;
    }

    @Override
    public void handleTestExecutionException(ExtensionContext context, Throwable failure) throws Throwable {
        if (server != null) {
            failure.addSuppressed(new AssertionError("log tail of " + server + ":\n" + server.logTail()));
        }
        throw failure;
    }

    @Override
    public void afterEach(ExtensionContext context) {
        if (api != null) {
            api.close();
        }
        if (server != null) {
            server.close();
        }
        boolean passed = context.getExecutionException().isEmpty();
        if (recorder != null) {
            recorder.stop();
            if (passed) {
                var _ = recorder.check(kind.watchChecks());
            }
        }
        if (directory != null && passed) {
            deleteTree(directory);
        }
    }

    /**
     * Recursively deletes a directory created by {@link #newDirectory}.
     *
     * @throws IllegalArgumentException if {@code root} is not under {@code target/servers}
     */
    public static void deleteTree(Path root) {
        Path absolute = root.toAbsolutePath().normalize();
        if (!absolute.startsWith(serversRoot()) || absolute.equals(serversRoot())) {
            throw new IllegalArgumentException("not a server directory: " + root);
        }
        try (Stream<Path> paths = Files.walk(root)) {
            for (Path path : paths.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(path);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
