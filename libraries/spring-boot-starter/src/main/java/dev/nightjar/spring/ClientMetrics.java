/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.StoreObserver;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.micrometer.core.instrument.composite.CompositeMeterRegistry;

/** Reports the state of a connection, and times the requests of its store. Thread-safe. */
final class ClientMetrics implements MeterBinder, StoreObserver {
    private final Connection connection;

    /** Lets the store exist before the application's registry, whose other binders may depend on the store. */
    private final CompositeMeterRegistry registries = new CompositeMeterRegistry();

    ClientMetrics(Connection connection) {
        this.connection = connection;
    }

    @Override
    public void bindTo(MeterRegistry registry) {
        Gauge.builder("nightjar.client.connected", connection, it -> it.isConnected() ? 1 : 0)
                .description("Whether the client is connected to a member that is in contact with a quorum")
                .register(registry);
        registries.add(registry);
    }

    @Override
    public Observation start(String operation) {
        Timer.Sample sample = Timer.start(registries);
        return error -> sample.stop(Timer.builder("nightjar.client.requests")
                .description("The latency of requests, including retries")
                .tag("operation", operation)
                .tag("outcome", error == null ? "success" : error.getClass().getSimpleName())
                .register(registries));
    }
}
