/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.io.OutputStream;
import java.net.HttpURLConnection;
import java.nio.charset.StandardCharsets;
import java.time.Duration;

/** An HTTP client for the metrics endpoint and the JSON gateway. */
final class Http {
    private Http() {}

    static double metric(Nightjar server, String name) throws IOException {
        String line = read(open(server, "/metrics"))
                .lines()
                .filter(candidate -> candidate.startsWith(name + " "))
                .findFirst()
                .orElseThrow();
        return Double.parseDouble(line.substring(name.length() + 1));
    }

    static void awaitMetric(Nightjar server, String name, int expected) {
        await().dontCatchUncaughtExceptions()
                .pollInSameThread()
                .atMost(Duration.ofMinutes(1))
                .alias(name)
                .until(() -> metric(server, name), value -> value == expected);
    }

    /** Calls the JSON gateway. */
    static String post(Nightjar server, String path, String json, String... token) throws IOException {
        HttpURLConnection connection = open(server, "/v3/" + path);
        for (String value : token) {
            connection.setRequestProperty("Authorization", value);
        }
        connection.setDoOutput(true);
        try (OutputStream body = connection.getOutputStream()) {
            body.write(json.getBytes(StandardCharsets.UTF_8));
        }
        return read(connection);
    }

    private static HttpURLConnection open(Nightjar server, String path) throws IOException {
        return (HttpURLConnection)
                server.endpoints().get(0).resolve(path).toURL().openConnection();
    }

    private static String read(HttpURLConnection connection) throws IOException {
        try {
            return new String(connection.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        } finally {
            connection.disconnect();
        }
    }
}
