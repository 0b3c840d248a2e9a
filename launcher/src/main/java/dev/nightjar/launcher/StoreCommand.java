/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import dev.nightjar.common.fs.FileSystem;
import dev.nightjar.core.mvcc.offline.StoreFigures;
import dev.nightjar.launcher.log.Logging;
import dev.nightjar.server.config.ConfigException;
import dev.nightjar.server.node.datadir.StoppedMember;
import dev.nightjar.server.node.datadir.UnusableFilesException;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * {@code nightjar store}: looks at the files of a server that does not run, and changes none. Main thread.
 *
 * <p>Exit codes: 0 if all is well, 1 if something is damaged or cannot be read, 2 for a command line that cannot be
 * read.
 */
final class StoreCommand {

    /** The word by which the program knows it. */
    static final String NAME = "store";

    private static final String USAGE = """
            Look at the files of a server that does not run. Nothing is changed.

            Usage:

              nightjar store verify [--data-dir DIR] [--wal-dir DIR]
                Check every frame of the store and every entry of the consensus log, the snapshots, and the index
                image against the records. Prints a line for each check and names file and offset of each damage.
                Exit code 1 if there is any.

              nightjar store stat [--data-dir DIR] [--wal-dir DIR] [-w simple|json]
                Show what the store holds and how much room it takes.

              nightjar store -h | --help
                Show this text.

            DIR is the server's; without it the one in the environment (NIGHTJAR_DATA_DIR, ETCD_DATA_DIR), else
            default.etcd in the working directory. --wal-dir names a log that was moved or copied since the last start.
            """;

    private static final int OK = 0;
    private static final int FAILED = 1;
    private static final int MALFORMED = 2;

    private final PrintStream out;
    private final PrintStream err;

    StoreCommand(PrintStream out, PrintStream err) {
        this.out = out;
        this.err = err;
    }

    /** Does what is asked; returns the exit code. */
    int run(List<String> arguments, Map<String, String> environment) {
        try {
            CommandWords line = CommandWords.read(arguments, Set.of("data-dir", "wal-dir", "write-out"), Set.of());
            if (line.help()) {
                out.print(USAGE);
                return OK;
            }
            Logging.startQuietly();
            return run(line, directory(line, environment));
        } catch (ConfigException e) {
            err.println("nightjar store: " + e.getMessage());
            err.print(USAGE);
            return MALFORMED;
        } catch (IOException | UnusableFilesException e) {
            err.println("nightjar store: " + e.getMessage());
            return FAILED;
        }
    }

    private int run(CommandWords line, Path data) throws ConfigException, IOException, UnusableFilesException {
        if (line.words().size() != 1) {
            throw new ConfigException(line.words().isEmpty() ? "a command is missing" : "one command at a time");
        }
        String form = line.value("write-out", "simple");
        if (!form.equals("simple") && !form.equals("json")) {
            throw new ConfigException("unknown form of output \"" + form + "\": simple or json");
        }
        String walDir = line.value("wal-dir", "");
        Path wal = walDir.isEmpty() ? null : Path.of(walDir);
        return switch (line.words().getFirst()) {
            case "verify" -> {
                if (form.equals("json")) {
                    throw new ConfigException("verify prints text only");
                }
                yield verify(data, wal);
            }
            case "stat" -> stat(data, wal, form.equals("json"));
            default ->
                throw new ConfigException("unknown command \"" + line.words().getFirst() + "\"");
        };
    }

    private static Path directory(CommandWords line, Map<String, String> environment) {
        String otherwise = Stream.of("NIGHTJAR_DATA_DIR", "ETCD_DATA_DIR")
                .map(name -> environment.getOrDefault(name, ""))
                .filter(value -> !value.isEmpty())
                .findFirst()
                .orElse("default.etcd");
        return Path.of(line.value("data-dir", otherwise));
    }

    private int verify(Path data, @Nullable Path wal) throws IOException, UnusableFilesException {
        try (StoppedMember member = StoppedMember.open(data, wal)) {
            return new StoreVerification(member, out).run() ? OK : FAILED;
        }
    }

    private int stat(Path data, @Nullable Path wal, boolean json) throws IOException, UnusableFilesException {
        try (StoppedMember member = StoppedMember.open(data, wal)) {
            StoreSummary summary = StoreSummary.of(member, StoreFigures.read(FileSystem.real(), member.store()));
            out.print(json ? summary.json() : summary.text());
            return OK;
        }
    }
}
