/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage.engine;

import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.FileSystem.OpenMode;
import dev.nightjar.mvcc.storage.RecordStore;
import dev.nightjar.mvcc.storage.segment.Segment;
import dev.nightjar.mvcc.storage.segment.SegmentName;
import dev.nightjar.mvcc.storage.segment.SegmentTable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import org.jspecify.annotations.Nullable;

/**
 * Writes a {@link Checkpoint}. The constructor fixes its content and hard-links the files, which is fast enough for the
 * apply thread. Where the file system refuses links, or could not delete them while the store has the segments mapped,
 * {@link #step} copies the segments instead. Not thread-safe.
 *
 * <p>Copies are read from the mappings of a retained table, so a merge may delete their sources meanwhile, and
 * preallocated space is not copied. They omit the index snapshot, which is only an optimization.
 */
final class CheckpointWriter implements RecordStore.PendingCheckpoint {
    /** Each step is synced, which keeps the Raft log's fsyncs from queuing behind a large write-back. */
    private static final int STEP_BYTES = 4 << 20;

    private final FileSystem files;
    private final Path target;
    private final LogSyncer syncer;
    private final Checkpoint checkpoint;
    private final Deque<Segment> uncopied = new ArrayDeque<>();
    private final @Nullable IOException linkFailure;
    private final long bytesToCopy;

    /** Null once this writer is closed. */
    private @Nullable SegmentTable table;

    /** The number of bytes of the first uncopied segment that have been written. */
    private long offset;

    /**
     * Starts a checkpoint of all segments but the active one. Their files must not be renamed or deleted during the
     * call.
     *
     * @param table a retained table, which {@link #close} releases
     * @param target an empty directory
     */
    CheckpointWriter(
            FileSystem files, SegmentTable table, IndexSnapshotManager indexSnapshots, LogSyncer syncer, Path target) {
        this.files = files;
        this.table = table;
        this.syncer = syncer;
        this.target = target;
        int active = table.count() - 1;
        this.checkpoint = new Checkpoint(
                table.get(active - 1).endPosition(), table.get(active).header().before());
        for (int i = 0; i < active; i++) {
            uncopied.add(table.get(i));
        }
        this.linkFailure = files.locksMappedFiles() ? null : link(indexSnapshots);
        this.bytesToCopy = uncopied.stream().mapToLong(Segment::end).sum();
    }

    /**
     * Links files up to the first failure, which it returns. Any failure leads to copying: file systems report missing
     * support with many different errors, and a real fault fails the copy too.
     */
    private @Nullable IOException link(IndexSnapshotManager indexSnapshots) {
        try {
            while (!uncopied.isEmpty()) {
                Segment segment = uncopied.getFirst();
                files.link(targetOf(segment), segment.path());
                uncopied.removeFirst();
            }
            indexSnapshots.link(target);
            return null;
        } catch (IOException e) {
            return e;
        }
    }

    /** Returns why a file could not be linked, or null if no attempt failed. */
    @Nullable
    IOException linkFailure() {
        return linkFailure;
    }

    @Override
    public long bytesToCopy() {
        return bytesToCopy;
    }

    @Override
    public boolean step() throws IOException {
        if (!uncopied.isEmpty()) {
            copyChunk(uncopied.getFirst());
            return true;
        }
        // Seals the linked segments. The active one must be durable too, or a crash would make a linked segment active
        // again.
        syncer.sync();
        checkpoint.complete(files, target);
        return false;
    }

    private void copyChunk(Segment segment) throws IOException {
        if (offset == 0) {
            requireFreeSpace();
        }
        long bytes = Math.min(STEP_BYTES, segment.end() - offset);
        try (FileHandle copy = files.open(targetOf(segment), offset == 0 ? OpenMode.CREATE_NEW : OpenMode.READ_WRITE)) {
            copy.writeFully(segment.memory().asSlice(offset, bytes).asByteBuffer(), offset);
            copy.sync();
        }
        offset += bytes;
        if (offset == segment.end()) {
            uncopied.removeFirst();
            offset = 0;
        }
    }

    /** A copy that cannot succeed must not fill the disk, because writes would then be rejected. */
    private void requireFreeSpace() throws IOException {
        long needed = uncopied.stream().mapToLong(Segment::end).sum();
        long usable = files.usableBytes(target);
        if (usable < needed) {
            throw new IOException("not enough free space to copy the store to " + target + ", where hard links are not"
                    + " possible: " + needed + " bytes needed, " + usable + " available");
        }
    }

    private Path targetOf(Segment segment) {
        return SegmentName.of(segment.header()).in(target);
    }

    @Override
    public void close() {
        if (table != null) {
            table.close();
            table = null;
        }
    }
}
