/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.deploy;

import static dev.nightjar.integration.deploy.DeployFiles.objects;
import static dev.nightjar.integration.deploy.DeployFiles.string;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A PromQL expression of the alert rules or the dashboard.
 *
 * @param name the alert name or the panel title
 * @param template the alert's summary or the panel's legend, which can refer to labels
 */
record Query(String name, String expression, String template) {
    /** Labels that Prometheus adds to each scraped series. */
    private static final Set<String> TARGET_LABELS = Set.of("job", "instance");

    private static final Pattern SELECTOR = Pattern.compile("(\\w+)\\{([^}]*)}");
    private static final Pattern LABEL = Pattern.compile("(\\w+)(=~|=)\"([^\"]*)\"");
    private static final Pattern GROUPING = Pattern.compile("by \\(([^)]*)\\)");
    private static final Pattern CREATED_LABEL = Pattern.compile("count_values\\(\"(\\w+)\"");
    private static final Pattern TEMPLATE_LABEL = Pattern.compile("(\\w+) ?}}");

    /** A series selector or an exported series. */
    private record Series(String metric, String labels) {

        /**
         * Returns the label pairs, with one pair for each alternative of a regular expression such as {@code "a|b"}.
         */
        Stream<Map.Entry<String, String>> labelValues() {
            return LABEL.matcher(labels)
                    .results()
                    .filter(label -> !TARGET_LABELS.contains(label.group(1)))
                    .flatMap(label ->
                            Stream.of(label.group(3).split("\\|", -1)).map(value -> Map.entry(label.group(1), value)));
        }
    }

    static List<JsonObject> alertRules() {
        return objects(
                        DeployFiles.yaml("packaging/deploy/helm/monitoring/alerts.yaml")
                                .getFirst(),
                        "groups")
                .stream()
                .flatMap(group -> objects(group, "rules").stream())
                .toList();
    }

    static List<Query> ofAlerts() {
        return alertRules().stream()
                .map(rule ->
                        new Query(string(rule, "alert"), string(rule, "expr"), string(rule, "annotations.summary")))
                .toList();
    }

    /** Returns the panels of the dashboard, without the headings of its rows. */
    static List<JsonObject> panels() {
        String dashboard = DeployFiles.text("packaging/deploy/helm/monitoring/dashboard.json");
        return objects(JsonParser.parseString(dashboard), "panels").stream()
                .filter(panel -> !string(panel, "type").equals("row"))
                .toList();
    }

    static List<Query> ofDashboard() {
        return panels().stream().flatMap(panel -> ofPanel(panel).stream()).toList();
    }

    /** Returns the queries of a panel, with Grafana's interval variable replaced. */
    static List<Query> ofPanel(JsonObject panel) {
        return objects(panel, "targets").stream()
                .map(target -> new Query(
                        string(panel, "title"),
                        string(target, "expr").replace("$__rate_interval", "1m"),
                        target.has("legendFormat") ? string(target, "legendFormat") : ""))
                .toList();
    }

    /**
     * Returns the metrics, labels and label values that this query uses but that are missing from a response of
     * {@code /metrics}.
     */
    List<String> missingFrom(String exposition) {
        List<String> missing = new ArrayList<>();
        Set<String> exportedLabels = new HashSet<>(TARGET_LABELS);
        CREATED_LABEL.matcher(expression).results().forEach(label -> exportedLabels.add(label.group(1)));
        for (Series selector : SELECTOR.matcher(expression)
                .results()
                .map(match -> new Series(match.group(1), match.group(2)))
                .toList()) {
            List<Series> exported = exported(selector.metric(), exposition);
            if (exported.isEmpty() && !selector.metric().equals("up")) {
                missing.add(selector.metric());
            }
            Set<Map.Entry<String, String>> values =
                    exported.stream().flatMap(Series::labelValues).collect(Collectors.toSet());
            values.forEach(value -> exportedLabels.add(value.getKey()));
            selector.labelValues()
                    .filter(value -> !values.contains(value))
                    .forEach(value -> missing.add(value.toString()));
        }
        referencedLabels().filter(label -> !exportedLabels.contains(label)).forEach(missing::add);
        return missing;
    }

    private static List<Series> exported(String metric, String exposition) {
        return Pattern.compile("(?m)^" + metric + "(\\{.*})? ")
                .matcher(exposition)
                .results()
                .map(line -> new Series(metric, line.group()))
                .toList();
    }

    private Stream<String> referencedLabels() {
        return Stream.concat(
                GROUPING.matcher(expression)
                        .results()
                        .flatMap(grouping -> Stream.of(grouping.group(1).split(", ", -1))),
                TEMPLATE_LABEL.matcher(template).results().map(label -> label.group(1)));
    }
}
