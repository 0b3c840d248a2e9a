/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.metrics;

import io.prometheus.metrics.core.metrics.Histogram;
import io.prometheus.metrics.model.registry.PrometheusRegistry;

/**
 * The families of parts that etcd has and Nightjar has not: its proxy, its second store, the loops that send to
 * watchers. They are there without a figure, as their absence is what tools complain of. Stateless.
 */
final class ForeignMetrics {
    private static final String[] GAUGES_OF_PROXY = {
        "etcd_grpc_proxy_cache_hits_total",
        "etcd_grpc_proxy_cache_keys_total",
        "etcd_grpc_proxy_cache_misses_total",
        "etcd_grpc_proxy_watchers_coalescing_total",
    };

    private static final String[] TIMED_BY_SEND_LOOP = {
        "watch_stream_duration_seconds",
        "watch_stream_duration_per_event_seconds",
        "control_stream_duration_seconds",
        "progress_duration_seconds",
    };

    /** Of the B+-tree in one file that etcd's store is, and of the second file that goes with its snapshots. */
    private static final String[] TIMED_BY_STORE = {
        "etcd_debugging_disk_backend_commit_rebalance_duration_seconds",
        "etcd_debugging_disk_backend_commit_spill_duration_seconds",
        "etcd_debugging_disk_backend_commit_write_duration_seconds",
        "etcd_debugging_snap_save_marshalling_duration_seconds",
        "etcd_snap_db_fsync_duration_seconds",
        "etcd_snap_fsync_duration_seconds",
    };

    private ForeignMetrics() {}

    static void register(PrometheusRegistry registry) {
        String proxy = "Of etcd's gRPC proxy only; always 0.";
        for (String name : GAUGES_OF_PROXY) {
            var _ = new LiveGauge(registry, name, proxy);
        }
        var _ = new LiveCounter(registry, "etcd_grpc_proxy_events_coalescing_total", proxy);

        String store = "Of etcd's v2 store only; always 0.";
        var _ = new LiveCounter(registry, "etcd_debugging_store_expires_total", store);
        var _ = new LiveCounter(registry, "etcd_debugging_store_watch_requests_total", store);
        var _ = new LiveGauge(registry, "etcd_debugging_store_watchers", store);

        for (String what : TIMED_BY_SEND_LOOP) {
            empty(
                    registry,
                    "etcd_debugging_server_watch_send_loop_" + what,
                    "Always empty: no loop sends to one stream, and a clock for each response would slow all.",
                    0.001,
                    14);
        }
        for (String name : TIMED_BY_STORE) {
            empty(registry, name, "Of etcd's way to store only; always empty.", 0.001, 14);
        }
    }

    private static void empty(PrometheusRegistry registry, String name, String help, double start, int bounds) {
        var _ = Histogram.builder()
                .withoutExemplars()
                .name(name)
                .help(help)
                .classicOnly()
                .classicExponentialUpperBounds(start, 2, bounds)
                .register(registry);
    }
}
