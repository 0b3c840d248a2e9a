/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.member.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import io.prometheus.metrics.model.snapshots.CounterSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot;
import io.prometheus.metrics.model.snapshots.HistogramSnapshot;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import io.prometheus.metrics.model.snapshots.SummarySnapshot;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** Generates {@code metrics.md} and checks that it is current. {@code -Dnightjar.write.docs=true} updates the file. */
class MetricsPageTest {
    private static final Path PAGE = Path.of("../..", "docs", "reference", "metrics.md");

    @Test
    void reference_page_is_up_to_date() throws IOException {
        if (Boolean.getBoolean("nightjar.write.docs")) {
            Files.writeString(PAGE, page());
        }
        assertThat(Files.readString(PAGE))
                .as("the page is out of date: run ./mvnw -pl server/member -am test -Dnightjar.write.docs=true")
                .isEqualTo(page());
    }

    private static String page() {
        StringBuilder out = new StringBuilder("""
            # Metrics

            <!-- Generated from server/metrics by MetricsPageTest. Do not edit. -->

            `/metrics` serves the following metrics in the Prometheus text format. See
            [monitoring](../operating/monitoring.md) for the ones to alert on.

            - `etcd_*` and `grpc_*` have etcd's names, types and buckets, so etcd's dashboards and alert rules work unchanged.
              `etcd_debugging_*` may change between releases.
            - `go_*` report the equivalent JVM statistic, or a constant if there is none.
            - `nightjar_*` do not exist in etcd.

            | Name | Type | Labels | Description |
            |---|---|---|---|
            """);
        Metrics metrics = new Metrics();
        new GrpcMetrics(metrics, List.of(), true);
        Map<String, MetricSnapshot> families = new TreeMap<>();
        metrics.registry
                .scrape()
                .forEach(family -> families.put(family.getMetadata().getOriginalName(), family));
        families.forEach((name, family) -> out.append("| `%s` | %s | %s | %s |\n"
                .formatted(
                        name,
                        type(family),
                        String.join(", ", metrics.registry.labelNames(name)),
                        family.getMetadata().getHelp())));
        return out.toString();
    }

    private static String type(MetricSnapshot family) {
        return switch (family) {
            case CounterSnapshot _ -> "counter";
            case GaugeSnapshot _ -> "gauge";
            case HistogramSnapshot _ -> "histogram";
            case SummarySnapshot _ -> "summary";
            default -> throw new AssertionError(family.getClass());
        };
    }
}
