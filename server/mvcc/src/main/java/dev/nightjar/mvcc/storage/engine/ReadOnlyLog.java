/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage.engine;

import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.ReadOnlyFileSystem;
import dev.nightjar.mvcc.storage.CorruptStoreException;
import dev.nightjar.mvcc.storage.FrameInfo;
import dev.nightjar.mvcc.storage.IndexSnapshotFormat.SnapshotHeader;
import dev.nightjar.mvcc.storage.IndexSnapshotReader;
import dev.nightjar.mvcc.storage.RecordStore;
import dev.nightjar.mvcc.storage.engine.CheckResult.Finding;
import dev.nightjar.mvcc.storage.segment.ReleaseQueue;
import dev.nightjar.mvcc.storage.segment.Segment;
import dev.nightjar.mvcc.storage.segment.SegmentTable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * A read-only view of a closed store's log, for offline tools. It omits a torn tail and rejects what recovery would
 * reject. Not thread-safe.
 */
public final class ReadOnlyLog implements AutoCloseable {

    private static final SnapshotHeader.Usage NO_USAGE = new SnapshotHeader.Usage(0, 0, 0);

    private final FileSystem files;
    private final Path data;
    private final SegmentTable table;
    private final FrameInfo last;
    private final List<Finding> findings;
    private ReleaseQueue releases = new ReleaseQueue();

    private ReadOnlyLog(FileSystem files, Path data, Recovery.Result inspection) {
        this.files = files;
        this.data = data;
        this.table = new SegmentTable(inspection.segments());
        this.last = inspection.last();
        this.findings = List.copyOf(inspection.findings());
    }

    /**
     * Opens a log and verifies every byte of it.
     *
     * @param root the directory of a store that is not open
     * @return null if the directory holds no store
     * @throws CorruptStoreException if recovery would reject the log
     */
    public static @Nullable ReadOnlyLog open(FileSystem files, Path root) throws IOException {
        FileSystem readOnly = new ReadOnlyFileSystem(files);
        StoreDirectory.Inspection inspection = StoreDirectory.inspect(readOnly, root);
        return inspection.data() == null ? null : openData(readOnly, inspection.data());
    }

    static ReadOnlyLog openData(FileSystem files, Path data) throws IOException {
        Recovery.Result inspection = Recovery.inspect(files, data, syncedPosition(files, data), false, null);
        return new ReadOnlyLog(files, data, inspection);
    }

    /** Returns how far the log was durable according to the index snapshot and the corruption marker. */
    static long syncedPosition(FileSystem files, Path data) throws IOException {
        return Math.max(snapshotSyncedPosition(files, data), Recovery.markerSyncedPosition(files, data));
    }

    private static long snapshotSyncedPosition(FileSystem files, Path data) throws IOException {
        if (!files.exists(data.resolve(IndexSnapshotManager.NAME))) {
            return 0;
        }
        try (IndexSnapshotReader indexSnapshot =
                IndexSnapshotReader.open(files, data.resolve(IndexSnapshotManager.NAME))) {
            return indexSnapshot.footer().syncedPosition();
        } catch (CorruptStoreException e) {
            // Recovery ignores a corrupt snapshot.
            return 0;
        }
    }

    /** Returns what recovery would truncate or delete. */
    public List<Finding> findings() {
        return findings;
    }

    /** Returns the state after the last frame. */
    public FrameInfo last() {
        return last;
    }

    public int segmentCount() {
        return table.count();
    }

    /** Returns the size of all segments, excluding preallocated space. */
    public long sizeBytes() {
        return table.sizeBytes();
    }

    /** Returns the path of the index snapshot, which may not exist. */
    public Path indexSnapshotPath() {
        return data.resolve(IndexSnapshotManager.NAME);
    }

    /**
     * Opens the index snapshot, which the caller closes. Returns null if there is none.
     *
     * @throws CorruptStoreException if its header or footer is invalid, or it belongs to another log
     */
    public @Nullable IndexSnapshotReader indexSnapshot() throws IOException {
        if (!files.exists(indexSnapshotPath())) {
            return null;
        }
        IndexSnapshotReader indexSnapshot = IndexSnapshotReader.open(files, indexSnapshotPath());
        if (IndexSnapshotManager.matches(indexSnapshot.header(), table)) {
            return indexSnapshot;
        }
        indexSnapshot.close();
        throw new CorruptStoreException(
                indexSnapshotPath(), 0, "the index snapshot does not match the store's segments");
    }

    /**
     * Replays the records that the snapshot does not cover, or all if it is null. Each call resets the usage counters.
     */
    public void replay(@Nullable IndexSnapshotReader indexSnapshot, RecordStore.ReplayVisitor visitor) {
        for (int i = 0; i < table.count(); i++) {
            table.get(i).usage().restore(NO_USAGE);
        }
        releases = new ReleaseQueue();
        new LogReplay(table, indexSnapshot == null ? null : indexSnapshot.header(), visitor, new AtomicLong()).run();
    }

    /** Counts an unreachable change as garbage. Call after {@link #replay}. */
    public void drop(long address) {
        releases.add(table, address);
    }

    /** Returns the size of the changes that have not been dropped. Reads the dropped changes to find their sizes. */
    public long changeBytesInUse() {
        while (releases.step(Long.MAX_VALUE, _ -> {})) {}
        return table.changeBytesInUse();
    }

    /** Unmaps the segments. */
    @Override
    public void close() throws IOException {
        Segment.closeAll(table.segments());
    }
}
