/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc.offline;

import dev.nightjar.common.fs.FileSystem;
import dev.nightjar.core.storage.CorruptStoreException;
import dev.nightjar.core.storage.ImageReader;
import dev.nightjar.core.storage.log.CheckResult;
import dev.nightjar.core.storage.log.CheckResult.Finding;
import dev.nightjar.core.storage.log.LogCheck;
import dev.nightjar.core.storage.log.StoredLog;
import java.io.IOException;
import java.nio.BufferUnderflowException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;

/** Checks the integrity of a store that no server has open. Reports on each file and modifies nothing. */
public final class StoreCheck {

    private StoreCheck() {}

    /**
     * Verifies every frame of a store and compares its index snapshot with the log. Needs memory for two indexes.
     *
     * @param root the store's directory
     * @return the store's applied index, or 0 if it is empty or the index cannot be determined
     * @throws IOException if a file cannot be read
     */
    public static long check(FileSystem files, Path root, Consumer<CheckResult> report) throws IOException {
        try (StoredLog log = LogCheck.check(files, root, report)) {
            if (log == null) {
                return 0;
            }
            report.accept(checkSnapshot(log));
            return log.last().appliedIndex();
        }
    }

    /**
     * Verifies every frame of a checkpoint and the checksums of its index snapshot.
     *
     * @return the checkpoint's applied index, or 0 if it cannot be determined
     * @throws IOException if a file cannot be read
     */
    public static long checkCheckpoint(FileSystem files, Path checkpoint, Consumer<CheckResult> report)
            throws IOException {
        return LogCheck.checkCheckpoint(files, checkpoint, report);
    }

    private static CheckResult checkSnapshot(StoredLog log) throws IOException {
        try (ImageReader snapshot = log.image()) {
            return snapshot == null
                    ? new CheckResult("index", "no image yet: a start reads all records", List.of())
                    : compare(log, snapshot);
        } catch (CorruptStoreException e) {
            return new CheckResult("index", "the image", List.of(Finding.of(e)));
        }
    }

    private static CheckResult compare(StoredLog log, ImageReader snapshot) throws IOException {
        try (OfflineIndex fromSnapshot = fromSnapshot(log, snapshot);
                OfflineIndex fromLog = OfflineIndex.load(log, null)) {
            IndexComparison.Outcome outcome = IndexComparison.compare(fromSnapshot, fromLog);
            List<Finding> findings = outcome.differences().stream()
                    .map(difference -> Finding.of(new CorruptStoreException(log.imagePath(), 0, difference)))
                    .toList();
            return new CheckResult(
                    "index",
                    "the image of revision " + snapshot.revision() + " compared with the log, " + outcome.entries()
                            + " entries",
                    findings);
        }
    }

    private static OfflineIndex fromSnapshot(StoredLog log, ImageReader snapshot) throws IOException {
        try {
            return OfflineIndex.load(log, snapshot);
        } catch (IllegalStateException | BufferUnderflowException | IndexOutOfBoundsException e) {
            // The checksums match, but the content is invalid.
            throw snapshot.damaged("the image cannot be understood: " + e);
        }
    }
}
