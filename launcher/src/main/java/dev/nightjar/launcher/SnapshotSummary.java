/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import dev.nightjar.core.backup.SnapshotFigures;
import dev.nightjar.server.config.ConfigException;
import java.util.List;
import java.util.Locale;

/**
 * {@code nightjar snapshot status}: what etcd's tool prints of a snapshot, in the same form. An immutable value.
 *
 * @param figures of the snapshot
 */
record SnapshotSummary(SnapshotFigures figures) {

    /** How to print. */
    enum Form {
        SIMPLE,
        JSON,
        TABLE;

        static Form of(String name) throws ConfigException {
            return switch (name) {
                case "simple" -> SIMPLE;
                case "json" -> JSON;
                case "table" -> TABLE;
                default -> throw new ConfigException("unknown form of output \"" + name + "\": simple, json or table");
            };
        }
    }

    private static final List<String> UNITS = List.of("B", "kB", "MB", "GB", "TB");

    /** A column of the table. */
    private record Column(String title, String value) {
        private int width() {
            return Math.max(title.length(), value.length());
        }

        private String head() {
            int room = width() - title.length();
            return " ".repeat(room / 2) + title + " ".repeat(room - room / 2);
        }

        private String cell() {
            return " ".repeat(width() - value.length()) + value;
        }
    }

    String text(Form form) {
        return switch (form) {
            case SIMPLE ->
                String.join(", ", columns().stream().map(Column::value).toList()) + "\n";
            case JSON ->
                "{\"hash\":%d,\"revision\":%d,\"totalKey\":%d,\"totalSize\":%d,\"version\":\"%s\"}\n"
                        .formatted(
                                figures.hash(),
                                figures.revision(),
                                figures.keys(),
                                figures.sizeBytes(),
                                figures.version());
            case TABLE -> table(columns());
        };
    }

    private List<Column> columns() {
        return List.of(
                new Column("HASH", Long.toHexString(figures.hash())),
                new Column("REVISION", Long.toString(figures.revision())),
                new Column("TOTAL KEYS", Long.toString(figures.keys())),
                new Column("TOTAL SIZE", size(figures.sizeBytes())),
                new Column("VERSION", figures.version()));
    }

    private static String table(List<Column> columns) {
        List<String> lines =
                columns.stream().map(column -> "─".repeat(column.width() + 2)).toList();
        return "┌" + String.join("┬", lines) + "┐\n"
                + "│ " + String.join(" │ ", columns.stream().map(Column::head).toList()) + " │\n"
                + "├" + String.join("┼", lines) + "┤\n"
                + "│ " + String.join(" │ ", columns.stream().map(Column::cell).toList()) + " │\n"
                + "└" + String.join("┴", lines) + "┘\n";
    }

    /** Bytes in steps of a thousand, with two digits at least: {@code 20 kB}, {@code 1.3 MB}. */
    private static String size(long bytes) {
        double value = bytes;
        int unit = 0;
        while (value >= 1000 && unit < UNITS.size() - 1) {
            value /= 1000;
            unit++;
        }
        double rounded = Math.floor(value * 10 + 0.5) / 10;
        return rounded < 10 && unit > 0
                ? String.format(Locale.ROOT, "%.1f %s", rounded, UNITS.get(unit))
                : (long) Math.rint(rounded) + " " + UNITS.get(unit);
    }
}
