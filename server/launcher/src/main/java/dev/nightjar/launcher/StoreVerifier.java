/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import dev.nightjar.bootstrap.datadir.OfflineDataDirectory;
import dev.nightjar.cli.ProgressBar;
import dev.nightjar.consensus.LogCorruptException;
import dev.nightjar.consensus.RaftLogCheck;
import dev.nightjar.consensus.jraft.RaftFiles;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.mvcc.offline.StoreCheck;
import dev.nightjar.mvcc.storage.engine.CheckResult;
import dev.nightjar.mvcc.storage.engine.CheckResult.Finding;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** One run of {@code nightjar store verify}. Prints a line for each check and for each finding. */
final class StoreVerifier {

    private static final String CONSISTENCY_CHECK = "store and Raft log";

    private final OfflineDataDirectory dataDirectory;
    private final PrintStream out;
    private final PrintStream err;
    private int errorCount;

    StoreVerifier(OfflineDataDirectory dataDirectory, PrintStream out, PrintStream err) {
        this.dataDirectory = dataDirectory;
        this.out = out;
        this.err = err;
    }

    /** Runs all checks and returns whether the files are intact. */
    boolean run() throws IOException {
        report(new CheckResult(
                "format",
                "member %s of cluster %x"
                        .formatted(
                                dataDirectory.identity().memberId(),
                                dataDirectory.identity().clusterId()),
                List.of()));
        long appliedIndex = checkWithProgress("Store", dataDirectory.store(), StoreCheck::check);
        RaftLogCheck log = checkLog();
        long snapshotIndex = checkSnapshots(log == null ? 1 : log.firstIndex());
        if (errorCount == 0) {
            checkConsistency(appliedIndex, log, snapshotIndex);
        }
        out.println(errorCount == 0 ? "ok" : "damaged: " + errorCount + (errorCount == 1 ? " error" : " errors"));
        return errorCount == 0;
    }

    /** A check of a store or checkpoint directory that returns its applied index. */
    @FunctionalInterface
    private interface DirectoryCheck {
        long run(FileSystem files, Path directory, Consumer<CheckResult> report) throws IOException;
    }

    private long checkWithProgress(String label, Path directory, DirectoryCheck check) throws IOException {
        try (ProgressBar progress = ProgressBar.ofBytes(err, label, ReadProgressFileSystem.totalBytes(directory))) {
            return check.run(
                    new ReadProgressFileSystem(progress::add),
                    directory,
                    result -> progress.printAbove(() -> report(result)));
        }
    }

    /** Checks the Raft log; returns null if it is missing or corrupt. */
    private @Nullable RaftLogCheck checkLog() throws IOException {
        String subject = "Raft log";
        if (!Files.isDirectory(dataDirectory.wal())) {
            report(new CheckResult(subject, "none", List.of()));
            return null;
        }
        try {
            RaftLogCheck log = RaftFiles.checkLog(dataDirectory.wal(), dataDirectory.snapshots());
            List<Finding> findings = log.repairs().stream()
                    .map(repair ->
                            new Finding(Finding.Kind.REPAIRABLE, repair.file(), repair.offset(), repair.description()))
                    .toList();
            String entries = log.lastIndex() < log.firstIndex()
                    ? "empty, the next entry is " + log.firstIndex()
                    : "entries " + log.firstIndex() + " to " + log.lastIndex();
            report(new CheckResult(subject, entries, findings));
            return log;
        } catch (LogCorruptException e) {
            reportDamage(subject, new Finding(Finding.Kind.DAMAGE, e.file(), e.offset(), e.reason()));
        } catch (IOException e) {
            reportDamage(
                    subject,
                    new Finding(
                            Finding.Kind.DAMAGE, dataDirectory.wal().toString(), 0, String.valueOf(e.getMessage())));
        }
        return null;
    }

    private void reportDamage(String subject, Finding finding) {
        report(new CheckResult(subject, "unusable", List.of(finding)));
    }

    /** Cross-checks the store, the Raft log and the snapshots, to detect an incomplete or inconsistent copy. */
    private void checkConsistency(long appliedIndex, @Nullable RaftLogCheck log, long snapshotIndex)
            throws IOException {
        if (appliedIndex > 0 && log == null) {
            reportMissing(dataDirectory.wal(), "missing, but the store has applied entry " + appliedIndex);
        } else if (appliedIndex < snapshotIndex) {
            report(new CheckResult(
                    CONSISTENCY_CHECK,
                    "the store is behind the snapshot",
                    List.of(new Finding(
                            Finding.Kind.REPAIRABLE,
                            dataDirectory.store().toString(),
                            0,
                            "the store ends at entry " + appliedIndex
                                    + " and will be replaced by the snapshot at entry " + snapshotIndex))));
        } else if (log != null && appliedIndex > log.lastIndex() && appliedIndex > snapshotIndex) {
            reportMissing(
                    dataDirectory.wal(),
                    "entries are missing: the log ends at entry " + log.lastIndex() + ", the newest snapshot at "
                            + snapshotIndex + ", but the store in " + dataDirectory.store() + " at " + appliedIndex);
        }
    }

    private void reportMissing(Path path, String description) {
        reportDamage(CONSISTENCY_CHECK, new Finding(Finding.Kind.DAMAGE, path.toString(), 0, description));
    }

    /**
     * Checks the Raft snapshots, which must cover all entries before {@code firstLogIndex}. Returns the last index of
     * the newest one, or 0.
     */
    private long checkSnapshots(long firstLogIndex) throws IOException {
        Path directory = dataDirectory.snapshots();
        List<Path> snapshots = RaftFiles.listSnapshots(directory);
        List<Finding> findings = new ArrayList<>(checkSnapshotMetadata(directory, firstLogIndex));
        // Only the newest snapshot is used. An older one remains if the server crashed while deleting it.
        for (Path older : snapshots.subList(0, Math.max(0, snapshots.size() - 1))) {
            findings.add(new Finding(Finding.Kind.REPAIRABLE, older.toString(), 0, "superseded by a newer snapshot"));
        }
        report(new CheckResult("snapshots", snapshots.size() + " found", findings));
        return snapshots.isEmpty()
                ? 0
                : checkWithProgress("Snapshot", snapshots.getLast(), StoreCheck::checkCheckpoint);
    }

    /** Checks the newest snapshot's file list, and that the snapshot connects to the log. */
    private static List<Finding> checkSnapshotMetadata(Path directory, long firstLogIndex) {
        try {
            RaftFiles.checkSnapshots(directory, firstLogIndex);
            return List.of();
        } catch (IOException e) {
            return List.of(new Finding(Finding.Kind.DAMAGE, directory.toString(), 0, String.valueOf(e.getMessage())));
        }
    }

    private void report(CheckResult result) {
        out.println(result.subject() + ": " + result.detail());
        for (Finding finding : result.findings()) {
            String kind = switch (finding.kind()) {
                case DAMAGE -> {
                    errorCount++;
                    yield "DAMAGED";
                }
                case REPAIRABLE -> "repaired at startup";
            };
            out.println("  " + kind + ": " + finding.file() + ", offset " + finding.offset() + ": "
                    + finding.description());
        }
    }
}
