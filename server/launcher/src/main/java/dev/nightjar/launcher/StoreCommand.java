/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import dev.nightjar.bootstrap.datadir.OfflineDataDirectory;
import dev.nightjar.bootstrap.datadir.UnusableFilesException;
import dev.nightjar.consensus.jraft.RaftFiles;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.mvcc.offline.StoreStats;
import dev.nightjar.state.cluster.RaftIndex;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.ScopeType;

/** {@code nightjar store}: verifies or summarizes the files of a stopped server without modifying them. */
@Command(name = "store", description = "Inspects the files of a stopped server without modifying them.")
final class StoreCommand extends Subcommand {

    enum Format {
        SIMPLE,
        JSON;

        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    private final PrintStream out;
    private final PrintStream err;

    @Option(
            names = "--data-dir",
            paramLabel = "DIR",
            scope = ScopeType.INHERIT,
            description = "Data directory. Default: $NIGHTJAR_DATA_DIR, then $ETCD_DATA_DIR, then default.etcd.")
    private String dataDir;

    @Option(
            names = "--wal-dir",
            paramLabel = "DIR",
            scope = ScopeType.INHERIT,
            description = "Directory of the Raft log, if it was moved or copied since the last start.")
    private String walDir = "";

    @Option(
            names = {"-w", "--write-out"},
            paramLabel = "FORMAT",
            scope = ScopeType.INHERIT,
            description = "Output format of stat: simple or json. Default: simple.")
    private Format format = Format.SIMPLE;

    StoreCommand(PrintStream out, PrintStream err, Map<String, String> environment) {
        this.out = out;
        this.err = err;
        dataDir = Stream.of("NIGHTJAR_DATA_DIR", "ETCD_DATA_DIR")
                .map(name -> environment.getOrDefault(name, ""))
                .filter(value -> !value.isEmpty())
                .findFirst()
                .orElse("default.etcd");
    }

    @Override
    public Integer call() {
        return runAsGroup();
    }

    @Command(
            name = "verify",
            description = {
                "Verifies the store, the index snapshot, the Raft log and the Raft snapshots.",
                "Prints one line per check, and the file and offset of any damage. Exits with 1 if there is damage."
            })
    int verify() throws IOException, UnusableFilesException {
        if (format == Format.JSON) {
            throw usageError("verify does not support JSON output");
        }
        try (OfflineDataDirectory dataDirectory = open()) {
            return new StoreVerifier(dataDirectory, out, err).run() ? Main.EXIT_OK : Main.EXIT_FAILURE;
        }
    }

    @Command(name = "stat", description = "Prints the store's key count, revisions and disk usage.")
    int stat() throws IOException, UnusableFilesException {
        try (OfflineDataDirectory dataDirectory = open()) {
            List<Stat> stats = collectStats(dataDirectory, StoreStats.read(FileSystem.real(), dataDirectory.store()));
            out.print(format == Format.JSON ? formatJson(stats) : formatText(stats));
            return Main.EXIT_OK;
        }
    }

    private OfflineDataDirectory open() throws IOException, UnusableFilesException {
        return OfflineDataDirectory.open(Path.of(dataDir), walDir.isEmpty() ? null : Path.of(walDir));
    }

    /** One line of {@code store stat}, with its value formatted for both outputs. */
    private record Stat(String label, String jsonName, String json, String text) {
        static Stat of(String label, String jsonName, long value) {
            return of(label, jsonName, value, true);
        }

        static Stat of(String label, String jsonName, long value, boolean present) {
            String text = Long.toString(value);
            return new Stat(label, jsonName, present ? text : "null", present ? text : "-");
        }
    }

    private static List<Stat> collectStats(OfflineDataDirectory dataDirectory, StoreStats storeStats)
            throws IOException {
        boolean hasIndexSnapshot = storeStats.indexSnapshotRevision() >= 0;
        long revision = storeStats.last().revision();
        long compactedRevision = storeStats.last().compactedRevision();
        return List.of(
                Stat.of("keys", "keys", storeStats.keys()),
                Stat.of("revision", "revision", revision),
                Stat.of("compacted revision", "compactedRevision", compactedRevision, compactedRevision >= 0),
                Stat.of("applied index", "appliedIndex", storeStats.last().appliedIndex()),
                Stat.of("applied term", "appliedTerm", storeStats.last().appliedTerm()),
                Stat.of(
                        "Raft index",
                        "raftIndex",
                        RaftIndex.reported(storeStats.last().appliedIndex(), revision)),
                Stat.of("segments", "segments", storeStats.segments()),
                Stat.of("bytes", "bytes", storeStats.bytes()),
                Stat.of("bytes in use", "bytesInUse", storeStats.bytesInUse()),
                liveShare(storeStats),
                Stat.of("rows", "rows", storeStats.rows()),
                Stat.of(
                        "index snapshot revision",
                        "indexSnapshotRevision",
                        storeStats.indexSnapshotRevision(),
                        hasIndexSnapshot),
                Stat.of(
                        "index snapshot age",
                        "indexSnapshotAge",
                        revision - storeStats.indexSnapshotRevision(),
                        hasIndexSnapshot),
                Stat.of(
                        "index snapshot bytes",
                        "indexSnapshotBytes",
                        storeStats.indexSnapshotBytes(),
                        hasIndexSnapshot),
                Stat.of("log bytes", "logBytes", dataDirectory.walBytes()),
                Stat.of(
                        "snapshots",
                        "snapshots",
                        RaftFiles.listSnapshots(dataDirectory.snapshots()).size()));
    }

    private static Stat liveShare(StoreStats storeStats) {
        if (storeStats.bytes() == 0) {
            return Stat.of("live share", "liveShare", 0, false);
        }
        double share = (double) storeStats.bytesInUse() / storeStats.bytes();
        return new Stat(
                "live share",
                "liveShare",
                String.format(Locale.ROOT, "%.4f", share),
                String.format(Locale.ROOT, "%.0f%%", 100 * share));
    }

    private static String formatText(List<Stat> stats) {
        int width = stats.stream().mapToInt(stat -> stat.label.length()).max().orElse(0) + 2;
        return stats.stream()
                .map(stat -> stat.label + " ".repeat(width - stat.label.length()) + stat.text + "\n")
                .collect(Collectors.joining());
    }

    private static String formatJson(List<Stat> stats) {
        return stats.stream()
                .map(stat -> "\"" + stat.jsonName + "\":" + stat.json)
                .collect(Collectors.joining(",", "{", "}\n"));
    }
}
