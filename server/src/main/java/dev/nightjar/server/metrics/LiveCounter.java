/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.metrics;

import io.prometheus.metrics.model.registry.PrometheusRegistry;
import java.util.function.DoubleSupplier;

/** A counter that is kept elsewhere and read once for each scrape; zero until it is told where. Any thread. */
public final class LiveCounter {
    private final LiveCounters family;

    LiveCounter(PrometheusRegistry registry, String name, String help) {
        this.family = new LiveCounters(registry, name, help);
        follow(() -> 0);
    }

    /** From now on shows what {@code source} says, which never falls; it is asked on any thread and must not block. */
    public void follow(DoubleSupplier source) {
        family.follow(source);
    }
}
