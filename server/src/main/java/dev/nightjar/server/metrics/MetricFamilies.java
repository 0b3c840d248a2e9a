/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.metrics;

import io.prometheus.metrics.core.datapoints.CounterDataPoint;
import io.prometheus.metrics.core.datapoints.DistributionDataPoint;
import io.prometheus.metrics.core.metrics.Counter;
import io.prometheus.metrics.core.metrics.Gauge;
import io.prometheus.metrics.core.metrics.Histogram;
import io.prometheus.metrics.model.registry.PrometheusRegistry;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Makes the families of {@link Metrics}, which is their list. Any thread, once they are made. */
abstract class MetricFamilies {
    final PrometheusRegistry registry = new PrometheusRegistry();

    /** The names of labels by family, for the reference page. */
    final Map<String, List<String>> labels = new HashMap<>();

    /** The families for the reference page, sorted by name. */
    final List<MetricSnapshot> families() {
        return registry.scrape().stream().toList();
    }

    /** The names of a family's labels. */
    final List<String> labels(String family) {
        return labels.getOrDefault(family, List.of());
    }

    /** A value that is read where it lives. */
    final LiveGauge live(String name, String help) {
        return new LiveGauge(registry, name, help);
    }

    final LiveGauges live(String name, String help, String label) {
        this.labels.put(name, List.of(label));
        return new LiveGauges(registry, name, help, label);
    }

    /** A count that is read where it lives. */
    final LiveCounter read(String name, String help) {
        return new LiveCounter(registry, name, help);
    }

    final LiveCounters read(String name, String help, String... labels) {
        this.labels.put(name, List.of(labels));
        return new LiveCounters(registry, name, help, labels);
    }

    final LivePeers peers(String name, String help, String... labels) {
        this.labels.put(name, List.of(labels));
        return new LivePeers(registry, name, help, labels);
    }

    // No metric has exemplars: /metrics shows none, and their sampler starts a thread that never ends.
    final CounterDataPoint counter(String name, String help) {
        return Counter.builder().withoutExemplars().name(name).help(help).register(registry);
    }

    final Counter labelled(String name, String help, String... labels) {
        this.labels.put(name, List.of(labels));
        return Counter.builder()
                .withoutExemplars()
                .name(name)
                .help(help)
                .labelNames(labels)
                .register(registry);
    }

    final Gauge gauge(String name, String help, String... labels) {
        this.labels.put(name, List.of(labels));
        return Gauge.builder()
                .withoutExemplars()
                .name(name)
                .help(help)
                .labelNames(labels)
                .register(registry);
    }

    final DistributionDataPoint histogram(String name, String help, double start, int bounds) {
        return labelled(name, help, start, bounds);
    }

    /** A histogram whose bounds double from {@code start} on. */
    final Histogram labelled(String name, String help, double start, int bounds, String... labels) {
        this.labels.put(name, List.of(labels));
        return Histogram.builder()
                .withoutExemplars()
                .name(name)
                .help(help)
                .classicOnly()
                .classicUpperBounds(doubling(start, bounds))
                .labelNames(labels)
                .register(registry);
    }

    private static double[] doubling(double start, int count) {
        double[] bounds = new double[count];
        double bound = start;
        for (int i = 0; i < count; i++) {
            bounds[i] = bound;
            bound *= 2;
        }
        return bounds;
    }
}
