/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.deploy;

import static dev.nightjar.integration.deploy.DeployFiles.objects;
import static dev.nightjar.integration.deploy.DeployFiles.string;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import java.util.List;
import java.util.Map;

/** A colored panel in the dashboard's top row. It applies the panel's value mappings and thresholds as Grafana does. */
record Tile(Query query, JsonObject panel) {

    static List<Tile> all() {
        return Query.panels().stream()
                .filter(panel -> panel.has("options")
                        && string(panel, "options.colorMode").equals("background"))
                .map(panel -> new Tile(Query.ofPanel(panel).getFirst(), panel))
                .toList();
    }

    /** Returns the color and the text, as in {@code "red: NOSPACE"}, or only the color if the tile shows a number. */
    String display(Prometheus.Sample sample) {
        for (JsonObject mapping : objects(panel, "fieldConfig.defaults.mappings")) {
            for (Map.Entry<String, JsonElement> option :
                    mapping.getAsJsonObject("options").entrySet()) {
                if (Double.parseDouble(option.getKey()) == sample.value()) {
                    return string(option.getValue(), "color") + ": " + string(option.getValue(), "text");
                }
            }
        }
        String color = objects(panel, "fieldConfig.defaults.thresholds.steps").stream()
                .filter(step -> step.get("value").isJsonNull()
                        || sample.value() >= step.get("value").getAsDouble())
                .map(step -> string(step, "color"))
                .toList()
                .getLast();
        return string(panel, "options.textMode").equals("name") ? color + ": " + legend(sample) : color;
    }

    private String legend(Prometheus.Sample sample) {
        String legend = query.template();
        for (Map.Entry<String, String> label : sample.labels().entrySet()) {
            legend = legend.replace("{{" + label.getKey() + "}}", label.getValue());
        }
        return legend;
    }
}
