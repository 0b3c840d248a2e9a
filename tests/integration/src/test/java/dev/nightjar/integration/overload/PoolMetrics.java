/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.overload;

import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import java.util.stream.Stream;

/** Reads the metrics of a server's resource pool. */
record PoolMetrics(String endpoint) {
    static final String REJECTION_MESSAGE = "resource limit reached; rejecting new work";
    static final String EVICTION_MESSAGE =
            "resource limit reached; evicting a client that is stalled or uses too much of the resource";

    PoolMetrics(ServerUnderTest server) {
        this(server.endpoint());
    }

    double heapBytes() {
        return ServerHttp.metricSum(endpoint, "nightjar_resource_used", "resource=\"heap\"");
    }

    double used(String resource, String... uses) {
        return Stream.of(uses)
                .mapToDouble(use -> ServerHttp.metricSum(
                        endpoint, "nightjar_resource_used", "resource=\"" + resource + '"', "use=\"" + use + '"'))
                .sum();
    }

    /** Returns the memory of everything that clients have sent or opened, apart from their watchers. */
    double requestBytes() {
        String[] uses = {"new_connections", "connections", "calls", "buffers", "requests"};
        return used("heap", uses) + used("off_heap", uses);
    }

    double evictions(String use) {
        return ServerHttp.metricSum(endpoint, "nightjar_resource_evictions_total", "use=\"" + use + '"');
    }

    double rejectionsAndEvictions() {
        return ServerHttp.metricSum(endpoint, "nightjar_resource_rejections_total")
                + ServerHttp.metricSum(endpoint, "nightjar_resource_evictions_total");
    }
}
