/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import dev.nightjar.core.backup.SnapshotFigures;
import dev.nightjar.core.backup.SnapshotFile;
import dev.nightjar.core.backup.StoreRestore;
import dev.nightjar.core.bbolt.Database;
import dev.nightjar.core.storage.StoreFailedException;
import dev.nightjar.launcher.log.Logging;
import dev.nightjar.server.config.ConfigException;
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
import java.util.List;

/**
 * {@code nightjar snapshot}: makes the data directory of a member out of a snapshot, and tells what one holds. Main
 * thread.
 *
 * <p>Exit codes: 0 if all went well, 1 if not, 2 for a command line that cannot be read.
 */
final class SnapshotCommand {

    /** The word by which the program knows it. */
    static final String NAME = "snapshot";

    private static final String USAGE = """
            Work with snapshots, which are files that etcd's tools read and write too.

            Usage:

              nightjar snapshot save FILE [OPTION...]
                Get a snapshot from a server that runs. The same as `nightjar ctl snapshot save`, which has the options.

              nightjar snapshot status FILE [-w simple|json|table]
                Check a snapshot and show its hash, revision, number of keys, size and version.

              nightjar snapshot restore FILE --data-dir DIR [OPTION...]
                Make a data directory for a new server out of a snapshot of Nightjar, or of etcd 3.4 to 3.7.

                --data-dir DIR                        the directory to make; must be empty or missing. Default: NAME.etcd
                --name NAME                           the server's name. Default: default
                --initial-advertise-peer-urls URLS    where other members will find it. Default: http://localhost:2380
                --initial-cluster NAME=URL,...        all members of the new cluster. Default: this server alone
                --initial-cluster-token TOKEN         sets clusters with equal URLs apart. Default: etcd-cluster
                --wal-dir DIR                         where to put the consensus log. Default: in the data directory
                --skip-hash-check                     take a file without a checksum: a copy of member/snap/db
                --bump-revision N                     raise the newest revision by N, so that clients see none twice
                --mark-compacted                      needed with --bump-revision: end watches from older revisions

              nightjar snapshot -h | --help
                Show this text.
            """;

    private static final int OK = 0;
    private static final int FAILED = 1;
    private static final int MALFORMED = 2;

    private final PrintStream out;
    private final PrintStream err;

    SnapshotCommand(PrintStream out, PrintStream err) {
        this.out = out;
        this.err = err;
    }

    /** Does what is asked; returns the exit code. */
    int run(List<String> arguments) {
        try {
            SnapshotArguments read = SnapshotArguments.read(arguments);
            if (read.help()) {
                out.print(USAGE);
                return OK;
            }
            Logging.startQuietly();
            switch (read.command()) {
                case "status" -> status(read);
                case "restore" -> restore(read);
                case "save" -> throw new ConfigException("a server is asked by `nightjar ctl snapshot save`");
                default -> throw new ConfigException("unknown command \"" + read.command() + "\"");
            }
            return OK;
        } catch (ConfigException e) {
            err.println("nightjar snapshot: " + e.getMessage());
            err.println("Run 'nightjar snapshot --help' for usage.");
            return MALFORMED;
        } catch (NoSuchFileException e) {
            err.println("nightjar snapshot: there is no file " + e.getMessage());
            return FAILED;
        } catch (IOException | UnusableFilesException | StoreFailedException e) {
            err.println("nightjar snapshot: " + e.getMessage());
            return FAILED;
        }
    }

    private void status(SnapshotArguments arguments) throws IOException, ConfigException {
        SnapshotSummary.Form form = SnapshotSummary.Form.of(arguments.line().value("write-out", "simple"));
        try (Arena memory = Arena.ofConfined()) {
            MemorySegment file = map(arguments.file(), memory);
            MemorySegment database = SnapshotFile.hasChecksum(file.byteSize()) ? SnapshotFile.checked(file) : file;
            out.print(new SnapshotSummary(SnapshotFigures.read(Database.open(database))).text(form));
        }
    }

    private void restore(SnapshotArguments arguments) throws IOException, ConfigException, UnusableFilesException {
        MemberInitializer member = arguments.member();
        long raiseBy = arguments.raiseBy();
        try (Arena memory = Arena.ofConfined()) {
            MemorySegment file = map(arguments.file(), memory);
            MemorySegment database = arguments.line().has("skip-hash-check") ? file : SnapshotFile.checked(file);
            MemberInitializer.Restored restored =
                    member.restore(StoreRestore.from(Database.open(database), Version.ETCD), raiseBy);
            out.println("restored " + restored.keys() + " keys at revision " + restored.revision() + " into "
                    + arguments.dataDirectory());
        }
    }

    private static MemorySegment map(Path path, Arena memory) throws IOException {
        if (Files.isDirectory(path)) {
            throw new IOException(path + " is a directory");
        }
        try (FileChannel file = FileChannel.open(path, StandardOpenOption.READ)) {
            return file.map(FileChannel.MapMode.READ_ONLY, 0, file.size(), memory);
        }
    }
}
