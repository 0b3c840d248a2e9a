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
import org.jspecify.annotations.Nullable;

/** All that answers at the client port, put together as a server does it. Stateless. */
final class Pages {
    private static final List<String> ANY = List.of("*");

    private Pages() {}

    static HttpHandler of(FakeHealth health, Metrics metrics, Executor executor, @Nullable WatcherSource watchers) {
        MonitoringPages monitoring = new MonitoringPages(health, metrics, executor);
        DebugPages debug = new DebugPages(() -> Map.of("answer", 42), watchers, executor);
        return new AccessRules(ANY, ANY, new HttpFrontend(health::clusterVersion, monitoring, debug, null));
    }
}
