/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.offline;

import dev.nightjar.fs.FileSystem;
import dev.nightjar.mvcc.storage.CorruptStoreException;
import dev.nightjar.mvcc.storage.FrameInfo;
import dev.nightjar.mvcc.storage.IndexSnapshotReader;
import dev.nightjar.mvcc.storage.engine.ReadOnlyLog;
import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * Statistics of a store that no server has open.
 *
 * @param keys number of live keys
 * @param last revision, compacted revision, applied index and term
 * @param segments number of segment files
 * @param bytes total size of the log
 * @param bytesInUse size of the records that are still readable
 * @param rows number of metadata rows
 * @param indexSnapshotRevision newest revision that the index snapshot is guaranteed to contain, or -1 if there is no
 *     usable snapshot
 * @param indexSnapshotBytes size of the index snapshot, or 0
 */
public record StoreStats(
        long keys,
        FrameInfo last,
        int segments,
        long bytes,
        long bytesInUse,
        long rows,
        long indexSnapshotRevision,
        long indexSnapshotBytes) {

    /**
     * Loads a store as startup would and returns its statistics. Modifies nothing.
     *
     * @param root the store's directory
     * @throws CorruptStoreException if startup would reject the store
     * @throws IOException if a file cannot be read
     */
    public static StoreStats read(FileSystem files, Path root) throws IOException {
        try (ReadOnlyLog log = ReadOnlyLog.open(files, root)) {
            return log == null ? new StoreStats(0, FrameInfo.INITIAL, 0, 0, 0, 0, -1, 0) : of(log);
        }
    }

    private static StoreStats of(ReadOnlyLog log) throws IOException {
        try (IndexSnapshotReader snapshot = log.indexSnapshot()) {
            return of(log, snapshot);
        } catch (CorruptStoreException e) {
            // Ignore a corrupt snapshot, as startup does.
            return of(log, null);
        }
    }

    private static StoreStats of(ReadOnlyLog log, @Nullable IndexSnapshotReader snapshot) throws IOException {
        try (OfflineIndex loaded = OfflineIndex.load(log, snapshot)) {
            return new StoreStats(
                    loaded.index().count(),
                    log.last(),
                    log.segmentCount(),
                    log.sizeBytes(),
                    log.changeBytesInUse() + loaded.rows().liveBytes(),
                    loaded.allRows().size(),
                    snapshot == null ? -1 : snapshot.revision(),
                    snapshot == null ? 0 : snapshot.sizeBytes());
        }
    }
}
