/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.report;

import dev.nightjar.bench.result.Results;
import dev.nightjar.bench.result.Row;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Objects;
import java.util.StringJoiner;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The samples of a long run, as a table of early and late values and as a chart with a panel for each series. */
record TimeSeries(String name, List<String> targets, List<Row> rows) {
    private static final int COLUMNS = 3;

    /** On a linear scale, the high latencies of a JVM that is warming up would make all later latencies look flat. */
    private static final String SPEC = """
            {"mapping": {"x": "position", "y": "value", "color": "target"},
             "layers": [{"geom": "line", "size": 0.7}],
             "theme": {"panel_grid_major_x": "blank", "strip_text": {"size": 13}, "axis_text": {"size": 11}},
             "facet": {"name": "wrap", "facets": ["series"], "ncol": %s, "scales": "free_y", "order": [1]},
             "scales": [
               {"aesthetic": "x", "name": "Minutes", "limits": [0, null]},
               {"aesthetic": "y", "name": "", "trans": "log10", "limits": [null, null]},
               {"aesthetic": "color", "limits": %s, "values": %s}]}""";

    static List<TimeSeries> of(Results results) {
        List<String> targets = List.copyOf(results.targets().keySet());
        return results.rows().stream()
                .filter(row -> row.sample() != null)
                .collect(Collectors.groupingBy(Row::name, LinkedHashMap::new, Collectors.toList()))
                .values()
                .stream()
                .map(rows -> new TimeSeries(rows.getFirst().name(), targets, rows))
                .toList();
    }

    String table() {
        StringBuilder text = new StringBuilder("\n## " + name + "\n\n");
        text.append("Means of the second fifth (early) and the last fifth (late) of each server's samples.\n\n| |");
        targets.forEach(target -> text.append(" " + target + ", early | Late | Late ÷ early |"));
        text.append("\n|---|" + "--:|".repeat(3 * targets.size()) + "\n");
        text.append(line("Position (seconds)", row -> Stream.of(position(row))));
        for (String series : seriesNames()) {
            text.append(line(series, row -> value(row, series)));
        }
        return text.toString();
    }

    String chart() {
        Plot plot = new Plot("series", "target", "position", "value");
        for (String series : seriesNames()) {
            for (Row row : rows) {
                value(row, series).forEach(value -> plot.add(series, row.target(), position(row) / 60, value));
            }
        }
        int height = 120 + 180 * Math.ceilDiv(seriesNames().size(), COLUMNS);
        return plot.render(name, height, Plot.format(SPEC, COLUMNS, targets, Charts.COLORS));
    }

    private String line(String title, Function<Row, Stream<Double>> value) {
        StringJoiner cells = new StringJoiner(" | ", "| ", " |\n").add(title);
        for (String target : targets) {
            List<Double> values = rows.stream()
                    .filter(row -> row.target().equals(target))
                    .sorted(Comparator.comparingDouble(TimeSeries::position)) // merges the rounds
                    .flatMap(value)
                    .toList();
            int fifth = values.size() / 5;
            double early = mean(values.subList(fifth, 2 * fifth));
            double late = mean(values.subList(values.size() - fifth, values.size()));
            for (double cell : List.of(early, late, late / early)) {
                cells.add(Double.isFinite(cell) ? Numbers.format(cell) : Report.MISSING);
            }
        }
        return cells.toString();
    }

    private List<String> seriesNames() {
        return rows.stream()
                .flatMap(row -> Objects.requireNonNull(row.sample()).keySet().stream())
                .distinct()
                .toList();
    }

    private static double position(Row row) {
        return (double) Objects.requireNonNull(row.size()).count();
    }

    private static Stream<Double> value(Row row, String series) {
        return Stream.ofNullable(Objects.requireNonNull(row.sample()).get(series));
    }

    private static double mean(List<Double> values) {
        return values.stream().mapToDouble(Double::doubleValue).average().orElse(Double.NaN);
    }
}
