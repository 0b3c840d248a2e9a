/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import com.google.gson.JsonArray;
import dev.nightjar.backup.Archive;
import dev.nightjar.backup.Branch;
import dev.nightjar.backup.Catalog;
import dev.nightjar.backup.Restore;
import dev.nightjar.backup.RestoreTarget;
import dev.nightjar.backup.ScratchStore;
import dev.nightjar.backup.Upload;
import dev.nightjar.bootstrap.Bootstrap;
import dev.nightjar.bootstrap.datadir.MemberInitializer;
import dev.nightjar.bootstrap.datadir.StartingPoint;
import dev.nightjar.bootstrap.datadir.UnusableFilesException;
import dev.nightjar.cli.Moment;
import dev.nightjar.cli.ProgressBar;
import dev.nightjar.config.ArchiveUrl;
import dev.nightjar.formats.snapshot.RestoreSource;
import dev.nightjar.mvcc.hash.KvHash;
import dev.nightjar.mvcc.storage.StoreFailedException;
import java.io.IOException;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code nightjar backup}: reads the archive of a continuous backup, without a server. */
@Command(name = "backup", description = "Lists, searches, verifies and restores the continuous backup of --backup-url.")
final class BackupCommand extends Subcommand {
    static CommandLine parser(PrintStream out, PrintStream err) {
        return new CommandLine(new BackupCommand())
                .addSubcommand(new ListCommand(out, err))
                .addSubcommand(new BackupLogCommand(out, err))
                .addSubcommand(new VerifyCommand(out, err))
                .addSubcommand(new RestorePointCommand(out, err))
                .registerConverter(Moment.class, Moment::parse);
    }

    @Override
    public Integer call() {
        return runAsGroup();
    }

    abstract static class ArchiveCommand extends Subcommand implements Restore.Listener {
        final PrintStream out;
        final PrintStream err;
        private @Nullable ProgressBar progress;
        private volatile @Nullable Path scratch;

        @Parameters(index = "0", paramLabel = "URL", description = "The archive: file:///path or s3://bucket/prefix.")
        private String url = "";

        @Option(
                names = "--backup-key-file",
                paramLabel = "FILE",
                description = "File with the key of an encrypted backup.")
        private @Nullable Path keyFile;

        @Option(
                names = "--backup-old-key-files",
                paramLabel = "FILE",
                split = ",",
                description = "Files with earlier keys; 'none' accepts unencrypted files.")
        private List<String> oldKeyFiles = new ArrayList<>();

        ArchiveCommand(PrintStream out, PrintStream err) {
            this.out = out;
            this.err = err;
        }

        abstract void run(Archive archive, Catalog catalog) throws IOException, UnusableFilesException;

        @Override
        public Integer call() throws IOException, UnusableFilesException {
            ArchiveUrl location;
            try {
                location = ArchiveUrl.parse(url);
            } catch (IllegalArgumentException e) {
                throw usageError(String.valueOf(e.getMessage()));
            }
            Runtime.getRuntime().addShutdownHook(new Thread(this::deleteScratch));
            try (Archive archive = Archive.open(location, keyFile, oldKeyFiles)) {
                run(archive, Catalog.list(archive));
            } finally {
                endProgress();
                deleteScratch();
            }
            return Main.EXIT_OK;
        }

        /** Creates a directory for decrypted data, which is deleted at the end of the command or on a signal. */
        Path createScratch(Path parent) throws IOException {
            deleteScratch(); // of an earlier attempt
            Path directory = Files.createTempDirectory(parent, "nightjar-backup-");
            scratch = directory;
            return directory;
        }

        private synchronized void deleteScratch() {
            Path directory = scratch;
            scratch = null;
            try {
                if (directory != null) {
                    ScratchStore.deleteTree(directory);
                }
            } catch (IOException | UncheckedIOException _) {
                err.println("Warning: cannot delete " + directory + ", which holds restored data");
            }
        }

        @Override
        public void onStart(Branch.Chain chain) {
            endProgress();
            progress = ProgressBar.ofBytes(err, "Restoring", chain.bytes());
        }

        @Override
        public void onRead(long bytes) {
            Objects.requireNonNull(progress).add(bytes);
        }

        @Override
        public void onWarning(String message) {
            endProgress();
            err.println("Warning: " + message);
        }

        void endProgress() {
            if (progress != null) {
                progress.close();
                progress = null;
            }
        }
    }

    @Command(name = "list", description = "Prints the histories of an archive, and the periods that can be restored.")
    private static final class ListCommand extends ArchiveCommand {
        @Option(
                names = {"-w", "--write-out"},
                paramLabel = "FORMAT",
                description = "Output format: simple or json. Default: simple.")
        private StoreCommand.Format format = StoreCommand.Format.SIMPLE;

        ListCommand(PrintStream out, PrintStream err) {
            super(out, err);
        }

        @Override
        void run(Archive archive, Catalog catalog) throws IOException {
            List<HistorySummary> histories = catalog.nonEmptyBranches().stream()
                    .map(branch -> new HistorySummary(branch, catalog.isAbandoned(branch)))
                    .toList();
            if (format == StoreCommand.Format.JSON) {
                JsonArray json = new JsonArray();
                histories.forEach(history -> json.add(history.toJson()));
                out.println(json);
            } else {
                histories.forEach(history -> history.print(out));
            }
            if (catalog.foreignFiles() > 0) {
                err.println("Ignored " + count(catalog.foreignFiles(), "other file") + ".");
            }
        }
    }

    static String count(long number, String noun) {
        return number + " " + noun + (number == 1 ? "" : "s");
    }

    @Command(
            name = "verify",
            description = {
                "Restores the latest point to scratch space, and compares its hash with the server's.",
                "Also reads all other files, and checks that there are no gaps between them. Exits with code"
                        + " 1 if anything is damaged."
            })
    private static final class VerifyCommand extends ArchiveCommand {
        @Option(names = "--history", paramLabel = "NAME", description = "The history to verify. Default: all.")
        private @Nullable String history;

        @Option(
                names = "--scratch-dir",
                paramLabel = "DIR",
                description = "Where to restore; needs space for the store. Default: the temporary directory.")
        private Path scratchDirectory = Path.of(System.getProperty("java.io.tmpdir"));

        VerifyCommand(PrintStream out, PrintStream err) {
            super(out, err);
        }

        @Override
        void run(Archive archive, Catalog catalog) throws IOException {
            Path directory = createScratch(scratchDirectory);
            for (Branch branch : history == null ? catalog.nonEmptyBranches() : List.of(catalog.select(history))) {
                Restore.Result<Restore.Verified> result =
                        verify(new Restore(archive, branch, RestoreTarget.LATEST, this), directory);
                List<Branch.Chain> periods = branch.periods();
                for (int i = 1; i < periods.size(); i++) {
                    Upload end = periods.get(i - 1).end();
                    Upload start = periods.get(i).base().upload();
                    onWarning("no point between " + end.describe() + " and " + start.describe() + " can be restored");
                }
                out.println("history " + branch.name() + ": restored "
                        + count(result.written().keys(), "key") + " at " + result.describe());
                KvHash hash = result.written().hash();
                out.println(
                        hash != null
                                ? "  hash " + Integer.toUnsignedString(hash.hash()) + " at revision " + hash.revision()
                                        + " matches the server's"
                                : "  no hash to compare: the server has not recorded one since it was restored");
                int digest = result.written().digest();
                out.println(
                        digest == 0
                                ? "  no digest to compare: release 0.3.0 did not record digests, so later changes were verified"
                                        + " only by their checksums"
                                : "  digest %08x of all changes up to revision %d matches the server's"
                                        .formatted(digest, result.revision()));
            }
        }

        private Restore.Result<Restore.Verified> verify(Restore restore, Path directory) throws IOException {
            try {
                return restore.verify(directory);
            } catch (StoreFailedException e) {
                throw new IOException(
                        "cannot write to " + scratchDirectory + "; choose another --scratch-dir: " + e.getMessage(), e);
            } catch (IOException e) {
                String advice =
                        "\nMove the damaged files out of the archive. If the newest backup needs them, the server"
                                + " then uploads a new base backup.";
                throw restore.hasFoundDamage() ? new IOException(e.getMessage() + advice, e) : e;
            } finally {
                endProgress();
            }
        }
    }

    @Command(
            name = "restore",
            description =
                    "Creates the data directory of a new member, or an etcd snapshot, from any point of a backup.")
    private static final class RestorePointCommand extends ArchiveCommand {
        @Option(
                names = "--at",
                paramLabel = "WHEN",
                description = "The point to restore: " + Moment.FORMS
                        + ". The restore includes a given revision, but excludes changes at or after a given time."
                        + " Default: the latest.")
        private @Nullable String at;

        @Option(names = "--history", paramLabel = "NAME", description = "The history to restore, if there are several.")
        private @Nullable String history;

        @Option(names = "--dry-run", description = "Print the plan, and write nothing.")
        private boolean dryRun;

        @Option(
                names = "--snapshot",
                paramLabel = "FILE",
                description = "Write an etcd snapshot instead of a data directory.")
        private @Nullable Path snapshot;

        @Option(
                names = "--bump-revision",
                paramLabel = "N",
                description =
                        "Add N to the revision and compact, so that clients reload their caches; 0 keeps the revision"
                                + " and the history. Default: a billion, plus 10,000 for each second since the last"
                                + " upload.")
        private @Nullable Long bump;

        @Option(names = "--mark-compacted", hidden = true)
        @SuppressWarnings("UnusedVariable") // Required by snapshot restore; implied here.
        private boolean markCompacted;

        @Mixin
        private MemberOptions member = new MemberOptions();

        RestorePointCommand(PrintStream out, PrintStream err) {
            super(out, err);
        }

        @Override
        void run(Archive archive, Catalog catalog) throws IOException, UnusableFilesException {
            if (bump != null && bump < 0) {
                throw usageError("--bump-revision must not be negative");
            }
            if (snapshot != null && spec().commandLine().getParseResult().hasMatchedOption("--data-dir")) {
                throw usageError("--snapshot and --data-dir cannot be used together");
            }
            Bootstrap bootstrap = member.bootstrap(this);
            RestoreTarget target = target();
            Branch branch = catalog.select(history);
            Restore restore = new Restore(archive, branch, target, this);
            Branch.Chain chain = restore.plan();
            long now = System.currentTimeMillis();
            StartingPoint start = bump != null
                    ? StartingPoint.ofRestore(bump, now)
                    : snapshot == null
                            ? StartingPoint.ofBackup(
                                    catalog, bootstrap.members().size(), now)
                            : StartingPoint.ofBackupNow(catalog, now);
            Path path = snapshot == null ? member.dataDir() : snapshot;
            if (target.revision() == 0
                    && at != null
                    && target.millis() > branch.newest().millis() + 1) {
                onWarning("the backup has no change after " + branch.newest().describe());
            }
            if (snapshot == null) {
                member.initializer(bootstrap).requireEmpty();
            } else if (Files.exists(snapshot)) {
                throw new FileAlreadyExistsException(snapshot.toString());
            }
            if (dryRun) {
                out.println("history:  " + branch.name());
                out.println("target:   " + target);
                out.println("base:     " + chain.base().upload().describe());
                out.println("deltas:   " + chain.deltas().size() + ", up to "
                        + chain.end().describe());
                out.println("download: " + SnapshotCommand.formatSize(chain.bytes()));
                out.println("revision: " + describeRaise(start, start.revision()));
                out.println("output:   " + path);
                return;
            }
            Restore.Result<MemberInitializer.Restored> result = restore.run(
                    start.revision(),
                    source -> snapshot == null
                            ? member.initializer(bootstrap).restore(source, start)
                            : saveSnapshot(source, start.revisionBump(), path));
            endProgress();
            long revision = result.written().revision();
            out.println("restored " + count(result.written().keys(), "key") + " at " + result.describe() + " into "
                    + path
                    + (revision == result.revision() ? "" : "; the revision is " + describeRaise(start, revision)));
        }

        /** @param revision the result, or 0 if it is not known yet */
        private static String describeRaise(StartingPoint start, long revision) {
            if (start.deferredBump() != null) {
                return "bumped at the first start";
            }
            return revision > 0
                    ? "bumped to " + revision
                    : start.revisionBump() > 0 ? "bumped by " + start.revisionBump() : "kept";
        }

        private RestoreTarget target() {
            if (at == null) {
                return RestoreTarget.LATEST;
            }
            try {
                Moment moment = Moment.parse(at);
                if (moment.time() != null) {
                    return RestoreTarget.ofTime(moment.time(), Instant.now());
                } else if (moment.revision() > 0) {
                    return RestoreTarget.ofRevision(moment.revision());
                }
                throw new IllegalArgumentException("not a revision");
            } catch (IllegalArgumentException _) {
                throw usageError("--at must be " + Moment.FORMS);
            }
        }

        private MemberInitializer.Restored saveSnapshot(RestoreSource source, long bump, Path file) throws IOException {
            Path directory =
                    createScratch(Objects.requireNonNull(file.toAbsolutePath().getParent()));

            try (ScratchStore restored = ScratchStore.restore(directory, source, bump)) {
                restored.saveSnapshot(file);
                return new MemberInitializer.Restored(
                        restored.store().publishedRevision(), restored.store().keyCount());
            }
        }
    }
}
