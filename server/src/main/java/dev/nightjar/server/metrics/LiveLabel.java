/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.metrics;

import io.prometheus.metrics.core.metrics.GaugeWithCallback;
import io.prometheus.metrics.model.registry.PrometheusRegistry;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.function.Supplier;

/**
 * A text that is told as a label and read where it lives, once for each scrape: 1 for the one that holds, 0 for those
 * of earlier scrapes. They have to be few. Any thread.
 */
public final class LiveLabel {
    private final Set<String> seen = new ConcurrentSkipListSet<>();
    private volatile Supplier<String> source = () -> "";

    LiveLabel(PrometheusRegistry registry, String name, String help, String label) {
        GaugeWithCallback.builder()
                .name(name)
                .help(help)
                .labelNames(label)
                .callback(out -> {
                    String now = source.get();
                    if (!now.isEmpty()) {
                        seen.add(now);
                    }
                    seen.forEach(text -> out.call(text.equals(now) ? 1 : 0, text));
                })
                .register(registry);
    }

    /** From now on shows what {@code source} says; it is asked on any thread and must not block. */
    public void follow(Supplier<String> source) {
        this.source = source;
    }
}
