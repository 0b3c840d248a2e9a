/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.kv;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import dev.nightjar.bench.driver.Delays;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * An S3 bucket in memory that delays each response. It implements only what a backup needs, so unlike a real S3 server
 * it does not compete with the measured process for CPU time. Thread-safe.
 */
final class SimulatedBucket implements AutoCloseable {
    private static final String PATH = "/bucket";
    private static final int PAGE_SIZE = 1_000;

    private final NavigableMap<String, byte[]> files = new ConcurrentSkipListMap<>();
    private final Set<InetSocketAddress> clients = ConcurrentHashMap.newKeySet();
    private final ExecutorService threads = Executors.newCachedThreadPool();
    private final Duration latency;
    private final HttpServer server;

    SimulatedBucket(Duration latency) throws IOException {
        this.latency = latency;
        System.setProperty("sun.net.httpserver.nodelay", "true"); // or Nagle's algorithm adds 40 ms
        server = HttpServer.create(
                new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 1_000, PATH, this::handle);
        server.setExecutor(threads);
        server.start();
    }

    String url() {
        return "s3:/" + PATH + "?endpoint=http://127.0.0.1:"
                + server.getAddress().getPort();
    }

    void put(String name, byte[] content) {
        files.put(name, content);
    }

    /** Returns the number of connections so far, counted by their client ports. */
    int connections() {
        return clients.size();
    }

    private void handle(HttpExchange exchange) throws IOException {
        try (exchange) {
            long dueNanos = System.nanoTime() + latency.toNanos();
            clients.add(exchange.getRemoteAddress());
            URI uri = exchange.getRequestURI();
            String name = uri.getPath().substring(Math.min(uri.getPath().length(), PATH.length() + 1));
            byte[] body = {};
            switch (exchange.getRequestMethod()) {
                case "PUT" -> files.put(name, exchange.getRequestBody().readAllBytes());
                case "DELETE" -> files.remove(name);
                default -> body = name.isEmpty() ? list(uri) : Objects.requireNonNull(files.get(name));
            }
            Delays.waitUntil(dueNanos);
            exchange.sendResponseHeaders(200, body.length == 0 ? -1 : body.length);
            if (body.length > 0) {
                exchange.getResponseBody().write(body);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Includes the fields that Amazon sends, because the client spends time on parsing them. */
    private byte[] list(URI uri) {
        String prefix = parameter(uri, "prefix");
        boolean delimited = !parameter(uri, "delimiter").isEmpty();
        String last =
                Collections.max(List.of(prefix, parameter(uri, "start-after"), parameter(uri, "continuation-token")));
        StringBuilder xml = new StringBuilder("<ListBucketResult>");
        int count = 0;
        for (; count < PAGE_SIZE; count++) {
            Map.Entry<String, byte[]> file = files.higherEntry(last);
            if (file == null || !file.getKey().startsWith(prefix)) {
                break;
            }
            last = file.getKey();
            String directory = delimited ? last.substring(0, last.indexOf('/', prefix.length()) + 1) : "";
            if (directory.isEmpty()) {
                xml.append("<Contents><Key>" + last + "</Key><Size>" + file.getValue().length + "</Size>")
                        .append("<LastModified>2026-01-01T00:00:00.000Z</LastModified>")
                        .append("<ETag>&quot;d41d8cd98f00b204e9800998ecf8427e&quot;</ETag>")
                        .append("<StorageClass>STANDARD</StorageClass></Contents>");
            } else {
                xml.append("<CommonPrefixes><Prefix>" + directory + "</Prefix></CommonPrefixes>");
                last = directory + "~";
            }
        }
        xml.append("<IsTruncated>" + (count == PAGE_SIZE) + "</IsTruncated>")
                .append("<NextContinuationToken>" + last + "</NextContinuationToken></ListBucketResult>");
        return xml.toString().getBytes(StandardCharsets.UTF_8);
    }

    private static String parameter(URI uri, String name) {
        Matcher matcher = Pattern.compile("&" + name + "=([^&]*)").matcher("&" + uri.getQuery());
        return matcher.find() ? matcher.group(1) : "";
    }

    @Override
    public void close() {
        server.stop(0);
        threads.shutdownNow();
    }
}
