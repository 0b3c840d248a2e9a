/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import dev.nightjar.integration.support.driver.Await;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** An archive in a directory, which is also served as an S3 bucket that can fail. Thread-safe. */
final class FaultyArchive implements AutoCloseable {
    private static final String BUCKET = "/bucket";

    private final Path root;
    private final HttpServer server;
    private final AtomicInteger failures = new AtomicInteger();
    private volatile State state = State.HEALTHY;

    /** How the bucket responds. */
    enum State {
        HEALTHY,
        READ_ONLY,
        UNAVAILABLE,
        SILENT;

        boolean isReadable() {
            return this == HEALTHY || this == READ_ONLY;
        }
    }

    FaultyArchive(Path root) throws IOException {
        this.root = Files.createDirectories(root);
        server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0, BUCKET, this::handle);
        server.setExecutor(Thread::startVirtualThread);
        server.start();
    }

    Path directory() {
        return root;
    }

    String s3Url() {
        return "s3:/" + BUCKET + "?endpoint=http://127.0.0.1:"
                + server.getAddress().getPort();
    }

    void set(State next) {
        failures.set(0);
        state = next;
    }

    /** Returns the number of requests that have failed in the current state. */
    int failures() {
        return failures.get();
    }

    /** Returns the names of the complete files. */
    Set<String> names() {
        Set<String> names = new TreeSet<>();
        FileTrees.files(root).forEach(file -> names.add(root.relativize(file).toString()));
        return names;
    }

    private void handle(HttpExchange exchange) throws IOException {
        try (exchange) {
            byte[] content = exchange.getRequestBody().readAllBytes();
            String method = exchange.getRequestMethod();
            State current = state;
            if (current == State.HEALTHY || (current == State.READ_ONLY && method.equals("GET"))) {
                serve(exchange, content);
                return;
            }
            failures.incrementAndGet();
            Await.until("the end of the silence", Duration.ofMinutes(10), () -> state != State.SILENT);
            exchange.sendResponseHeaders(current == State.READ_ONLY ? 403 : 503, -1);
        }
    }

    private void serve(HttpExchange exchange, byte[] content) throws IOException {
        URI uri = exchange.getRequestURI();
        Path file = Path.of(root + uri.getPath().substring(BUCKET.length()));
        byte[] body = {};
        int status = 200;
        try {
            switch (exchange.getRequestMethod()) {
                case "PUT" -> {
                    Files.createDirectories(file.getParent());
                    Path temporary = Files.write(Files.createTempFile(root, null, FileTrees.TEMPORARY), content);
                    Files.move(temporary, file, StandardCopyOption.ATOMIC_MOVE);
                }
                case "DELETE" -> Files.deleteIfExists(file);
                default -> body = file.equals(root) ? list(uri) : Files.readAllBytes(file);
            }
        } catch (NoSuchFileException _) {
            status = 404;
            body = "<Error><Code>NoSuchKey</Code></Error>".getBytes(StandardCharsets.UTF_8);
        }
        exchange.sendResponseHeaders(status, body.length == 0 ? -1 : body.length);
        exchange.getResponseBody().write(body);
    }

    private byte[] list(URI uri) {
        String prefix = parameter(uri, "prefix");
        String startAfter = parameter(uri, "start-after");
        boolean delimited = !parameter(uri, "delimiter").isEmpty();
        List<String> entries = new ArrayList<>();
        for (String name : names()) {
            if (name.startsWith(prefix) && name.compareTo(startAfter) > 0) {
                int slash = delimited ? name.indexOf('/', prefix.length()) : -1;
                entries.add(
                        slash < 0
                                ? "<Contents><Key>%s</Key><Size>%d</Size></Contents>"
                                        .formatted(
                                                name,
                                                root.resolve(name).toFile().length())
                                : "<CommonPrefixes><Prefix>" + name.substring(0, slash + 1)
                                        + "</Prefix></CommonPrefixes>");
            }
        }
        return ("<ListBucketResult><IsTruncated>false</IsTruncated>" + String.join("", new TreeSet<>(entries))
                        + "</ListBucketResult>")
                .getBytes(StandardCharsets.UTF_8);
    }

    private static String parameter(URI uri, String name) {
        Matcher matcher = Pattern.compile("&" + name + "=([^&]*)").matcher("&" + uri.getQuery());
        return matcher.find() ? matcher.group(1) : "";
    }

    @Override
    public void close() {
        set(State.UNAVAILABLE);
        server.stop(0);
    }
}
