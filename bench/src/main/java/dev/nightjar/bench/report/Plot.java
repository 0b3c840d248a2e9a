/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.report;

import com.google.gson.Gson;
import com.google.gson.reflect.TypeToken;
import java.util.ArrayList;
import java.util.DoubleSummaryStatistics;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jetbrains.letsPlot.commons.encoding.UnsupportedRGBEncoder;
import org.jetbrains.letsPlot.commons.geometry.DoubleVector;
import org.jetbrains.letsPlot.core.util.PlotSvgExportCommon;

/** A table of data that Lets-Plot draws as SVG. It needs neither a display nor fonts. */
final class Plot {
    static final int WIDTH = 860;
    /** The opaque background keeps a chart legible on dark pages. */
    private static final String THEME = """
            {"name": "minimal2", "text": {"family": "Helvetica, Arial, sans-serif", "color": "#1f2328"},
             "plot_background": {"fill": "white", "size": 0}, "plot_margin": {"t": 10, "r": 16, "b": 6, "l": 10},
             "axis_text_x": {"angle": 0}, "axis_title": {"size": 13, "color": "#59636e"},
             "axis_line": "blank", "axis_ticks": "blank", "legend_position": "bottom", "legend_title": "blank"}""";

    private static final Pattern GENERATED_ID = Pattern.compile(" id=\"([^\"]+)\"");
    private static final Gson GSON = new Gson();

    private final List<String> columns;
    private final Map<String, List<Object>> data = new LinkedHashMap<>();

    Plot(String... columns) {
        this.columns = List.of(columns);
        this.columns.forEach(column -> data.put(column, new ArrayList<>()));
    }

    /** Adds a row, with a string or a double for each column. */
    void add(Object... values) {
        for (int i = 0; i < values.length; i++) {
            column(columns.get(i)).add(values[i]);
        }
    }

    boolean isEmpty() {
        return column(columns.getFirst()).isEmpty();
    }

    /** Returns the distinct values of a column, in order. */
    List<Object> levels(String name) {
        return column(name).stream().distinct().toList();
    }

    /** Returns the statistics of a column of doubles. */
    DoubleSummaryStatistics range(String name) {
        return column(name).stream().mapToDouble(Double.class::cast).summaryStatistics();
    }

    /** Replaces the {@code %s} in a template with arguments in JSON. */
    static String format(String template, Object... arguments) {
        return String.format(template, Stream.of(arguments).map(GSON::toJson).toArray());
    }

    /** Draws the data according to a Lets-Plot specification in JSON. */
    String render(String title, int height, String json) {
        Map<String, Object> spec = parse(json);
        Map<String, Object> theme = parse(THEME);
        if (spec.get("theme") instanceof Map<?, ?> overrides) {
            overrides.forEach((name, value) -> theme.put(name.toString(), value));
        }
        spec.putAll(Map.of("kind", "plot", "data", data, "theme", theme, "ggtitle", Map.of("text", title)));
        return normalize(PlotSvgExportCommon.INSTANCE.buildSvgImageFromRawSpecs(
                spec, new DoubleVector(WIDTH, height), new UnsupportedRGBEncoder(), false));
    }

    private List<Object> column(String name) {
        return Objects.requireNonNull(data.get(name), name);
    }

    private static Map<String, Object> parse(String json) {
        return GSON.fromJson(json, new TypeToken<Map<String, Object>>() {});
    }

    /** Replaces random IDs, and drops indentation and excess digits, which are half of the size. */
    private static String normalize(String svg) {
        List<String> ids =
                GENERATED_ID.matcher(svg).results().map(id -> id.group(1)).toList();
        String result = svg;
        for (int i = 0; i < ids.size(); i++) {
            result = result.replace(ids.get(i), "id" + i);
        }
        return result.replaceAll("(\\.\\d{2})\\d{4,}", "$1").replaceAll("(?m)^ +", "") + "\n";
    }
}
