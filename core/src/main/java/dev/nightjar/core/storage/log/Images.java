/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.storage.log;

import dev.nightjar.common.fs.FileSystem;
import dev.nightjar.core.storage.CorruptStoreException;
import dev.nightjar.core.storage.ImageFormat.ImageEnd;
import dev.nightjar.core.storage.ImageFormat.ImageHead;
import dev.nightjar.core.storage.ImageFormat.SealedSegment;
import dev.nightjar.core.storage.ImageReader;
import dev.nightjar.core.storage.ImageWriter;
import dev.nightjar.core.storage.Place;
import dev.nightjar.core.storage.log.LogSync.Tail;
import dev.nightjar.core.storage.segment.Segment;
import dev.nightjar.core.storage.segment.SegmentHeader;
import dev.nightjar.core.storage.segment.SegmentName;
import dev.nightjar.core.storage.segment.SegmentTable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Manages the index snapshot next to the segments, which lets a start replay only the end of the log. Confined to the
 * maintenance thread after recovery.
 *
 * <p>The snapshot is only an optimization: if it is missing or corrupt, the whole log is replayed.
 */
final class Images {

    static final String NAME = "index";

    /**
     * A new snapshot is due when the log has grown by half a segment and by an eighth of the last snapshot's size.
     * Replay costs about 5 µs per record in a cold JVM.
     */
    private static final int SEGMENT_DIVISOR = 2;

    private static final int IMAGE_DIVISOR = 8;

    private static final Logger LOG = LoggerFactory.getLogger(Images.class);

    private final FileSystem files;
    private final Path directory;
    /** Log position of the current snapshot, or 0 if there is none. */
    private volatile long position;

    private volatile long sizeBytes;
    private volatile long cleanRevision = Long.MAX_VALUE;

    Images(FileSystem files, Path directory) {
        this.files = files;
        this.directory = directory;
    }

    /** Opens the snapshot, or returns null if it is missing or unusable. */
    static @Nullable ImageReader open(FileSystem files, Path directory) throws IOException {
        Path path = directory.resolve(NAME);
        if (!files.exists(path)) {
            return null;
        }
        try {
            return ImageReader.open(files, path);
        } catch (CorruptStoreException e) {
            LOG.warn("the index snapshot is unusable; replaying the whole log: {}", e.getMessage());
            return null;
        }
    }

    /** Returns the snapshot if it belongs to the recovered log; otherwise closes it and returns null. */
    static @Nullable ImageReader fitting(@Nullable ImageReader image, Recovery.Result recovered) throws IOException {
        if (image == null) {
            return null;
        }
        if (fits(image.head(), new SegmentTable(recovered.segments()))) {
            return image;
        }
        image.close();
        LOG.warn("the index snapshot belongs to another log; replaying the whole log");
        return null;
    }

    /**
     * Returns whether a snapshot belongs to this log rather than to a diverged copy. Divergence cannot be detected once
     * the segment at the snapshot's position has been merged.
     */
    static boolean fits(ImageHead head, SegmentTable table) {
        Segment holder = table.get(table.indexOfSequence(head.sequence()));
        SegmentHeader header = holder.header();
        boolean contains = header.firstSequence() <= head.sequence() && head.sequence() <= header.lastSequence();
        boolean reaches = header.isPacked()
                || (head.offset() <= holder.end() && head.checksum() == holder.checksumBefore(head.offset()));
        return header.storeId() == head.storeId() && contains && reaches;
    }

    void opened(ImageReader image) {
        noted(image.head(), image.sizeBytes());
    }

    private void noted(ImageHead head, long bytes) {
        position = head.position();
        cleanRevision = head.forgottenRevision();
        sizeBytes = bytes;
    }

    void rejected(CorruptStoreException cause) {
        LOG.warn("the index snapshot is unusable; replaying the whole log: {}", cause.getMessage());
        position = 0;
        cleanRevision = Long.MAX_VALUE;
        sizeBytes = 0;
    }

    /**
     * Returns the revision at or below which the snapshot holds no superseded changes. Newer tombstones must be kept,
     * because replay needs them to delete keys that the snapshot contains.
     */
    long cleanRevision() {
        return cleanRevision;
    }

    /** Returns the log growth after which a new snapshot is due. */
    long worthBytes(long segmentBytes) {
        return Math.max(segmentBytes / SEGMENT_DIVISOR, sizeBytes / IMAGE_DIVISOR);
    }

    /** Returns the size of the log after the snapshot's position. */
    long bytesBehind(SegmentTable table) {
        long behind = 0;
        for (int i = table.count() - 1; i >= 0; i--) {
            Segment segment = table.get(i);
            SegmentHeader header = segment.header();
            if (header.firstSequence() <= Place.sequence(position)) {
                boolean holdsPosition = header.lastSequence() >= Place.sequence(position);
                return behind + (holdsPosition ? Math.max(0, segment.end() - Place.offset(position)) : 0);
            }
            behind += segment.end() - SegmentHeader.BYTES;
        }
        return behind;
    }

    /** Returns the usage of the segments up to a position; {@code rowBytes} is that of the last one at the position. */
    private static Map<Integer, ImageHead.Account> accounts(SegmentTable table, long position, long rowBytes) {
        Map<Integer, ImageHead.Account> accounts = new HashMap<>();
        int last = table.indexOfSequence(Place.sequence(position));
        for (int i = 0; i <= last; i++) {
            Segment segment = table.get(i);
            ImageHead.Account now = segment.usage().account();
            accounts.put(
                    segment.header().fileId(),
                    i < last ? now : new ImageHead.Account(rowBytes, now.releasedPuts(), now.releasedTombstones()));
        }
        return accounts;
    }

    /** Returns the sealed segments before the one that contains a position. */
    private static Map<Integer, SealedSegment> sealed(SegmentTable table, long position) {
        Map<Integer, SealedSegment> sealed = new HashMap<>();
        for (int i = 0; i < table.indexOfSequence(Place.sequence(position)); i++) {
            SealedSegment known = table.get(i).sealed(table.get(i + 1).header().before());
            if (known != null) {
                sealed.put(table.get(i).header().fileId(), known);
            }
        }
        return sealed;
    }

    /** Starts an index snapshot of the log up to {@code tail}. The caller holds a reference to the table. */
    ImageWriter begin(SegmentTable table, Tail tail, long forgottenRevision, long resetPlace, LogSync syncs)
            throws IOException {
        ImageHead head = new ImageHead(
                tail.segment().header().storeId(),
                tail.segment().checksumBefore(tail.end()),
                tail.position(),
                tail.info().revision(),
                forgottenRevision,
                resetPlace,
                accounts(table, tail.position(), tail.rowBytes()),
                sealed(table, tail.position()));
        Path temporary = directory.resolve(NAME + SegmentName.TEMPORARY_SUFFIX);
        return new ImageWriter(files, temporary, head, new ImageWriter.Committer() {
            @Override
            public ImageEnd syncLog() throws IOException {
                return syncs.syncForImage();
            }

            @Override
            public void install(long bytes) throws IOException {
                files.rename(temporary, directory.resolve(NAME));
                files.syncDirectory(directory);
                noted(head, bytes);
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
