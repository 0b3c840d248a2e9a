/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.metrics;

import io.prometheus.metrics.model.registry.Collector;
import io.prometheus.metrics.model.snapshots.CounterSnapshot;
import io.prometheus.metrics.model.snapshots.CounterSnapshot.CounterDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot.GaugeDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricMetadata;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.BiFunction;
import java.util.function.DoubleSupplier;

/**
 * A counter or gauge whose values are maintained elsewhere and read at scrape time. Without labels it reports 0 until
 * it is bound. Thread-safe.
 *
 * <p>The Prometheus client's own counters are unsuitable: {@code CounterWithCallback} drops the {@code _total} suffix
 * from the name, and {@code Counter} sorts and validates all labels on every scrape, which dominates the cost of
 * families with hundreds of series.
 */
public final class CallbackMetric implements Collector {

    enum Type {
        COUNTER,
        GAUGE
    }

    private record Binding(String[] labelValues, DoubleSupplier source) {}

    private final Type type;
    private final MetricMetadata metadata;
    private final String[] labelNames;
    private final Map<Labels, DoubleSupplier> sources = new ConcurrentSkipListMap<>();

    /** Label validation is deferred to the next scrape, because startup binds about a thousand series. */
    private final Queue<Binding> pending = new ConcurrentLinkedQueue<>();

    CallbackMetric(Type type, String name, String help, String... labelNames) {
        this.type = type;
        this.metadata = MetricMetadata.builder()
                .name(name)
                .expositionBaseName(name)
                .originalName(name)
                .help(help)
                .build();
        this.labelNames = labelNames;
        if (labelNames.length == 0) {
            bind(() -> 0);
        }
    }

    /** Sets the source of one series. It is called on the scraping thread and must not block. */
    public void bind(DoubleSupplier source, String... labelValues) {
        pending.add(new Binding(labelValues, source));
    }

    @Override
    public MetricSnapshot collect() {
        drainPending();
        return switch (type) {
            case COUNTER ->
                new CounterSnapshot(
                        metadata, sample((labels, value) -> new CounterDataPointSnapshot(value, labels, null, 0)));
            case GAUGE ->
                new GaugeSnapshot(metadata, sample((labels, value) -> new GaugeDataPointSnapshot(value, labels, null)));
        };
    }

    private <T> List<T> sample(BiFunction<Labels, Double, T> toDataPoint) {
        List<T> points = new ArrayList<>(sources.size());
        sources.forEach((labels, source) -> points.add(toDataPoint.apply(labels, source.getAsDouble())));
        return points;
    }

    /** Synchronized so that a concurrent scrape cannot miss a binding that is polled but not yet inserted. */
    private synchronized void drainPending() {
        for (Binding binding = pending.poll(); binding != null; binding = pending.poll()) {
            sources.put(Labels.of(labelNames, binding.labelValues), binding.source);
        }
    }
}
