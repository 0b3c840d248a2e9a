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
 * Which members something is true of, read once for each scrape: 1 for those, 0 for whom it was true at an earlier one.
 * Any thread.
 */
public final class LivePeers {
    private final Set<String> seen = new ConcurrentSkipListSet<>();
    private volatile String self = "";
    private volatile Supplier<Set<String>> source = Set::of;

    LivePeers(PrometheusRegistry registry, String name, String help, String... labels) {
        GaugeWithCallback.builder()
                .name(name)
                .help(help)
                .labelNames(labels)
                .callback(out -> {
                    Set<String> now = source.get();
                    seen.addAll(now);
                    seen.forEach(member -> out.call(now.contains(member) ? 1 : 0, self, member));
                })
                .register(registry);
    }

    /**
     * From now on shows what {@code source} says; it is asked on any thread and must not block.
     *
     * @param member who says so
     */
    public void follow(String member, Supplier<Set<String>> members) {
        self = member;
        source = members;
    }
}
