/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import io.prometheus.metrics.model.snapshots.CounterSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot;
import io.prometheus.metrics.model.snapshots.HistogramSnapshot;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import io.prometheus.metrics.model.snapshots.SummarySnapshot;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** Generates {@code metrics.md} and checks that it is current. {@code -Dnightjar.write.docs=true} updates the file. */
class MetricsPageTest {
    private static final Path PAGE = Path.of("../..", "docs", "reference", "metrics.md");
    private static final String PLACEHOLDER_HELP = "Specific to .*; always (0|empty)\\.";

    @Test
    void reference_page_is_up_to_date() throws IOException {
        if (Boolean.getBoolean("nightjar.write.docs")) {
            Files.writeString(PAGE, page());
        }
        assertThat(Files.readString(PAGE))
                .as("the page is out of date: run ./mvnw -pl server/server -am test -Dnightjar.write.docs=true")
                .isEqualTo(page());
    }

    private static String page() {
        StringBuilder out = new StringBuilder("""
            # Metrics

            <!-- Generated from server/metrics by MetricsPageTest. Do not edit. -->

            `/metrics` serves the following metrics in the Prometheus text format. See
            [monitoring](../operating/monitoring.md) for the ones to alert on. Labels are shown in braces after the name.
            """);
        Metrics metrics = new Metrics();
        new GrpcMetrics(metrics, List.of(), true);
        Map<String, MetricSnapshot> families = new TreeMap<>();
        metrics.registry
                .scrape()
                .forEach(family -> families.put(family.getMetadata().getOriginalName(), family));
        for (Section section : Section.values()) {
            out.append("\n## %s\n\n%s\n\n".formatted(section.title, section.introduction));
            List<String> placeholders = new ArrayList<>();
            families.forEach((name, family) -> {
                if (Section.of(name) != section) {
                    return;
                }
                if (String.valueOf(family.getMetadata().getHelp()).matches(PLACEHOLDER_HELP)) {
                    placeholders.add(name);
                } else {
                    String labels = String.join(",", metrics.registry.labelNames(name));
                    out.append("- `%s%s` (%s): %s\n"
                            .formatted(
                                    name,
                                    labels.isEmpty() ? "" : "{" + labels + "}",
                                    type(family),
                                    family.getMetadata().getHelp()));
                }
            });
            if (!placeholders.isEmpty()) {
                out.append("\nThese have no meaning in Nightjar, and are always 0 or empty:\n\n`%s`\n"
                        .formatted(String.join("`,\n`", placeholders)));
            }
        }
        return out.toString();
    }

    private enum Section {
        ETCD(
                "Metrics that etcd also has",
                "These have etcd's names, types and buckets, so etcd's dashboards and alert rules work unchanged.\n"
                        + "`etcd_debugging_*` may change between releases."),
        NIGHTJAR("Nightjar's own metrics", "These do not exist in etcd."),
        PROCESS(
                "Process and JVM metrics",
                "`go_*` report the equivalent JVM statistic, or a constant if there is none.");

        private final String title;
        private final String introduction;

        Section(String title, String introduction) {
            this.title = title;
            this.introduction = introduction;
        }

        static Section of(String metric) {
            if (metric.startsWith("nightjar_")) {
                return NIGHTJAR;
            }
            return metric.startsWith("etcd_") || metric.startsWith("grpc_") ? ETCD : PROCESS;
        }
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
