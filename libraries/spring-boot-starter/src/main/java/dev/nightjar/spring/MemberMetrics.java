/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.Metric;
import dev.nightjar.Nightjar;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.FunctionTimer;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tag;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.ToDoubleFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Publishes the metrics of the embedded member, with dots for the underscores in their names. It samples them
 * periodically, because series come and go with the member and its peers. Thread-safe.
 */
final class MemberMetrics implements MeterBinder, AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(MemberMetrics.class);

    private static final long PERIOD_SECONDS = 5;
    private static final String SECONDS = "_seconds";

    private record Series(String name, Map<String, String> labels) {}

    private record Binding(MeterRegistry registry, Map<Series, Meter> meters) {}

    private final Nightjar instance;
    private final List<Binding> bindings = new ArrayList<>();
    private final ScheduledExecutorService sampler = Executors.newSingleThreadScheduledExecutor(task -> {
        Thread thread = new Thread(task, "nightjar-metrics");
        thread.setDaemon(true);
        return thread;
    });

    private volatile Map<Series, Metric> samples = Map.of();

    MemberMetrics(Nightjar instance) {
        this.instance = instance;
    }

    @Override
    public synchronized void bindTo(MeterRegistry registry) {
        Gauge.builder("nightjar.cluster.tolerated.failures", instance, MemberMetrics::toleratedFailures)
                .description("How many more voters can stop before writes do")
                .register(registry);
        bindings.add(new Binding(registry, new HashMap<>()));
        sample();
        if (bindings.size() == 1) {
            var unused = sampler.scheduleWithFixedDelay(this::sample, PERIOD_SECONDS, PERIOD_SECONDS, TimeUnit.SECONDS);
        }
    }

    private static double toleratedFailures(Nightjar instance) {
        return instance.clusterHealth()
                .map(health -> (double) health.toleratedFailures())
                .orElse(Double.NaN);
    }

    private synchronized void sample() {
        try {
            Map<Series, Metric> current = new HashMap<>();
            for (Metric metric : instance.metrics()) {
                // Micrometer has no meter for a finished distribution of anything but time.
                if (metric.type() != Metric.Type.DISTRIBUTION || metric.name().endsWith(SECONDS)) {
                    current.put(new Series(metric.name(), metric.labels()), metric);
                }
            }
            samples = current;
            bindings.forEach(binding -> update(binding, current));
        } catch (RuntimeException | OutOfMemoryError e) { // which would end the schedule
            LOG.warn("cannot sample the metrics of the member", e);
        }
    }

    private void update(Binding binding, Map<Series, Metric> current) {
        binding.meters().forEach((series, meter) -> {
            if (!current.containsKey(series)) {
                binding.registry().remove(meter);
            }
        });
        binding.meters().keySet().retainAll(current.keySet());
        current.forEach((series, metric) ->
                binding.meters().computeIfAbsent(series, unused -> register(series, metric, binding.registry())));
    }

    private Meter register(Series series, Metric metric, MeterRegistry registry) {
        String name = metric.name().replace('_', '.');
        List<Tag> tags = new ArrayList<>();
        metric.labels().forEach((label, value) -> tags.add(Tag.of(label, value)));
        ToDoubleFunction<MemberMetrics> value =
                self -> self.samples.getOrDefault(series, metric).value();
        return switch (metric.type()) {
            case GAUGE ->
                Gauge.builder(name, this, value)
                        .description(metric.description())
                        .tags(tags)
                        .register(registry);
            case COUNTER ->
                FunctionCounter.builder(name, this, value)
                        .description(metric.description())
                        .tags(tags)
                        .register(registry);
            case DISTRIBUTION ->
                FunctionTimer.builder(
                                name.substring(0, name.length() - SECONDS.length()),
                                this,
                                self -> self.samples
                                        .getOrDefault(series, metric)
                                        .count(),
                                value,
                                TimeUnit.SECONDS)
                        .description(metric.description())
                        .tags(tags)
                        .register(registry);
        };
    }

    /** Waits for a running sample, because the member is closed next. */
    @Override
    public synchronized void close() {
        sampler.shutdown();
    }
}
