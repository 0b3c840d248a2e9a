/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage.engine;

import dev.nightjar.fs.FileSystem;
import dev.nightjar.mvcc.storage.CorruptStoreException;
import dev.nightjar.mvcc.storage.IndexSnapshotFormat.SealedSegment;
import dev.nightjar.mvcc.storage.IndexSnapshotFormat.SnapshotFooter;
import dev.nightjar.mvcc.storage.IndexSnapshotFormat.SnapshotHeader;
import dev.nightjar.mvcc.storage.IndexSnapshotReader;
import dev.nightjar.mvcc.storage.IndexSnapshotWriter;
import dev.nightjar.mvcc.storage.RecordAddress;
import dev.nightjar.mvcc.storage.engine.LogSyncer.Tail;
import dev.nightjar.mvcc.storage.segment.Segment;
import dev.nightjar.mvcc.storage.segment.SegmentHeader;
import dev.nightjar.mvcc.storage.segment.SegmentName;
import dev.nightjar.mvcc.storage.segment.SegmentTable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Manages the index snapshot next to the segments, which lets a start replay only the end of the log. Confined to the
 * maintenance thread after recovery.
 *
 * <p>The snapshot is only an optimization: if it is missing or corrupt, the whole log is replayed.
 */
final class IndexSnapshotManager {

    static final String NAME = "index";

    /**
     * A new snapshot is due when the log that a restart would replay reaches both half a segment and half of the last
     * snapshot's size. Snapshots therefore write at most about two bytes for each byte of replay that they save. Replay
     * costs about 5 µs per record in a cold JVM.
     */
    private static final int SEGMENT_DIVISOR = 2;

    private static final int SNAPSHOT_DIVISOR = 2;

    private static final Logger LOG = LoggerFactory.getLogger(IndexSnapshotManager.class);

    private final FileSystem files;
    private final Path directory;
    /** Log position of the current snapshot, or 0 if there is none. */
    private volatile long position;

    private volatile long sizeBytes;
    private volatile long cleanRevision = Long.MAX_VALUE;

    /** The IDs of the files that the snapshot's addresses refer to. */
    private volatile Set<Integer> knownFiles = Set.of();

    private final AtomicLong releasedBytes = new AtomicLong();

    IndexSnapshotManager(FileSystem files, Path directory) {
        this.files = files;
        this.directory = directory;
    }

    /** Opens the snapshot, or returns null if it is missing or unusable. */
    static @Nullable IndexSnapshotReader open(FileSystem files, Path directory) throws IOException {
        Path path = directory.resolve(NAME);
        if (!files.exists(path)) {
            return null;
        }
        try {
            return IndexSnapshotReader.open(files, path);
        } catch (CorruptStoreException e) {
            LOG.warn("the index snapshot is unusable; rebuilding the index from all segments: {}", e.getMessage());
            return null;
        }
    }

    /** Returns the snapshot if it belongs to the recovered log; otherwise closes it and returns null. */
    static @Nullable IndexSnapshotReader keepIfMatching(
            @Nullable IndexSnapshotReader indexSnapshot, Recovery.Result recovered) throws IOException {
        if (indexSnapshot == null) {
            return null;
        }
        if (matches(indexSnapshot.header(), new SegmentTable(recovered.segments()))) {
            return indexSnapshot;
        }
        indexSnapshot.close();
        LOG.warn("the index snapshot does not match the store's segments; rebuilding the index from all segments");
        return null;
    }

    /**
     * Returns whether a snapshot belongs to this log rather than to a diverged copy. Divergence cannot be detected once
     * the segment at the snapshot's position has been merged.
     */
    static boolean matches(SnapshotHeader snapshotHeader, SegmentTable table) {
        Segment containing = table.get(table.indexOfSequence(snapshotHeader.sequence()));
        SegmentHeader header = containing.header();
        boolean contains = header.firstSequence() <= snapshotHeader.sequence()
                && snapshotHeader.sequence() <= header.lastSequence();
        boolean reaches = header.isMerged()
                || (snapshotHeader.offset() <= containing.end()
                        && snapshotHeader.checksum() == containing.checksumBefore(snapshotHeader.offset()));
        return header.storeId() == snapshotHeader.storeId() && contains && reaches;
    }

    void onOpened(IndexSnapshotReader indexSnapshot) {
        setCurrent(indexSnapshot.header(), indexSnapshot.sizeBytes());
    }

    private void setCurrent(SnapshotHeader snapshotHeader, long bytes) {
        position = snapshotHeader.position();
        cleanRevision = snapshotHeader.indexCompactedRevision();
        sizeBytes = bytes;
        knownFiles = Set.copyOf(snapshotHeader.usage().keySet());
        releasedBytes.set(0);
    }

    /** Records that compaction has dropped a change, which a start would have to read and drop again. */
    void onReleased(long bytes) {
        releasedBytes.addAndGet(bytes);
    }

    void onRejected(CorruptStoreException cause) {
        LOG.warn("the index snapshot is unusable; rebuilding the index from all segments: {}", cause.getMessage());
        position = 0;
        cleanRevision = Long.MAX_VALUE;
        sizeBytes = 0;
        knownFiles = Set.of();
    }

    /**
     * Returns the revision at or below which the snapshot holds no superseded changes. Newer tombstones must be kept,
     * because replay needs them to delete keys that the snapshot contains.
     */
    long cleanRevision() {
        return cleanRevision;
    }

    /** Returns the {@link #bytesSince} at which a new snapshot is due. */
    long dueAfterBytes(long segmentBytes) {
        return Math.max(segmentBytes / SEGMENT_DIVISOR, sizeBytes / SNAPSHOT_DIVISOR);
    }

    /** Returns whether another snapshot would leave this much disk space, which merges need more urgently. */
    boolean leavesFree(long bytes) {
        return files.usableBytes(directory) - sizeBytes >= bytes;
    }

    /** Returns the bytes that a start would read: those appended, merged or released since the snapshot. */
    long bytesSince(SegmentTable table) {
        long bytes = releasedBytes.get();
        for (int i = 0; i < table.count(); i++) {
            Segment segment = table.get(i);
            if (!knownFiles.contains(segment.header().fileId())) {
                bytes += segment.end() - SegmentHeader.BYTES;
            } else if (segment.header().lastSequence() == RecordAddress.sequence(position)) {
                bytes += Math.max(0, segment.end() - RecordAddress.offset(position));
            }
        }
        return bytes;
    }

    /** Returns the usage of the segments up to a position; {@code rowBytes} is that of the last one at the position. */
    private static Map<Integer, SnapshotHeader.Usage> usageUpTo(SegmentTable table, long position, long rowBytes) {
        Map<Integer, SnapshotHeader.Usage> usage = new HashMap<>();
        int last = table.indexOfSequence(RecordAddress.sequence(position));
        for (int i = 0; i <= last; i++) {
            Segment segment = table.get(i);
            SnapshotHeader.Usage current = segment.usage().counters();
            usage.put(
                    segment.header().fileId(),
                    i < last
                            ? current
                            : new SnapshotHeader.Usage(rowBytes, current.releasedPuts(), current.releasedTombstones()));
        }
        return usage;
    }

    /** Returns the sealed segments before the one that contains a position. */
    private static Map<Integer, SealedSegment> sealedBefore(SegmentTable table, long position) {
        Map<Integer, SealedSegment> sealed = new HashMap<>();
        for (int i = 0; i < table.indexOfSequence(RecordAddress.sequence(position)); i++) {
            SealedSegment scanResult =
                    table.get(i).scanResult(table.get(i + 1).header().before());
            if (scanResult != null) {
                sealed.put(table.get(i).header().fileId(), scanResult);
            }
        }
        return sealed;
    }

    /** Starts an index snapshot of the log up to {@code tail}. The caller holds a reference to the table. */
    IndexSnapshotWriter begin(
            SegmentTable table, Tail tail, long indexCompactedRevision, long liveRowsAddress, LogSyncer syncer)
            throws IOException {
        SnapshotHeader snapshotHeader = new SnapshotHeader(
                tail.segment().header().storeId(),
                tail.segment().checksumBefore(tail.end()),
                tail.position(),
                tail.info().revision(),
                indexCompactedRevision,
                liveRowsAddress,
                usageUpTo(table, tail.position(), tail.rowBytes()),
                sealedBefore(table, tail.position()));
        Path temporary = directory.resolve(NAME + SegmentName.TEMPORARY_SUFFIX);
        return new IndexSnapshotWriter(files, temporary, snapshotHeader, new IndexSnapshotWriter.Committer() {
            @Override
            public SnapshotFooter syncLog() throws IOException {
                return syncer.syncForIndexSnapshot();
            }

            @Override
            public void install(long bytes) throws IOException {
                files.rename(temporary, directory.resolve(NAME));
                files.syncDirectory(directory);
                setCurrent(snapshotHeader, bytes);
            }
        });
    }

    /** Hard-links the snapshot, if any, into a checkpoint. This is safe because it is replaced, never modified. */
    void link(Path target) throws IOException {
        Path path = directory.resolve(NAME);
        if (files.exists(path)) {
            files.link(target.resolve(NAME), path);
        }
    }
}
