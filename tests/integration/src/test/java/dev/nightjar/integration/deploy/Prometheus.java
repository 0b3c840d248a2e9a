/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.deploy;

import static dev.nightjar.integration.deploy.DeployFiles.at;
import static dev.nightjar.integration.deploy.DeployFiles.objects;
import static dev.nightjar.integration.deploy.DeployFiles.string;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.Gson;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.Ports;
import dev.nightjar.integration.support.driver.ProcessOutput;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.testkit.ClusterSettings.MemberPorts;
import java.io.IOException;
import java.net.URLEncoder;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/** A Prometheus server that scrapes members and evaluates the shipped alert rules every second. Thread-safe. */
final class Prometheus implements AutoCloseable {
    private final String endpoint = "127.0.0.1:" + Ports.free();
    private final Process process;

    /** One series in the result of a query. */
    record Sample(Map<String, String> labels, double value) {}

    /** Starts the {@code prometheus} on the {@code PATH}. The members of the jobs need not be running yet. */
    Prometheus(Path directory, Map<String, List<MemberPorts>> jobs) throws IOException {
        Path rules = DeployFiles.ROOT.resolve("packaging/deploy/helm/monitoring/alerts.yaml");
        Map<String, Object> configuration = Map.of(
                "global", Map.of("scrape_interval", "1s", "evaluation_interval", "1s"),
                "rule_files", List.of(rules.toString()),
                "scrape_configs",
                        jobs.entrySet().stream().map(Prometheus::scrapeConfig).toList());
        Path file = Files.writeString(directory.resolve("prometheus.yaml"), new Gson().toJson(configuration));
        process = new ProcessBuilder(
                        "prometheus",
                        "--config.file=" + file,
                        "--storage.tsdb.path=" + directory.resolve("tsdb"),
                        "--web.listen-address=" + endpoint)
                .redirectErrorStream(true)
                .start();
        Commands.destroyOnJvmExit(process);
        var _ = new ProcessOutput(process, directory.resolve("prometheus.log"))
                .await("Server is ready to receive web requests", Duration.ofMinutes(1));
    }

    private static Map<String, Object> scrapeConfig(Map.Entry<String, List<MemberPorts>> job) {
        List<String> targets = job.getValue().stream()
                .map(ports -> "127.0.0.1:" + ports.clientPort())
                .toList();
        return Map.of("job_name", job.getKey(), "static_configs", List.of(Map.of("targets", targets)));
    }

    /** Evaluates an expression at the current time, and fails if Prometheus reports an error. */
    List<Sample> query(String expression) {
        return objects(get("query?query=" + URLEncoder.encode(expression, UTF_8)), "result").stream()
                .map(Prometheus::sample)
                .toList();
    }

    private static Sample sample(JsonObject series) {
        Map<String, String> labels = series.getAsJsonObject("metric").entrySet().stream()
                .collect(Collectors.toMap(
                        Map.Entry::getKey, label -> label.getValue().getAsString()));
        String value = series.getAsJsonArray("value").get(1).getAsString();
        return new Sample(labels, Double.parseDouble(value.replace("Inf", "Infinity")));
    }

    /** Returns the names of a job's pending and firing alerts. Fails unless the last evaluation of each rule succeeded. */
    List<String> activeAlerts(String job) {
        List<JsonObject> rules = objects(objects(get("rules"), "groups").getFirst(), "rules");
        assertThat(rules)
                .filteredOn(rule -> !string(rule, "health").equals("ok"))
                .isEmpty();
        return rules.stream()
                .filter(rule -> objects(rule, "alerts").stream()
                        .anyMatch(alert -> string(alert, "labels.job").equals(job)))
                .map(rule -> string(rule, "name"))
                .toList();
    }

    private JsonElement get(String path) {
        HttpResponse<String> response = ServerHttp.send(endpoint, "GET", "/api/v1/" + path, "");
        assertThat(response.statusCode()).as("%s: %s", path, response.body()).isEqualTo(200);
        return at(JsonParser.parseString(response.body()), "data");
    }

    @Override
    public void close() {
        process.destroyForcibly().onExit().join();
    }
}
