/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.metrics;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.prometheus.metrics.core.metrics.Counter;
import io.prometheus.metrics.core.metrics.Gauge;
import io.prometheus.metrics.core.metrics.GaugeWithCallback;
import io.prometheus.metrics.core.metrics.Histogram;
import io.prometheus.metrics.core.metrics.MetricWithFixedMetadata;
import io.prometheus.metrics.core.metrics.SummaryWithCallback;
import io.prometheus.metrics.model.registry.PrometheusRegistry;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import io.prometheus.metrics.model.snapshots.Quantiles;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SequencedSet;
import java.util.Set;
import java.util.function.DoubleSupplier;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Creates and registers the metric families of one server. Families are created during startup; scraping is
 * thread-safe.
 *
 * <p>Exemplars are disabled everywhere: the text format omits them, and their sampler starts a thread that never exits.
 */
final class MetricRegistry {

    private final PrometheusRegistry registry = new PrometheusRegistry();

    /** Kept for the reference page, because a scrape does not reveal the labels of a family without series. */
    private final Map<String, List<String>> labelNames = new HashMap<>();

    MetricSnapshots scrape() {
        return registry.scrape();
    }

    List<String> labelNames(String family) {
        return labelNames.getOrDefault(family, List.of());
    }

    Counter counter(String name, String help, String... labels) {
        return register(Counter.builder().withoutExemplars(), name, help, labels);
    }

    Gauge gauge(String name, String help, String... labels) {
        return register(Gauge.builder().withoutExemplars(), name, help, labels);
    }

    /** Creates a histogram whose bucket bounds double, starting at {@code firstBound}. */
    Histogram histogram(String name, String help, double firstBound, int buckets, String... labels) {
        Histogram.Builder builder = Histogram.builder().withoutExemplars().classicOnly();
        return register(builder.classicExponentialUpperBounds(firstBound, 2, buckets), name, help, labels);
    }

    Histogram histogramWithDefaultBuckets(String name, String help, String... labels) {
        return register(Histogram.builder().withoutExemplars().classicOnly(), name, help, labels);
    }

    /** Creates a summary without quantiles. */
    void callbackSummary(String name, String help, LongSupplier count, DoubleSupplier sum) {
        SummaryWithCallback.builder()
                .name(name)
                .help(help)
                .callback(out -> out.call(count.getAsLong(), sum.getAsDouble(), Quantiles.EMPTY))
                .register(registry);
    }

    CallbackMetric callbackCounter(String name, String help, String... labels) {
        return callback(CallbackMetric.Type.COUNTER, name, help, labels);
    }

    CallbackMetric callbackGauge(String name, String help, String... labels) {
        return callback(CallbackMetric.Type.GAUGE, name, help, labels);
    }

    SetGauge setGauge(String name, String help, String... labels) {
        SetGauge gauge = new SetGauge();
        var _ = register(GaugeWithCallback.builder().callback(gauge::collect), name, help, labels);
        return gauge;
    }

    private CallbackMetric callback(CallbackMetric.Type type, String name, String help, String... labels) {
        labelNames.put(name, List.of(labels));
        CallbackMetric metric = new CallbackMetric(type, name, help, labels);
        registry.register(metric);
        return metric;
    }

    private <B extends MetricWithFixedMetadata.Builder<B, M>, M extends MetricWithFixedMetadata> M register(
            B builder, String name, String help, String... labels) {
        labelNames.put(name, List.of(labels));
        return builder.name(name).help(help).labelNames(labels).register(registry);
    }

    /**
     * Exports a small set as a gauge, with each element given by its label values. Current elements report 1, and the
     * elements that have most recently left the set report 0. Thread-safe.
     */
    static final class SetGauge {
        /** More than the members of a cluster, which may all be disconnected. */
        static final int MAX_ABSENT = 64;

        @GuardedBy("this")
        private final SequencedSet<List<String>> seen = new LinkedHashSet<>();

        private volatile Supplier<Set<List<String>>> source = Set::of;

        /** Sets the source, which is called on the scraping thread and must not block. */
        void bind(Supplier<Set<List<String>>> source) {
            this.source = source;
        }

        private synchronized void collect(GaugeWithCallback.Callback out) {
            Set<List<String>> current = source.get();
            current.forEach(seen::addLast);
            while (seen.size() > current.size() + MAX_ABSENT) {
                seen.removeFirst();
            }
            seen.forEach(labels -> out.call(current.contains(labels) ? 1 : 0, labels.toArray(String[]::new)));
        }
    }
}
