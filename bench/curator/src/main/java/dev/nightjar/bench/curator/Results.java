/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.curator;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;

/** The figures of all rounds, by row and deployment. */
final class Results {
    private final Map<String, Map<Deployment.Kind, List<Double>>> rows = new LinkedHashMap<>();

    void add(String row, Deployment.Kind kind, double value) {
        System.out.printf(Locale.ROOT, "%s: %s: %.2f%n", kind, row, value);
        rows.computeIfAbsent(row, _ -> new LinkedHashMap<>())
                .computeIfAbsent(kind, _ -> new ArrayList<>())
                .add(value);
    }

    /** Prints the medians, with a column for each deployment in the order of their first figures. */
    void print(String... headings) {
        System.out.println("| Median of the rounds | " + String.join(" | ", headings) + " |");
        System.out.println("|---|" + "--:|".repeat(headings.length));
        rows.forEach((row, columns) -> System.out.println(columns.values().stream()
                .map(values -> values.stream().sorted().toList().get(values.size() / 2))
                .map(median -> String.format(Locale.ROOT, "%.2f", median))
                .collect(Collectors.joining(" | ", "| " + row + " | ", " |"))));
    }
}
