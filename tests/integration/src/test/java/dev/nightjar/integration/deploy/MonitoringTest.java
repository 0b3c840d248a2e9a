/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.deploy;

import static dev.nightjar.integration.deploy.DeployFiles.objects;
import static dev.nightjar.integration.deploy.DeployFiles.string;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import com.google.gson.Gson;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks the alert rules and the dashboard with promtool, and against the metrics of a running cluster. {@link
 * ClusterMonitoringTest} and {@link LagMonitoringTest} evaluate them in a Prometheus server.
 */
@Tag("operations")
class MonitoringTest {
    @Test
    void alert_rules_are_valid() {
        assertThat(promtool("check", "rules", "alerts.yaml"))
                .contains("SUCCESS: " + Query.ofAlerts().size() + " rules found");
    }

    @Test
    void each_alert_fires_for_its_fault_and_is_silent_otherwise() {
        List<String> tested =
                objects(
                                DeployFiles.yaml("packaging/deploy/helm/monitoring/alerts.test.yaml")
                                        .getFirst(),
                                "tests")
                        .stream()
                        .flatMap(test -> objects(test, "alert_rule_test").stream())
                        .filter(check -> !objects(check, "exp_alerts").isEmpty())
                        .map(check -> string(check, "alertname"))
                        .toList();

        assertThat(Query.ofAlerts()).extracting(Query::name).isSubsetOf(tested);
        assertThat(promtool("test", "rules", "alerts.test.yaml")).contains("SUCCESS");
    }

    @Test
    void each_alert_links_to_a_section_of_the_runbook() {
        String runbook = "docs/operating/runbook.md";
        List<String> sections = DeployFiles.text(runbook)
                .lines()
                .filter(line -> line.matches("#+ .*"))
                .map(heading -> runbook + "#"
                        + heading.replaceFirst("#+ ", "")
                                .toLowerCase(Locale.ROOT)
                                .replace(' ', '-'))
                .toList();

        assertThat(Query.alertRules())
                .extracting(rule -> string(rule, "annotations.runbook"))
                .isSubsetOf(sections);
    }

    /** A real member corrects these gauges within an election timeout, which is too short to observe reliably. */
    @Test
    void leader_tile_does_not_trust_a_leader_that_has_lost_its_followers(@TempDir Path directory) throws IOException {
        Tile tile = Tile.all().stream()
                .filter(candidate -> candidate.query().name().equals("Leader"))
                .findFirst()
                .orElseThrow();
        Path file = Files.writeString(directory.resolve("test.yaml"), """
            tests:
              - interval: 1m
                input_series:
                  - {series: 'up{job="$job", instance="m1"}', values: 1 1}
                  - {series: 'up{job="$job", instance="m2"}', values: 1 0}
                  - {series: 'up{job="$job", instance="m3"}', values: 1 0}
                  - {series: 'etcd_server_is_leader{job="$job", instance="m1"}', values: 1 1}
                  - {series: 'etcd_server_has_leader{job="$job", instance="m1"}', values: 1 1}
                  - {series: 'etcd_server_has_leader{job="$job", instance="m2"}', values: 0 stale}
                  - {series: 'etcd_server_has_leader{job="$job", instance="m3"}', values: 0 stale}
                promql_expr_test:
                  - {expr: %1$s, eval_time: 0m, exp_samples: [{labels: '{}', value: 2}]}
                  - {expr: %1$s, eval_time: 1m, exp_samples: [{labels: '{}', value: 3}]}
            """.formatted(
                        new Gson().toJson(tile.query().expression())));

        assertThat(promtool("test", "rules", file.toString())).contains("SUCCESS");
        assertThat(tile.display(new Prometheus.Sample(Map.of(), 2))).isEqualTo("red: No leader");
        assertThat(tile.display(new Prometheus.Sample(Map.of(), 3))).isEqualTo("red: No quorum");
    }

    @Test
    void each_query_is_restricted_to_the_jobs_of_the_cluster() {
        assertThat(Query.ofAlerts())
                .allSatisfy(query ->
                        assertThat(query.expression()).contains("{job=").doesNotContainPattern("\\{(?!job=)"));
        assertThat(Query.ofDashboard())
                .allSatisfy(query -> assertThat(query.expression())
                        .contains("{job=")
                        .doesNotContainPattern("\\{(?!job=\"\\$job\")"));
    }

    @Test
    void unknown_metrics_labels_and_label_values_are_detected() {
        String exposition = "calls_total{code=\"OK\"} 1\nbytes_total 2\n";
        Query query = new Query(
                "test",
                "sum by (code, type) (calls_total{job=\"a\", code=~\"OK|Lost\"}) / bytes{job=\"a\"}",
                "{{instance}} {{peer}}");

        assertThat(query.missingFrom(exposition)).containsExactly("code=Lost", "bytes", "type", "peer");
    }

    @Test
    void alerts_and_dashboard_use_only_exported_metrics_and_labels(@TempDir Path directory) {
        try (ServerUnderTest member = ServerKind.CLUSTER.newServer(directory, List.of())) {
            member.start();
            String standby = metricsOfStandby(member, directory.resolve("standby"));
            // Some series appear only during an alarm, or after the first request or ping to a peer has been recorded.
            post(member, "/v3/kv/put", "{\"key\":\"a2V5\"}");
            post(member, "/v3/maintenance/alarm", "{\"action\":\"ACTIVATE\",\"memberID\":1,\"alarm\":\"NOSPACE\"}");
            post(member, "/v3/maintenance/alarm", "{\"action\":\"ACTIVATE\",\"memberID\":1,\"alarm\":\"CORRUPT\"}");

            assertThatCode(() -> Await.until(
                            "all series are exported",
                            Duration.ofMinutes(1),
                            () -> missingSeries(member, standby).isEmpty()))
                    .as(() -> "missing: " + missingSeries(member, standby))
                    .doesNotThrowAnyException();
        }
    }

    /** Only a standby exports its state. */
    private static String metricsOfStandby(ServerUnderTest source, Path directory) {
        List<String> flags = List.of("--standby-of=http://" + source.endpoint());
        try (ServerUnderTest standby = ServerKind.NIGHTJAR.newServer(directory, flags)) {
            standby.start();
            return ServerHttp.get(standby, "/metrics").body();
        }
    }

    private static void post(ServerUnderTest member, String path, String body) {
        assertThat(ServerHttp.send(member.endpoint(), "POST", path, body).statusCode())
                .isEqualTo(200);
    }

    private static List<String> missingSeries(ServerUnderTest member, String standby) {
        String exposition = ServerHttp.get(member, "/metrics").body() + standby;
        return Stream.concat(Query.ofAlerts().stream(), Query.ofDashboard().stream())
                .flatMap(query -> query.missingFrom(exposition).stream())
                .toList();
    }

    private static String promtool(String... arguments) {
        List<String> command =
                Stream.concat(Stream.of("promtool"), Stream.of(arguments)).toList();
        return Commands.run(
                DeployFiles.ROOT.resolve("packaging/deploy/helm/monitoring"), Duration.ofMinutes(2), command);
    }
}
