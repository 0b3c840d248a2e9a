/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.report;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * A chart with one titled line for each result. The titles are a text layer to the left of the data, because Lets-Plot
 * cuts axis labels off at 20 characters.
 */
final class Listing {
    private static final int FRAME_HEIGHT = 130;
    private static final int LINE_HEIGHT = 22;
    private static final double CHARACTER_WIDTH = 6.5;

    private static final String SPEC = """
            {"theme": {"axis_text_y": "blank", "axis_title_y": "blank", "panel_grid_major_y": "blank"},
             "layers": [
               {"geom": "segment", "color": "#eaeef2", "size": 0.4, "x": %2$s, "xend": %3$s,
                "data": %1$s, "mapping": {"y": "position", "yend": "position"}},
               {"geom": "text", "size": 6.5, "color": "#1f2328", "hjust": 1, "x": %4$s,
                "data": %1$s, "mapping": {"y": "position", "label": "title"}},
               LAYERS],
             "scales": [
               {"aesthetic": "x", "name": %5$s, "breaks": %6$s, "labels": %7$s, "limits": [%8$s, %3$s], "expand": [0.02, 0]},
               {"aesthetic": "y", "limits": [%9$s, 0.6], "expand": [0, 0]},
               SCALES]}""";

    private final List<String> titles = new ArrayList<>();

    /** The x axis, with the label of each tick by position. */
    record Axis(String name, double min, double max, Map<Double, String> ticks) {}

    /** Returns the y position of a title. New titles are added at the bottom. */
    double line(String title) {
        if (!titles.contains(title)) {
            titles.add(title);
        }
        return -titles.indexOf(title);
    }

    /** Draws {@code plot} with the given layers and further scales, both as comma-separated JSON objects. */
    String render(Plot plot, String title, Axis x, String layers, String scales) {
        double titleWidth =
                CHARACTER_WIDTH * titles.stream().mapToInt(String::length).max().orElse(0);
        double titleShare = Math.min(0.6, titleWidth / (Plot.WIDTH - 60));
        double span = (x.max() - x.min()) / (1 - titleShare);
        Map<String, Object> lines = Map.of(
                "title", titles, "position", titles.stream().map(this::line).toList());
        String spec = Plot.format(
                SPEC,
                lines,
                x.min(),
                x.max(),
                x.min() - span / 100,
                x.name(),
                x.ticks().keySet(),
                x.ticks().values(),
                x.max() - span * 1.01,
                0.4 - titles.size());
        return plot.render(
                title,
                FRAME_HEIGHT + LINE_HEIGHT * titles.size(),
                spec.replace("LAYERS],", layers + "],").replace("SCALES]}", scales + "]}"));
    }
}
