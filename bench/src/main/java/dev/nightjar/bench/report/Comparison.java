/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.report;

import dev.nightjar.bench.result.Metric;
import dev.nightjar.bench.result.Results;
import dev.nightjar.bench.result.Row;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The rows of all targets that have the same title.
 *
 * @param targets the labels of all targets of the run, some of which may have no row
 */
record Comparison(List<String> targets, List<Row> rows) {
    /**
     * Groups the rows by title, except for samples. Rows with the same name become adjacent; otherwise, the order is
     * preserved.
     */
    static List<Comparison> of(Results results) {
        List<String> targets = List.copyOf(results.targets().keySet());
        List<String> names = results.rows().stream().map(Row::name).distinct().toList();
        return results.rows().stream()
                .filter(row -> row.sample() == null)
                .sorted(Comparator.comparingInt(row -> names.indexOf(row.name())))
                .collect(Collectors.groupingBy(Row::title, LinkedHashMap::new, Collectors.toList()))
                .values()
                .stream()
                .map(rows -> new Comparison(targets, rows))
                .toList();
    }

    /** Returns the comparisons that belong to a section, by its heading. */
    static Map<String, List<Comparison>> sections(List<Comparison> comparisons) {
        Map<String, List<Comparison>> sections = new LinkedHashMap<>();
        for (Comparison comparison : comparisons) {
            String section = comparison.any().section();
            if (section != null) {
                sections.computeIfAbsent(section, _ -> new ArrayList<>()).add(comparison);
            }
        }
        return sections;
    }

    /** Returns one of the rows, for the properties that they share. */
    Row any() {
        return rows.getFirst();
    }

    boolean has(Metric metric) {
        return rows.stream().anyMatch(row -> row.values().containsKey(metric));
    }

    /** Returns the values of all rounds in ascending order. */
    List<Double> rounds(String target, Metric metric) {
        return rows.stream()
                .filter(row -> row.target().equals(target))
                .flatMap(row -> Stream.ofNullable(row.values().get(metric)))
                .sorted()
                .toList();
    }

    /** Returns the median of the rounds. */
    Optional<Double> value(String target, Metric metric) {
        List<Double> values = rounds(target, metric);
        return values.isEmpty()
                ? Optional.empty()
                : Optional.of((values.get((values.size() - 1) / 2) + values.get(values.size() / 2)) / 2);
    }

    /** Returns the first target's value divided by the second's, if both are positive. */
    Optional<Double> ratio(Metric metric) {
        double first = value(targets.getFirst(), metric).orElse(0.0);
        double second = value(targets.getLast(), metric).orElse(0.0);
        return targets.size() == 2 && first > 0 && second > 0 ? Optional.of(first / second) : Optional.empty();
    }
}
