/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import dev.nightjar.formats.bbolt.Database;
import dev.nightjar.formats.snapshot.SnapshotFile;
import dev.nightjar.formats.snapshot.SnapshotStatus;
import java.io.IOException;
import java.io.PrintStream;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ScopeType;

/** {@code nightjar snapshot}: inspects a snapshot file, and groups the other snapshot commands. */
@Command(name = "snapshot", description = "Saves, inspects and restores snapshots in etcd's file format.")
final class SnapshotCommand extends Subcommand {

    private enum Format {
        SIMPLE,
        JSON,
        TABLE;

        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    private static final List<String> UNITS = List.of("B", "kB", "MB", "GB", "TB");

    private final PrintStream out;

    @Option(
            names = {"-w", "--write-out"},
            paramLabel = "FORMAT",
            scope = ScopeType.INHERIT,
            description = "Output format of status: simple, json or table. Default: simple.")
    private Format format = Format.SIMPLE;

    @Option(names = "--timeout", hidden = true, scope = ScopeType.INHERIT)
    @SuppressWarnings("UnusedVariable") // etcdutl waits this long for a file lock; no lock is needed here.
    private String timeout = "";

    private SnapshotCommand(PrintStream out) {
        this.out = out;
    }

    static CommandLine parser(PrintStream out, PrintStream err) {
        return new CommandLine(new SnapshotCommand(out))
                .addSubcommand(new RestoreCommand(out, err))
                .addSubcommand(new SaveCommand());
    }

    @Override
    public Integer call() {
        return runAsGroup();
    }

    /** The start script passes {@code snapshot save} to the client, unless an option is between the two words. */
    @Command(name = "save", description = "Saves a snapshot of a running server. Same as 'nightjar ctl snapshot save'.")
    private static final class SaveCommand extends Subcommand {
        @Parameters(paramLabel = "FILE")
        private String file = "";

        @Override
        public Integer call() {
            throw usageError("use 'nightjar ctl snapshot save " + file + "'");
        }
    }

    @Command(
            name = "status",
            description = "Verifies a snapshot and prints its hash, revision, key count, size and version.")
    void status(@Parameters(paramLabel = "FILE") Path path) throws IOException {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment file = MappedFiles.map(path, arena);
            MemorySegment database =
                    SnapshotFile.hasChecksum(file.byteSize()) ? SnapshotFile.verifyChecksum(file) : file;
            out.print(formatStatus(SnapshotStatus.read(Database.open(database)), format));
        }
    }

    /** Formats the status as {@code etcdutl snapshot status} does. */
    private static String formatStatus(SnapshotStatus stats, Format format) {
        if (format == Format.JSON) {
            return "{\"hash\":%d,\"revision\":%d,\"totalKey\":%d,\"totalSize\":%d,\"version\":\"%s\"}\n"
                    .formatted(stats.hash(), stats.revision(), stats.keys(), stats.sizeBytes(), stats.version());
        }
        List<Column> columns = List.of(
                new Column("HASH", Long.toHexString(stats.hash())),
                new Column("REVISION", Long.toString(stats.revision())),
                new Column("TOTAL KEYS", Long.toString(stats.keys())),
                new Column("TOTAL SIZE", formatSize(stats.sizeBytes())),
                new Column("VERSION", stats.version()));
        return format == Format.TABLE
                ? formatTable(columns)
                : String.join(", ", columns.stream().map(Column::value).toList()) + "\n";
    }

    private static String formatTable(List<Column> columns) {
        List<String> lines =
                columns.stream().map(column -> "─".repeat(column.width() + 2)).toList();
        return "┌" + String.join("┬", lines) + "┐\n"
                + "│ " + String.join(" │ ", columns.stream().map(Column::header).toList()) + " │\n"
                + "├" + String.join("┼", lines) + "┤\n"
                + "│ " + String.join(" │ ", columns.stream().map(Column::cell).toList()) + " │\n"
                + "└" + String.join("┴", lines) + "┘\n";
    }

    /** Formats a size in SI units with at least two significant digits, as etcd does: {@code 20 kB}, {@code 1.3 MB}. */
    static String formatSize(long bytes) {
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

    private record Column(String title, String value) {
        private int width() {
            return Math.max(title.length(), value.length());
        }

        private String header() {
            int padding = width() - title.length();
            return " ".repeat(padding / 2) + title + " ".repeat(padding - padding / 2);
        }

        private String cell() {
            return " ".repeat(width() - value.length()) + value;
        }
    }
}
