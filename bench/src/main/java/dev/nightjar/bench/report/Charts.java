/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.report;

import dev.nightjar.bench.report.Listing.Axis;
import dev.nightjar.bench.result.Metric;
import dev.nightjar.bench.result.Row;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/** The charts of a report. A chart without data is left out. */
final class Charts {

    /** Blue and orange, which colour-blind readers can tell apart. */
    static final List<String> COLORS = List.of("#0969da", "#e16f24");

    private static final String RATIO_BARS = """
            {"geom": "segment", "size": 7, "x": 0, "mapping": {"xend": "log", "y": "line", "yend": "line", "color": "outcome"}},
            {"geom": "vline", "xintercept": 0, "color": "#59636e", "size": 0.4},
            {"geom": "text", "size": 6.5, "color": "#1f2328", "hjust": 0,
             "mapping": {"x": "labelAt", "y": "line", "label": "label"}}""";

    private static final String OUTCOME_COLORS = """
            {"aesthetic": "color", "limits": ["better", "worse"], "values": %s, "guide": "none"}""";

    private static final String TARGET_COLORS = """
            {"aesthetic": "color", "limits": %s, "values": %s}""";

    /** The anonymous part covers the start of a lighter bar for the total. */
    private static final String MEMORY_BARS = """
            {"geom": "segment", "size": 3.5, "x": 0, "alpha": 0.35,
             "mapping": {"xend": "total", "y": "line", "yend": "line", "color": "target"}},
            {"geom": "segment", "size": 3.5, "x": 0,
             "mapping": {"xend": "anonymous", "y": "line", "yend": "line", "color": "target"}}""";

    private static final String DOTS = """
            {"geom": "point", "size": 4, "alpha": 0.85, "mapping": {"x": "log", "y": "line", "color": "target"}}""";

    private static final String CURVES = """
            {"mapping": {"x": "size", "y": "value", "color": "target"},
             "layers": [{"geom": "line", "size": 1}, {"geom": "point", "size": 3}],
             "facet": {"name": "wrap", "facets": ["metric"], "ncol": 2, "scales": "free_y", "order": [1]},
             "scales": [
               {"aesthetic": "x", "name": %s, "trans": "log10", "breaks": %s, "labels": %s, "limits": %s, "expand": [0, 0]},
               {"aesthetic": "y", "name": "", "limits": [0, null]},
               {"aesthetic": "color", "limits": %s, "values": %s}]}""";

    private final List<Comparison> comparisons;
    private final List<String> targets;
    private final Map<String, String> charts = new LinkedHashMap<>();

    private Charts(List<Comparison> comparisons) {
        this.comparisons = comparisons;
        targets = comparisons.getFirst().targets();
    }

    /** Returns SVG documents by file name, without the extension. */
    static Map<String, String> draw(List<Comparison> comparisons) {
        if (comparisons.isEmpty()) {
            return Map.of();
        }
        Charts all = new Charts(comparisons);
        Comparison.sections(comparisons).forEach((section, part) -> all.ratios(Row.slug(section), part));
        all.ratios("summary", comparisons);
        all.dots("throughput", "Operations per second (more is better)", Metric.OPERATIONS_PER_SECOND);
        all.dots("latency", "p99 latency in milliseconds (less is better)", Metric.P99_MILLIS);
        all.memory();
        comparisons.stream()
                .flatMap(comparison -> comparison.rows().stream())
                .filter(row -> row.size() != null)
                .collect(Collectors.groupingBy(Row::name, LinkedHashMap::new, Collectors.toList()))
                .forEach(all::curves);
        return all.charts;
    }

    private void ratios(String name, List<Comparison> selected) {
        Listing listing = new Listing();
        Plot plot = new Plot("line", "log", "outcome", "label", "labelAt");
        for (Comparison comparison : selected) {
            for (Metric metric : comparison.any().headline()) {
                comparison.ratio(metric).ifPresent(ratio -> {
                    double advantage = metric == Metric.OPERATIONS_PER_SECOND ? ratio : 1 / ratio;
                    String outcome = advantage >= 1 ? "better" : "worse";
                    String factor = Numbers.ratio(Math.max(advantage, 1 / advantage));
                    plot.add(
                            listing.line(
                                    comparison.any().title() + (metric == Metric.FIGURE ? "" : ": " + metric.label())),
                            Math.log(advantage),
                            outcome,
                            factor.equals(Numbers.ratio(1)) ? "equal" : factor + " " + outcome,
                            Math.max(0, Math.log(advantage)) + 0.05);
                });
            }
        }
        if (!plot.isEmpty()) {
            double min = Math.min(0, plot.range("log").getMin());
            double max = Math.max(0, plot.range("log").getMax());
            double labelSpace = Math.max(0.5, (max - min) / 4);
            Axis x = new Axis("Logarithmic scale", min, max + labelSpace, Map.of(0.0, "equal"));
            String title = targets.getFirst() + " compared with " + targets.getLast();
            charts.put(name, listing.render(plot, title, x, RATIO_BARS, Plot.format(OUTCOME_COLORS, COLORS)));
        }
    }

    private void dots(String name, String title, Metric metric) {
        Listing listing = new Listing();
        Plot plot = new Plot("line", "target", "log");
        forEachValue(metric, row -> row.size() == null, (row, value) -> {
            if (value > 0) {
                plot.add(listing.line(row.title()), row.target(), Math.log10(value));
            }
        });
        if (!plot.isEmpty()) {
            int min = (int) Math.floor(plot.range("log").getMin());
            int max = (int) Math.floor(plot.range("log").getMax()) + 1;
            Map<Double, String> ticks = new TreeMap<>();
            for (int exponent = min; exponent <= max; exponent++) {
                ticks.put((double) exponent, Numbers.format(Math.pow(10, exponent), 1));
            }
            Axis x = new Axis("Logarithmic scale", min, max, ticks);
            charts.put(name, listing.render(plot, title, x, DOTS, targetColors()));
        }
    }

    private void memory() {
        Listing listing = new Listing();
        Plot plot = new Plot("line", "target", "total", "anonymous");
        forEachValue(
                Metric.RESIDENT_MIB,
                row -> row.size() == null && !row.headline().isEmpty(),
                (row, total) -> {
                    double offset = row.target().equals(targets.getFirst()) ? 0.18 : -0.18;
                    plot.add(
                            listing.line(row.title()) + offset,
                            row.target(),
                            total,
                            row.values().getOrDefault(Metric.ANONYMOUS_MIB, total));
                });
        if (!plot.isEmpty()) {
            double max = plot.range("total").getMax();
            long step = Math.max(1, Long.highestOneBit((long) max / 3));
            Map<Double, String> ticks = new TreeMap<>();
            for (long tick = 0; tick <= (long) max; tick += step) {
                ticks.put((double) tick, String.format(Locale.ROOT, "%,d", tick));
            }
            Axis x = new Axis("MiB; the lighter part is file-backed", 0, max, ticks);
            charts.put(
                    "memory",
                    listing.render(plot, "Peak resident memory (less is better)", x, MEMORY_BARS, targetColors()));
        }
    }

    private void curves(String name, List<Row> rows) {
        Plot plot = new Plot("metric", "target", "size", "value");
        Row first = rows.getFirst();
        for (Map.Entry<Metric, String> panel : List.of(
                Map.entry(Metric.FIGURE, "Result, " + first.figureUnit()),
                Map.entry(Metric.OPERATIONS_PER_SECOND, "Throughput, " + first.unit() + "/s"),
                Map.entry(Metric.P99_MILLIS, "p99 latency, ms"),
                Map.entry(Metric.SERVER_CPU_MICROS, "CPU time per operation, µs"),
                Map.entry(Metric.RESIDENT_MIB, "Resident memory, MiB"))) {
            forEachValue(
                    panel.getKey(),
                    rows::contains,
                    (row, value) -> plot.add(
                            panel.getValue(),
                            row.target(),
                            (double) Objects.requireNonNull(row.size()).count(),
                            value));
        }
        if (!plot.isEmpty()) {
            List<Object> sizes = plot.levels("size");
            List<String> labels = sizes.stream()
                    .map(size -> String.format(Locale.ROOT, "%,.0f", (Double) size))
                    .toList();
            List<Double> limits = List.of(
                    plot.range("size").getMin() / 1.3, plot.range("size").getMax() * 1.3);
            String unit = Objects.requireNonNull(first.size()).unit();
            int height = 110 + 200 * Math.ceilDiv(plot.levels("metric").size(), 2);
            charts.put(
                    "scaling-" + Row.slug(name),
                    plot.render(name, height, Plot.format(CURVES, unit, sizes, labels, limits, targets, COLORS)));
        }
    }

    /** Visits the values of the selected rows, by title and then in the order of the targets. */
    private void forEachValue(Metric metric, Predicate<Row> selected, BiConsumer<Row, Double> action) {
        for (Comparison comparison : comparisons) {
            comparison.rows().stream()
                    .filter(row -> row.section() == null && selected.test(row))
                    .sorted(Comparator.comparingInt(row -> targets.indexOf(row.target())))
                    .forEach(row ->
                            comparison.value(row.target(), metric).ifPresent(value -> action.accept(row, value)));
        }
    }

    private String targetColors() {
        return Plot.format(TARGET_COLORS, targets, COLORS);
    }
}
