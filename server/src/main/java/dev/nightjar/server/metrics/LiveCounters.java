/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.metrics;

import io.prometheus.metrics.model.registry.Collector;
import io.prometheus.metrics.model.registry.PrometheusRegistry;
import io.prometheus.metrics.model.snapshots.CounterSnapshot;
import io.prometheus.metrics.model.snapshots.CounterSnapshot.CounterDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricMetadata;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.DoubleSupplier;

/**
 * Counters of one family that are kept elsewhere and read once for each scrape. Any thread.
 *
 * <p>The library's counter with a callback is not used because it forgets the {@code _total} at the end of its name,
 * and its plain one because it sorts and checks all labels anew at each scrape, which is most of the work where a
 * family has hundreds of series.
 */
final class LiveCounters {
    private final MetricMetadata metadata;
    private final String[] labels;
    private final ConcurrentSkipListMap<Labels, DoubleSupplier> sources = new ConcurrentSkipListMap<>();

    /**
     * Series that no scrape has seen: their labels are checked for the first one, as a start has a thousand of them.
     */
    private final Queue<Series> added = new ConcurrentLinkedQueue<>();

    private record Series(String[] values, DoubleSupplier source) {}

    LiveCounters(PrometheusRegistry registry, String name, String help, String... labels) {
        this.metadata = MetricMetadata.builder()
                .name(name)
                .expositionBaseName(name)
                .originalName(name)
                .help(help)
                .build();
        this.labels = labels;
        registry.register(new Collector() {
            @Override
            public MetricSnapshot collect() {
                takeAdded();
                List<CounterDataPointSnapshot> points = new ArrayList<>(sources.size());
                sources.forEach((series, source) ->
                        points.add(new CounterDataPointSnapshot(source.getAsDouble(), series, null, 0)));
                return new CounterSnapshot(metadata, points);
            }
        });
    }

    /**
     * From now on shows for these values of the labels what {@code source} says, which never falls; it is asked on any
     * thread and must not block.
     */
    void follow(DoubleSupplier source, String... values) {
        added.add(new Series(values, source));
    }

    /** One scrape at a time, so that none misses what another has just taken. */
    private synchronized void takeAdded() {
        for (Series series = added.poll(); series != null; series = added.poll()) {
            sources.put(Labels.of(labels, series.values), series.source);
        }
    }
}
