/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.metrics;

import io.prometheus.metrics.core.metrics.GaugeWithCallback;
import io.prometheus.metrics.model.registry.PrometheusRegistry;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.DoubleSupplier;

/** A {@link LiveGauge} for each value of a label. Any thread. */
public final class LiveGauges {
    private final Map<String, DoubleSupplier> sources = new ConcurrentSkipListMap<>();

    LiveGauges(PrometheusRegistry registry, String name, String help, String label) {
        GaugeWithCallback.builder()
                .name(name)
                .help(help)
                .labelNames(label)
                .callback(out -> sources.forEach((value, source) -> out.call(source.getAsDouble(), value)))
                .register(registry);
    }

    /**
     * From now on shows for a value of the label what {@code source} says; it is asked on any thread and must not
     * block.
     */
    public void follow(String value, DoubleSupplier source) {
        sources.put(value, source);
    }
}
