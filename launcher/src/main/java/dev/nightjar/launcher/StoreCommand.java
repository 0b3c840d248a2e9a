/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import dev.nightjar.common.fs.FileSystem;
import dev.nightjar.consensus.jraft.RaftFiles;
import dev.nightjar.core.mvcc.offline.StoreStats;
import dev.nightjar.launcher.log.Logging;
import dev.nightjar.server.config.ConfigException;
import dev.nightjar.server.config.LogLevel;
import dev.nightjar.server.config.ServerConfig;
import dev.nightjar.server.node.datadir.OfflineDataDirectory;
import dev.nightjar.server.node.datadir.UnusableFilesException;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** {@code nightjar store}: verifies or summarizes the files of a stopped server without modifying them. */
final class StoreCommand {

    static final String NAME = "store";

    private static final String USAGE = """
            Inspect the files of a stopped server without modifying them.

            Usage:

              nightjar store verify [--data-dir DIR] [--wal-dir DIR]
                Verify the store, the index snapshot, the Raft log and the Raft snapshots. Prints one line per check,
                and the file and offset of any damage. Exits with 1 if there is damage.

              nightjar store stat [--data-dir DIR] [--wal-dir DIR] [-w simple|json]
                Print the store's key count, revisions and disk usage.

              nightjar store -h | --help
                Print this help.

            --data-dir defaults to $NIGHTJAR_DATA_DIR, then $ETCD_DATA_DIR, then default.etcd in the working directory.
            --wal-dir is needed only if the Raft log was moved or copied since the last start.
            """;

    private final PrintStream out;
    private final PrintStream err;

    StoreCommand(PrintStream out, PrintStream err) {
        this.out = out;
        this.err = err;
    }

    /** Returns the exit code. */
    int run(List<String> arguments, Map<String, String> environment) {
        try {
            CommandArguments args =
                    CommandArguments.parse(arguments, Set.of("data-dir", "wal-dir", "write-out"), Set.of());
            if (args.isHelp()) {
                out.print(USAGE);
                return Main.EXIT_OK;
            }
            Logging.startOnStderr(LogLevel.ERROR, ServerConfig.LogFormat.CONSOLE);
            return run(args, directory(args, environment));
        } catch (ConfigException e) {
            err.println("nightjar store: " + e.getMessage());
            err.print(USAGE);
            return Main.EXIT_USAGE;
        } catch (IOException | UnusableFilesException e) {
            err.println("nightjar store: " + e.getMessage());
            return Main.EXIT_FAILURE;
        }
    }

    private int run(CommandArguments args, Path dataDir) throws ConfigException, IOException, UnusableFilesException {
        if (args.positional().size() != 1) {
            throw new ConfigException(args.positional().isEmpty() ? "missing command" : "too many arguments");
        }
        boolean json = args.outputFormat("simple", "json").equals("json");
        String walDir = args.value("wal-dir", "");
        Path wal = walDir.isEmpty() ? null : Path.of(walDir);
        return switch (args.positional().getFirst()) {
            case "verify" -> {
                if (json) {
                    throw new ConfigException("verify does not support JSON output");
                }
                yield verify(dataDir, wal);
            }
            case "stat" -> stat(dataDir, wal, json);
            default ->
                throw new ConfigException(
                        "unknown command \"" + args.positional().getFirst() + "\"");
        };
    }

    private static Path directory(CommandArguments args, Map<String, String> environment) {
        String defaultDirectory = Stream.of("NIGHTJAR_DATA_DIR", "ETCD_DATA_DIR")
                .map(name -> environment.getOrDefault(name, ""))
                .filter(value -> !value.isEmpty())
                .findFirst()
                .orElse("default.etcd");
        return Path.of(args.value("data-dir", defaultDirectory));
    }

    private int verify(Path dataDir, @Nullable Path wal) throws IOException, UnusableFilesException {
        try (OfflineDataDirectory dataDirectory = OfflineDataDirectory.open(dataDir, wal)) {
            return new StoreVerifier(dataDirectory, out).run() ? Main.EXIT_OK : Main.EXIT_FAILURE;
        }
    }

    private int stat(Path dataDir, @Nullable Path wal, boolean json) throws IOException, UnusableFilesException {
        try (OfflineDataDirectory dataDirectory = OfflineDataDirectory.open(dataDir, wal)) {
            List<Stat> stats = collectStats(dataDirectory, StoreStats.read(FileSystem.real(), dataDirectory.store()));
            out.print(json ? formatJson(stats) : formatText(stats));
            return Main.EXIT_OK;
        }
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
                Stat.of("segments", "segments", storeStats.segments()),
                Stat.of("bytes", "bytes", storeStats.bytes()),
                Stat.of("bytes in use", "bytesInUse", storeStats.bytesInUse()),
                liveShare(storeStats),
                Stat.of("rows", "rows", storeStats.rows()),
                Stat.of("image revision", "imageRevision", storeStats.indexSnapshotRevision(), hasIndexSnapshot),
                Stat.of("image age", "imageAge", revision - storeStats.indexSnapshotRevision(), hasIndexSnapshot),
                Stat.of("image bytes", "imageBytes", storeStats.indexSnapshotBytes(), hasIndexSnapshot),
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
