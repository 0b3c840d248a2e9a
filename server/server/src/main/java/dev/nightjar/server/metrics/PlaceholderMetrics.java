/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.metrics;

import java.util.List;

/**
 * Constant or empty families for etcd and Go features that Nightjar lacks. Dashboards and alert rules expect them to
 * exist.
 */
final class PlaceholderMetrics {

    private static final List<String> GO_GAUGES = List.of(
            "go_memstats_buck_hash_sys_bytes",
            "go_memstats_gc_sys_bytes",
            "go_memstats_heap_objects",
            "go_memstats_mcache_inuse_bytes",
            "go_memstats_mcache_sys_bytes",
            "go_memstats_mspan_inuse_bytes",
            "go_memstats_mspan_sys_bytes",
            "go_memstats_stack_inuse_bytes",
            "go_memstats_stack_sys_bytes");
    private static final List<String> PROXY_GAUGES = List.of(
            "etcd_grpc_proxy_cache_hits_total",
            "etcd_grpc_proxy_cache_keys_total",
            "etcd_grpc_proxy_cache_misses_total",
            "etcd_grpc_proxy_watchers_coalescing_total");
    private static final List<String> SEND_LOOP_HISTOGRAMS = List.of(
            "etcd_debugging_server_watch_send_loop_watch_stream_duration_seconds",
            "etcd_debugging_server_watch_send_loop_watch_stream_duration_per_event_seconds",
            "etcd_debugging_server_watch_send_loop_control_stream_duration_seconds",
            "etcd_debugging_server_watch_send_loop_progress_duration_seconds");
    private static final List<String> STORAGE_HISTOGRAMS = List.of(
            "etcd_debugging_disk_backend_commit_rebalance_duration_seconds",
            "etcd_debugging_disk_backend_commit_spill_duration_seconds",
            "etcd_debugging_disk_backend_commit_write_duration_seconds",
            "etcd_debugging_snap_save_marshalling_duration_seconds",
            "etcd_snap_db_fsync_duration_seconds",
            "etcd_snap_fsync_duration_seconds");

    private PlaceholderMetrics() {}

    static void register(MetricRegistry registry) {
        String goHelp = "Specific to the Go runtime; always 0.";
        GO_GAUGES.forEach(name -> registry.callbackGauge(name, goHelp));
        registry.callbackCounter("go_memstats_frees_total", goHelp);
        registry.callbackCounter("go_memstats_mallocs_total", goHelp);
        registry.callbackGauge("go_gc_gogc_percent", "Specific to the Go runtime; always 100.")
                .bind(() -> 100);

        String proxyHelp = "Specific to etcd's gRPC proxy; always 0.";
        PROXY_GAUGES.forEach(name -> registry.callbackGauge(name, proxyHelp));
        registry.callbackCounter("etcd_grpc_proxy_events_coalescing_total", proxyHelp);

        String v2Help = "Specific to etcd's v2 store; always 0.";
        registry.callbackCounter("etcd_debugging_store_expires_total", v2Help);
        registry.callbackCounter("etcd_debugging_store_watch_requests_total", v2Help);
        registry.callbackGauge("etcd_debugging_store_watchers", v2Help);

        registry.callbackGauge(
                "etcd_debugging_mvcc_pending_events_total",
                "Always 0: watchers read from a shared history instead of per-stream queues.");
        for (String name : SEND_LOOP_HISTOGRAMS) {
            registry.histogram(name, "Specific to etcd's per-stream send loop; always empty.", 0.001, 14);
        }
        for (String name : STORAGE_HISTOGRAMS) {
            registry.histogram(name, "Specific to etcd's storage engine; always empty.", 0.001, 14);
        }
    }
}
