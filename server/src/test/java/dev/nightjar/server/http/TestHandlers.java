/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import dev.nightjar.core.watch.stats.WatchStats;
import dev.nightjar.server.metrics.Metrics;
import dev.nightjar.wire.HttpHandler;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/** Assembles the client listener's handlers as the server does. */
final class TestHandlers {

    private static final List<String> ANY = List.of("*");

    private TestHandlers() {}

    /** @param watchStats null to disable the debug endpoints */
    static HttpHandler of(
            FakeHealth health,
            Metrics metrics,
            Executor executor,
            @Nullable IntFunction<CompletableFuture<WatchStats>> watchStats) {
        MonitoringHandler monitoring = new MonitoringHandler(health, metrics, executor);
        WatchersHandler watchers = watchStats == null ? null : new WatchersHandler(watchStats, executor);
        DebugHandler debug = new DebugHandler(() -> Map.of("answer", 42), watchers, executor);
        return new AccessController(
                ANY,
                ANY,
                new ClientHandler(() -> health.clusterVersion, monitoring, debug, null, new ConsoleHandler(executor)));
    }
}
