/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.metrics;

import io.prometheus.metrics.model.snapshots.CounterSnapshot.CounterDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.DataPointSnapshot;
import io.prometheus.metrics.model.snapshots.DistributionDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot.GaugeDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.MetricMetadata;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;

/**
 * The current value of one series.
 *
 * @param value the sum of the observations, for a distribution
 * @param count the number of observations of a distribution; otherwise 0
 */
public record MetricSample(String name, String help, Type type, Map<String, String> labels, double value, long count) {
    public enum Type {
        COUNTER,
        GAUGE,
        DISTRIBUTION
    }

    static MetricSample of(MetricMetadata family, DataPointSnapshot point) {
        String name = family.getOriginalName();
        String help = Objects.requireNonNullElse(family.getHelp(), "");
        Map<String, String> labels = new HashMap<>();
        point.getLabels().forEach(label -> labels.put(label.getName(), label.getValue()));
        return switch (point) {
            case CounterDataPointSnapshot counter ->
                new MetricSample(name, help, Type.COUNTER, labels, counter.getValue(), 0);
            case GaugeDataPointSnapshot gauge -> new MetricSample(name, help, Type.GAUGE, labels, gauge.getValue(), 0);
            case DistributionDataPointSnapshot all ->
                new MetricSample(name, help, Type.DISTRIBUTION, labels, all.getSum(), all.getCount());
            default -> throw new IllegalStateException("no sample for " + point.getClass());
        };
    }
}
