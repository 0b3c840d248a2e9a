/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.report;

import dev.nightjar.bench.result.Metric;
import dev.nightjar.bench.result.Results;
import dev.nightjar.bench.result.Row;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Writes {@code report.md} and its charts. The same results always yield the same files. */
public final class Report {
    static final String MISSING = "n/a";

    /** A table of the comparisons that have the first metric. Only {@code compared} metrics have a ratio. */
    private record Table(String title, String explanation, List<Metric> compared, List<Metric> details) {}

    private static final List<Table> TABLES = List.of(
            new Table(
                    "Throughput",
                    "Operations per second. More is better. A paced load shows only that the server kept up with its rate.",
                    List.of(Metric.OPERATIONS_PER_SECOND),
                    List.of()),
            new Table(
                    "Latency",
                    "Milliseconds. Less is better.",
                    List.of(Metric.P50_MILLIS, Metric.P99_MILLIS),
                    List.of()),
            new Table(
                    "CPU time",
                    "Microseconds for each operation, summed over all members. Less is better.",
                    List.of(Metric.SERVER_CPU_MICROS),
                    List.of()),
            new Table(
                    "Memory",
                    "Peak resident MiB, summed over all members. Less is better. The kernel can reclaim file-backed memory.",
                    List.of(Metric.RESIDENT_MIB, Metric.ANONYMOUS_MIB),
                    List.of(Metric.FILE_MIB)),
            new Table("Other results", "Less is better.", List.of(Metric.FIGURE), List.of()),
            new Table(
                    "Load generator",
                    "Its share of all processors of its machine, in percent. A high share means that it limits the throughput.",
                    List.of(),
                    List.of(Metric.GENERATOR_CPU_PERCENT)));

    private Report() {}

    /** Writes the files into {@code directory}, and returns the path of the report. */
    public static Path write(Results results, Path directory) throws IOException {
        List<String> targets = List.copyOf(results.targets().keySet());
        List<Comparison> comparisons = Comparison.of(results);
        StringBuilder text = new StringBuilder("# Benchmark results: " + String.join(" and ", targets) + "\n\n");
        Stream.concat(results.targets().entrySet().stream(), results.environment().entrySet().stream())
                .forEach(entry -> text.append("- " + entry.getKey() + ": " + entry.getValue() + "\n"));
        results.notes().forEach(note -> text.append("\n> " + note.replace("\n", "\n> ") + "\n"));
        if (targets.size() == 2) {
            text.append("\nRatios are " + targets.getFirst() + " divided by " + targets.getLast() + ".\n");
        }
        Comparison.sections(comparisons).forEach((title, lines) -> text.append(renderSection(title, targets, lines)));
        TABLES.forEach(table -> text.append(render(table, targets, comparisons)));

        Map<String, String> charts = new LinkedHashMap<>(Charts.draw(comparisons));
        for (TimeSeries series : TimeSeries.of(results)) {
            text.append(series.table());
            charts.put(Row.slug(series.name()), series.chart());
        }
        text.append(charts.isEmpty() ? "" : "\n## Charts\n");
        for (Map.Entry<String, String> chart : charts.entrySet()) {
            Files.writeString(directory.resolve(chart.getKey() + ".svg"), chart.getValue());
            text.append("\n![" + chart.getKey() + "](" + chart.getKey() + ".svg)\n");
        }
        return Files.writeString(directory.resolve("report.md"), text);
    }

    /** Returns the main values of a row on one line. */
    public static String summary(Row row) {
        StringJoiner line = new StringJoiner(", ", row.title() + ": ", "");
        row.values().forEach((metric, value) -> {
            switch (metric) {
                case OPERATIONS_PER_SECOND -> line.add(Numbers.format(value) + " " + row.unit() + "/s");
                case P50_MILLIS -> line.add("p50 " + Numbers.format(value) + " ms");
                case P99_MILLIS -> line.add("p99 " + Numbers.format(value) + " ms");
                case RESIDENT_MIB -> line.add(Numbers.format(value) + " MiB");
                case FIGURE -> line.add(Numbers.format(value) + " " + row.figureUnit());
                default -> {}
            }
        });
        if (row.sample() != null) {
            row.sample().forEach((name, value) -> line.add(name + " " + Numbers.format(value)));
        }
        return line.toString();
    }

    /** Returns a table with a line for each metric of each comparison, and a column for each target or other product. */
    private static String renderSection(String title, List<String> targets, List<Comparison> comparisons) {
        List<String> columns = Stream.concat(
                        targets.stream(),
                        comparisons.stream()
                                .flatMap(line -> line.rows().stream())
                                .map(Row::target))
                .distinct()
                .toList();
        StringBuilder text = new StringBuilder("\n## " + title + "\n\n");
        text.append("Medians of the rounds, with their ranges. Less is better, except for throughput.\n\n");
        text.append("| | " + String.join(" | ", columns) + " | Ratio | Rounds |\n");
        text.append("|---|" + "--:|".repeat(columns.size() + 2) + "\n");
        for (Comparison line : comparisons) {
            for (Metric metric : Stream.of(Metric.values()).filter(line::has).toList()) {
                text.append("| " + line.any().title() + labelAndUnit(line.any(), metric) + " | ");
                columns.forEach(target -> text.append(medianAndRange(line, target, metric) + " | "));
                text.append(ratio(line, metric));
                text.append(targets.stream()
                        .map(target ->
                                String.valueOf(line.rounds(target, metric).size()))
                        .distinct()
                        .collect(Collectors.joining(" and ", " | ", " |\n")));
            }
        }
        return text.toString();
    }

    private static String medianAndRange(Comparison line, String target, Metric metric) {
        List<Double> rounds = line.rounds(target, metric);
        String median = line.value(target, metric).map(Numbers::format).orElse(MISSING);
        return rounds.size() < 2
                ? median
                : median + " (" + Numbers.format(rounds.getFirst()) + "–" + Numbers.format(rounds.getLast()) + ")";
    }

    private static String ratio(Comparison line, Metric metric) {
        return line.ratio(metric).map(Numbers::ratio).orElse(MISSING);
    }

    private static String labelAndUnit(Row row, Metric metric) {
        String label = ": " + metric.label();
        return switch (metric) {
            case P50_MILLIS, P99_MILLIS, MAX_MILLIS -> label + ", ms";
            case RESIDENT_MIB, ANONYMOUS_MIB, FILE_MIB -> label + ", MiB";
            case SERVER_CPU_MICROS -> label + " of all members, µs each";
            case GENERATOR_CPU_PERCENT -> label + ", % of all cores";
            case OPERATIONS_PER_SECOND, FIGURE -> unit(row, metric);
        };
    }

    private static String render(Table table, List<String> targets, List<Comparison> comparisons) {
        List<Metric> metrics = Stream.concat(table.compared().stream(), table.details().stream())
                .toList();
        List<Comparison> lines = comparisons.stream()
                .filter(line -> line.any().section() == null && line.has(metrics.getFirst()))
                .toList();
        if (lines.isEmpty()) {
            return "";
        }
        List<Column> columns = new ArrayList<>();
        for (Metric metric : metrics) {
            for (String target : targets) {
                String heading = metrics.size() == 1 ? target : target + " " + metric.label();
                columns.add(new Column(heading, line -> medianAndRange(line, target, metric)));
            }
            if (targets.size() == 2 && table.compared().contains(metric)) {
                columns.add(new Column("Ratio", line -> ratio(line, metric)));
            }
        }
        StringBuilder text = new StringBuilder("\n## " + table.title() + "\n\n" + table.explanation() + "\n\n| |");
        columns.forEach(column -> text.append(" " + column.heading() + " |"));
        text.append("\n|---|" + "--:|".repeat(columns.size()) + "\n");
        for (Comparison line : lines) {
            text.append("| " + line.any().title() + unit(line.any(), metrics.getFirst()) + " |");
            columns.forEach(column -> text.append(" " + column.cell().apply(line) + " |"));
            text.append("\n");
        }
        return text.toString();
    }

    private static String unit(Row row, Metric metric) {
        return switch (metric) {
            case OPERATIONS_PER_SECOND -> ", " + row.unit() + "/s";
            case FIGURE -> ", " + row.figureUnit();
            default -> "";
        };
    }

    private record Column(String heading, Function<Comparison, String> cell) {}
}
