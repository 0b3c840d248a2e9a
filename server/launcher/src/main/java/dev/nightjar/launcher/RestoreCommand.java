/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import dev.nightjar.bootstrap.Bootstrap;
import dev.nightjar.bootstrap.datadir.MemberInitializer;
import dev.nightjar.bootstrap.datadir.StartingPoint;
import dev.nightjar.bootstrap.datadir.UnusableFilesException;
import dev.nightjar.bootstrap.memory.MemoryPools;
import dev.nightjar.cli.ProgressBar;
import dev.nightjar.config.ResourceBudget;
import dev.nightjar.config.Version;
import dev.nightjar.formats.bbolt.Database;
import dev.nightjar.formats.snapshot.SnapshotFile;
import dev.nightjar.formats.snapshot.StateSize;
import dev.nightjar.formats.snapshot.StoreRestore;
import java.io.IOException;
import java.io.PrintStream;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code nightjar snapshot restore}, with the options of {@code etcdutl}. */
@Command(
        name = "restore",
        description = {
            "Creates the data directory of a new member from a snapshot.",
            "The snapshot can be from Nightjar or from etcd 3.4 to 3.7."
        })
final class RestoreCommand extends Subcommand {

    private final PrintStream out;
    private final PrintStream err;

    @Parameters(paramLabel = "FILE")
    private Path snapshot = Path.of("");

    @Mixin
    private MemberOptions memberOptions = new MemberOptions();

    @Option(
            names = "--skip-hash-check",
            description = "Accept a file without a checksum, such as a copy of member/snap/db.")
    private boolean skipHashCheck;

    @Option(
            names = "--bump-revision",
            paramLabel = "N",
            description = "Add N to the revision; 0 keeps the revision and the history, as for a migration. Default: a"
                    + " billion, plus 10,000 for each second of the snapshot's age, so that no revision is used twice.")
    private @Nullable Long revisionBump;

    @Option(
            names = "--mark-compacted",
            description = "Compact at the new revision; required with a --bump-revision above 0.")
    private boolean markCompacted;

    @Option(names = "--initial-memory-map-size", hidden = true)
    @SuppressWarnings("UnusedVariable") // Tunes bbolt in etcdutl.
    private String memoryMapSize = "";

    RestoreCommand(PrintStream out, PrintStream err) {
        this.out = out;
        this.err = err;
    }

    @Override
    public Integer call() throws IOException, UnusableFilesException {
        if (revisionBump != null && revisionBump < 0) {
            throw usageError("--bump-revision must not be negative");
        }
        if ((revisionBump != null && revisionBump > 0) != markCompacted) {
            throw usageError("--bump-revision and --mark-compacted must be used together");
        }
        Bootstrap bootstrap = memberOptions.bootstrap(this);
        MemberInitializer member = memberOptions.initializer(bootstrap);
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment file = MappedFiles.map(snapshot, arena);
            MemorySegment database = skipHashCheck ? file : verifyChecksum(file);
            StateSize size = StateSize.estimate(Database.open(database, _ -> {}));
            String shortage = new MemoryPools(ResourceBudget.of(0)).checkRestore(size);
            if (shortage != null) {
                throw new IOException("the snapshot cannot be restored: " + shortage);
            }
            MemberInitializer.Restored restored;
            try (ProgressBar progress = ProgressBar.ofBytes(err, "Restoring", database.byteSize())) {
                restored = member.restore(
                        StoreRestore.from(Database.open(database, progress::add), Version.ETCD), startingPoint());
            }
            out.println("restored " + restored.keys() + " keys at revision " + restored.revision() + " into "
                    + memberOptions.dataDir()
                    + (revisionBump == null ? "; the revision is bumped at the first start" : ""));
        }
        return Main.EXIT_OK;
    }

    private StartingPoint startingPoint() throws IOException {
        long now = System.currentTimeMillis();
        return revisionBump == null
                ? StartingPoint.ofSnapshot(Files.getLastModifiedTime(snapshot).toMillis(), now)
                : StartingPoint.ofRestore(revisionBump, now);
    }

    private MemorySegment verifyChecksum(MemorySegment file) throws IOException {
        try (ProgressBar progress = ProgressBar.ofBytes(err, "Verifying", file.byteSize())) {
            return SnapshotFile.verifyChecksum(file, progress::add);
        }
    }
}
