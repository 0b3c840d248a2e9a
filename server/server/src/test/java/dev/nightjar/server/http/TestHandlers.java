/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import dev.nightjar.server.metrics.Metrics;
import dev.nightjar.wire.HttpHandler;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executor;

/** Assembles the client listener's handlers as the server does. */
final class TestHandlers {

    private static final List<String> ANY = List.of("*");

    private TestHandlers() {}

    /** @param profiling whether the debug endpoints are enabled */
    static HttpHandler of(FakeHealth health, Metrics metrics, Executor executor, boolean profiling) {
        MonitoringHandler monitoring = new MonitoringHandler(health, metrics, executor);
        DebugHandler debug = new DebugHandler(() -> Map.of("answer", 42), profiling, executor);
        return new AccessController(
                ANY,
                ANY,
                new ClientHandler(
                        () -> health.clusterVersion, monitoring, debug, null, new ConsoleHandler(executor, true)));
    }
}
