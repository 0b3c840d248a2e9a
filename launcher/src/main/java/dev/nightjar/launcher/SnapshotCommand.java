/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import dev.nightjar.core.backup.SnapshotFile;
import dev.nightjar.core.backup.SnapshotStatus;
import dev.nightjar.core.backup.StoreRestore;
import dev.nightjar.core.bbolt.Database;
import dev.nightjar.core.storage.StoreFailedException;
import dev.nightjar.launcher.log.Logging;
import dev.nightjar.server.bootstrap.Bootstrap;
import dev.nightjar.server.config.ConfigException;
import dev.nightjar.server.config.InitialCluster;
import dev.nightjar.server.config.LogLevel;
import dev.nightjar.server.config.ServerConfig;
import dev.nightjar.server.config.Version;
import dev.nightjar.server.node.datadir.MemberInitializer;
import dev.nightjar.server.node.datadir.UnusableFilesException;
import java.io.IOException;
import java.io.PrintStream;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** {@code nightjar snapshot}: inspects a snapshot file, or restores a member's data directory from it. */
final class SnapshotCommand {

    static final String NAME = "snapshot";

    /** The flags that have the same meaning as for a server. */
    private static final Set<String> MEMBER_FLAGS =
            Set.of("name", "initial-advertise-peer-urls", "initial-cluster", "initial-cluster-token");

    private static final Set<String> VALUE_FLAGS = Stream.concat(
                    MEMBER_FLAGS.stream(),
                    Stream.of("data-dir", "wal-dir", "bump-revision", "write-out", "initial-memory-map-size"))
            .collect(Collectors.toUnmodifiableSet());

    private static final Set<String> BOOLEAN_FLAGS = Set.of("skip-hash-check", "mark-compacted");

    private static final List<String> UNITS = List.of("B", "kB", "MB", "GB", "TB");

    private static final String USAGE = """
            Save, inspect and restore snapshots. The file format is the same as etcd's.

            Usage:

              nightjar snapshot save FILE [OPTION...]
                Save a snapshot of a running server. An alias of `nightjar ctl snapshot save`; see its options.

              nightjar snapshot status FILE [-w simple|json|table]
                Verify a snapshot and print its hash, revision, key count, size and version.

              nightjar snapshot restore FILE --data-dir DIR [OPTION...]
                Create the data directory of a new member from a snapshot of Nightjar or etcd 3.4 to 3.7.

                --data-dir DIR                        directory to create; must be empty or absent. Default: NAME.etcd
                --name NAME                           member name. Default: default
                --initial-advertise-peer-urls URLS    this member's peer URLs. Default: http://localhost:2380
                --initial-cluster NAME=URL,...        all members of the new cluster. Default: only this member
                --initial-cluster-token TOKEN         distinguishes clusters with the same URLs. Default: etcd-cluster
                --wal-dir DIR                         directory of the Raft log. Default: inside the data directory
                --skip-hash-check                     accept a file without a checksum, such as a copy of member/snap/db
                --bump-revision N                     add N to the latest revision, so that clients see no revision twice
                --mark-compacted                      compact at the new revision; required with --bump-revision

              nightjar snapshot -h | --help
                Print this help.
            """;

    private final PrintStream out;
    private final PrintStream err;

    SnapshotCommand(PrintStream out, PrintStream err) {
        this.out = out;
        this.err = err;
    }

    /** Returns the exit code. */
    int run(List<String> arguments) {
        try {
            CommandArguments args = CommandArguments.parse(arguments, VALUE_FLAGS, BOOLEAN_FLAGS);
            if (args.isHelp() || args.positional().isEmpty()) {
                out.print(USAGE);
                return Main.EXIT_OK;
            }
            Logging.startOnStderr(LogLevel.ERROR, ServerConfig.LogFormat.CONSOLE);
            String command = args.positional().getFirst();
            switch (command) {
                case "status" -> status(args);
                case "restore" -> restore(args);
                case "save" -> throw new ConfigException("use `nightjar ctl snapshot save`");
                default -> throw new ConfigException("unknown command \"" + command + "\"");
            }
            return Main.EXIT_OK;
        } catch (ConfigException e) {
            err.println("nightjar snapshot: " + e.getMessage());
            err.println("Run 'nightjar snapshot --help' for usage.");
            return Main.EXIT_USAGE;
        } catch (NoSuchFileException e) {
            err.println("nightjar snapshot: no such file: " + e.getMessage());
            return Main.EXIT_FAILURE;
        } catch (IOException | UnusableFilesException | StoreFailedException e) {
            err.println("nightjar snapshot: " + e.getMessage());
            return Main.EXIT_FAILURE;
        }
    }

    private void status(CommandArguments args) throws IOException, ConfigException {
        String format = args.outputFormat("simple", "json", "table");
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment file = map(snapshotFile(args), arena);
            MemorySegment database =
                    SnapshotFile.hasChecksum(file.byteSize()) ? SnapshotFile.verifyChecksum(file) : file;
            out.print(formatStatus(SnapshotStatus.read(Database.open(database)), format));
        }
    }

    private void restore(CommandArguments args) throws IOException, ConfigException, UnusableFilesException {
        MemberInitializer member = member(args);
        long bump = revisionBump(args);
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment file = map(snapshotFile(args), arena);
            MemorySegment database = args.isSet("skip-hash-check") ? file : SnapshotFile.verifyChecksum(file);
            MemberInitializer.Restored restored =
                    member.restore(StoreRestore.from(Database.open(database), Version.ETCD), bump);
            out.println("restored " + restored.keys() + " keys at revision " + restored.revision() + " into "
                    + dataDirectory(args));
        }
    }

    private static MemorySegment map(Path path, Arena arena) throws IOException {
        if (Files.isDirectory(path)) {
            throw new IOException(path + " is a directory");
        }
        try (FileChannel file = FileChannel.open(path, StandardOpenOption.READ)) {
            return file.map(FileChannel.MapMode.READ_ONLY, 0, file.size(), arena);
        }
    }

    private static Path snapshotFile(CommandArguments args) throws ConfigException {
        List<String> positional = args.positional();
        if (positional.size() != 2) {
            throw new ConfigException(
                    positional.getFirst() + " requires exactly one file, got " + (positional.size() - 1));
        }
        return Path.of(positional.getLast());
    }

    private static Path dataDirectory(CommandArguments args) {
        return Path.of(args.value("data-dir", args.value("name", "default") + ".etcd"));
    }

    private static long revisionBump(CommandArguments args) throws ConfigException {
        String text = args.value("bump-revision", "0");
        long bump;
        try {
            bump = Long.parseLong(text);
        } catch (NumberFormatException e) {
            bump = -1;
        }
        if (bump < 0) {
            throw new ConfigException("--bump-revision must be a non-negative number, got \"" + text + "\"");
        }
        if ((bump > 0) != args.isSet("mark-compacted")) {
            throw new ConfigException("--bump-revision and --mark-compacted must be used together");
        }
        return bump;
    }

    private static MemberInitializer member(CommandArguments args) throws ConfigException {
        Map<String, String> flags = new HashMap<>(args.flags());
        flags.keySet().retainAll(MEMBER_FLAGS);
        ServerConfig config = ServerConfig.of(flags);
        InitialCluster cluster = config.cluster().initial();
        String name = config.member().name();
        cluster.checkMember(name, config.peer().advertiseUrls(), InitialCluster.HostResolver.SYSTEM);
        Bootstrap bootstrap = Bootstrap.forNewCluster(cluster, name);
        String walDir = args.value("wal-dir", "");
        return new MemberInitializer(
                dataDirectory(args),
                walDir.isEmpty() ? null : Path.of(walDir),
                bootstrap.identity(),
                bootstrap.members());
    }

    /** Formats the status as {@code etcdutl snapshot status} does. */
    private static String formatStatus(SnapshotStatus stats, String format) {
        if (format.equals("json")) {
            return "{\"hash\":%d,\"revision\":%d,\"totalKey\":%d,\"totalSize\":%d,\"version\":\"%s\"}\n"
                    .formatted(stats.hash(), stats.revision(), stats.keys(), stats.sizeBytes(), stats.version());
        }
        List<Column> columns = List.of(
                new Column("HASH", Long.toHexString(stats.hash())),
                new Column("REVISION", Long.toString(stats.revision())),
                new Column("TOTAL KEYS", Long.toString(stats.keys())),
                new Column("TOTAL SIZE", formatSize(stats.sizeBytes())),
                new Column("VERSION", stats.version()));
        return format.equals("table")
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
    private static String formatSize(long bytes) {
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
