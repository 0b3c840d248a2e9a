/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.storage.segment;

import dev.nightjar.common.fs.FileHandle;
import dev.nightjar.common.fs.FileSystem;
import dev.nightjar.common.fs.FileSystem.OpenMode;
import dev.nightjar.core.storage.CorruptStoreException;
import dev.nightjar.core.storage.FrameFormat;
import dev.nightjar.core.storage.FrameInfo;
import dev.nightjar.core.storage.FrameTable;
import dev.nightjar.core.storage.ImageFormat.SealedSegment;
import dev.nightjar.core.storage.Place;
import dev.nightjar.core.storage.RecordStore;
import dev.nightjar.core.storage.StoredRecord;
import dev.nightjar.core.storage.StoredRecord.RecordChecksum;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * One segment file and its read-only map. The apply thread appends to the newest; any thread reads below
 * {@link #end}; {@code SegmentLog} syncs and seals under its sync lock.
 *
 * <p>Records are valid only while their reader holds a {@link SegmentTable} that contains the segment. Nobody
 * touches mapped bytes at or beyond {@link #end}: the file may be cut there, or the disk have no room for them.
 */
public final class Segment implements StoredRecord.Verifier {

    /**
     * Room that is made at once ahead of the frames: a millisecond of zeros, and few enough maps for a segment. The
     * bytes are written, not only promised by the file's length: see {@link FileHandle#map}.
     */
    public static final int ROOM_BYTES = 4 << 20;

    /** On a disk that is full, less room than that fails the append: a map of the file has to last for many frames. */
    static final int LEAST_ROOM_BYTES = 256 << 10;

    /** Many frames, and read in no time. */
    private static final int CHECKSUM_BYTES = 64 << 10;

    private static final int ZEROS_BYTES = 64 << 10;

    /** Change only when a file under construction is finished, before others know the segment. */
    private SegmentHeader header;

    private Path path;
    private FrameTable table = new FrameTable();
    private final SegmentUsage usage = new SegmentUsage();
    private @Nullable FileHandle file;
    private volatile MemorySegment memory = MemorySegment.NULL;

    /** Owns {@link #memory} and the shorter mappings that it has replaced; null while nothing is mapped. */
    private volatile @Nullable Arena mapping;

    private volatile long end = SegmentHeader.BYTES;
    private volatile long lastRevision;
    /** Size of the file up to which room is made ahead of the frames; written by the one that appends. */
    private long targetBytes;

    /** Bytes known to be durable; guarded by the log's sync lock once others know the segment. */
    private long syncedBytes;

    private final BlockChecksums blocks = new BlockChecksums();
    private volatile Consumer<CorruptStoreException> corruptionListener = finding -> {};

    public Segment(SegmentHeader header, Path path, FileHandle file) {
        this.header = header;
        this.path = path;
        this.file = file;
        this.lastRevision = header.before().revision();
    }

    /** Creates a file with nothing but its header, neither synced nor mapped. */
    public static Segment create(FileSystem files, Path directory, SegmentHeader header) throws IOException {
        Path path = directory.resolve(SegmentName.of(header) + (header.isPacked() ? SegmentName.TEMPORARY_SUFFIX : ""));
        FileHandle file = files.open(path, OpenMode.CREATE_NEW);
        boolean created = false;
        try {
            file.writeFully(header.encode(), 0);
            Segment segment = new Segment(header, path, file);
            created = true;
            return segment;
        } finally {
            if (!created) {
                file.close();
                files.delete(path);
            }
        }
    }

    public SegmentHeader header() {
        return header;
    }

    public Path path() {
        return path;
    }

    public MemorySegment memory() {
        return memory;
    }

    public SegmentUsage usage() {
        return usage;
    }

    /** Offset behind the last frame. */
    public long end() {
        return end;
    }

    public long endPlace() {
        return Place.of(header.fileId(), end);
    }

    /** How far the log has come with the end of this segment. */
    public long endPosition() {
        return Place.position(header.lastSequence(), end);
    }

    /** Whether nothing can be appended any more. */
    public boolean isSealed() {
        return file == null;
    }

    public boolean isEmpty() {
        return end == SegmentHeader.BYTES;
    }

    /** Sets the listener that is called before a read fails on corrupt bytes. */
    void onCorruption(Consumer<CorruptStoreException> listener) {
        corruptionListener = listener;
    }

    // ---- apply thread, or recovery before anybody else knows the segment

    /** Writes a frame at the end and lets readers see it. */
    public void append(ByteBuffer frame, FrameInfo info, long frameRowBytes) throws IOException {
        FileHandle target = open();
        long start = end;
        long newEnd = start + frame.remaining();
        target.writeFully(frame, start);
        // A merged file is not read before it is finished.
        if (!header.isPacked() && newEnd > memory.byteSize()) {
            makeRoom(target, newEnd);
        }
        usage.rowsAdded(frameRowBytes);
        frameAdded(start, newEnd, info.revision());
    }

    /** Notes a frame that is in the file. */
    public void frameAdded(long start, long newEnd, long revision) {
        long before = lastRevision;
        usage.recordsAdded(newEnd - start - FrameFormat.HEADER_BYTES);
        end = newEnd;
        table.add(before, start);
        lastRevision = revision;
    }

    /** What an image knows of the file, in place of reading it. */
    public void restore(SealedSegment known) {
        end = known.end();
        usage.recordsAdded(known.recordBytes());
        lastRevision = known.last().revision();
        table = known.frames();
    }

    /**
     * From now on makes room ahead of the frames until the file has its target size: appending seldom moves its end.
     */
    public void growTo(long bytes) {
        targetBytes = bytes;
    }

    private void makeRoom(FileHandle target, long from) throws IOException {
        long size = Math.max(from, Math.min(targetBytes, from + ROOM_BYTES));
        long written = from;
        try {
            ByteBuffer zeros = ByteBuffer.allocateDirect((int) Math.min(ZEROS_BYTES, size - from));
            while (written < size) {
                zeros.clear().limit((int) Math.min(zeros.capacity(), size - written));
                target.writeFully(zeros, written);
                written += zeros.limit();
            }
        } catch (IOException e) {
            // The frames themselves are written. A map for each of them would be too many.
            if (written - from < LEAST_ROOM_BYTES) {
                throw e;
            }
        }
        map(written);
    }

    /** Maps what is in the file up to {@link #end}. */
    public void mapWritten() throws IOException {
        map(end);
    }

    @SuppressWarnings("MustBeClosedChecker") // by close, or by the caller of remap
    private void map(long bytes) throws IOException {
        Arena arena = mapping;
        if (arena == null) {
            arena = Arena.ofShared();
            mapping = arena;
        }
        memory = open().map(bytes, arena);
    }

    /**
     * Replaces the mappings that have accumulated while the file grew by a single one.
     *
     * @return the previous mappings, which the caller closes when their readers are done
     */
    @SuppressWarnings("MustBeClosedChecker") // as in map
    Arena remap() throws IOException {
        Arena previous = mapping();
        Arena next = Arena.ofShared();
        memory = open().map(end, next);
        mapping = next;
        return previous;
    }

    /** The arena of a mapped segment. */
    Arena mapping() {
        return Objects.requireNonNull(mapping);
    }

    /** Cuts everything behind {@code offset} off, durably. Recovery only: nobody reads yet. */
    public void cut(long offset) throws IOException {
        FileHandle target = open();
        target.setSize(offset);
        target.sync();
    }

    /** Makes the frames of a file under construction durable if more than so many bytes of them are not. */
    public void syncBeyond(long bytes) throws IOException {
        if (end - syncedBytes > bytes) {
            sync(end);
        }
    }

    /** Completes a file under construction: its header, its length, its durability, its final name. */
    void finish(FileSystem files) throws IOException {
        SegmentHeader finalHeader = header.withLength(end);
        Path finalPath = path.resolveSibling(SegmentName.of(finalHeader).toString());
        FileHandle target = open();
        target.writeFully(finalHeader.encode(), 0);
        target.setSize(end);
        target.sync();
        map(end);
        file = null;
        target.close();
        files.rename(path, finalPath);
        header = finalHeader;
        path = finalPath;
    }

    // ---- under the sync lock

    /** Makes everything below {@code limit} durable. */
    public void sync(long limit) throws IOException {
        if (syncedBytes < limit) {
            open().sync();
            syncedBytes = limit;
        }
    }

    /** Gives back what was preallocated, makes the whole segment durable and closes the file; the map stays. */
    public void seal() throws IOException {
        FileHandle target = file;
        if (target == null) {
            return;
        }
        if (target.size() != end) {
            target.setSize(end);
            target.sync();
        } else {
            sync(end);
        }
        syncedBytes = end;
        file = null;
        target.close();
    }

    /** Unmaps the file and closes it as it is, regardless of readers. */
    void close() throws IOException {
        Arena arena = mapping;
        if (arena != null) {
            unmap(arena);
        }
        closeFile();
    }

    /** Closes a mapping now. A reader that still uses it gets an {@link IllegalStateException}. */
    static void unmap(Arena mapping) {
        while (mapping.scope().isAlive()) {
            try {
                mapping.close();
            } catch (IllegalStateException e) {
                // The JDK holds an arena open for the duration of one checksum or channel operation.
                Thread.onSpinWait();
            }
        }
    }

    /** Closes all segments, also if that fails for one. */
    public static void closeAll(List<Segment> segments) throws IOException {
        IOException failure = null;
        for (Segment segment : segments) {
            try {
                segment.close();
            } catch (IOException e) {
                if (failure == null) {
                    failure = e;
                } else {
                    failure.addSuppressed(e);
                }
            }
        }
        if (failure != null) {
            throw failure;
        }
    }

    /** Closes the file as it is; the mapping stays. */
    public void closeFile() throws IOException {
        FileHandle target = file;
        file = null;
        if (target != null) {
            target.close();
        }
    }

    private FileHandle open() {
        FileHandle target = file;
        if (target == null) {
            throw new IllegalStateException(path + " is sealed");
        }
        return target;
    }

    // ---- any thread

    /**
     * Up to this revision the segment holds nothing that a later change has superseded: a tombstone at or below it has
     * nothing to hide here.
     */
    public long cleanRevision() {
        return usage.isClean() ? Long.MAX_VALUE : header.cleanRevision();
    }

    /**
     * Bytes that packing would keep.
     *
     * @param rowsAreVoid whether all rows of this segment have been written anew behind it
     * @param cleanBefore lowest clean revision of the segments before it
     */
    public long neededBytes(boolean rowsAreVoid, long cleanBefore) {
        return usage.neededBytes(rowsAreVoid, cleanBefore >= lastRevision);
    }

    /**
     * What the next start need not read again; null if the segment is not complete.
     *
     * @param last what its last frame says
     */
    public @Nullable SealedSegment sealed(FrameInfo last) {
        return isSealed() ? new SealedSegment(end, usage.recordBytes(), last, table) : null;
    }

    /** Verifies and returns the record at an offset below {@link #end}. */
    public StoredRecord read(long offset) {
        verifyRecord(offset);
        return new StoredRecord(memory, offset, this);
    }

    /** Verifies a record, except for a large value. */
    @Override
    public void verifyRecord(long offset) {
        long limit = end; // first: what is below it is in the map that is read after it
        if (offset < SegmentHeader.BYTES || offset + StoredRecord.HEADER_BYTES > limit) {
            throw new IllegalStateException("no record at offset " + offset + " of " + path);
        }
        MemorySegment source = memory;
        long covered = RecordChecksum.coveredEnd(source, offset, limit);
        if (!RecordChecksum.matches(source, offset, covered, Place.of(header.fileId(), offset))) {
            verifyBlocks(offset, covered);
        }
    }

    /** Verifies a range of bytes against the cached block checksums or, on a miss, against the frames around it. */
    @Override
    public void verifyBlocks(long from, long to) {
        long limit = end;
        MemorySegment source = memory;
        if (blocks.matches(source, from, to, limit)) {
            return;
        }
        long blocksStart = BlockChecksums.blockStart(from);
        long blocksEnd = BlockChecksums.blockEnd(to, limit);
        long first = Math.max(SegmentHeader.BYTES, table.floor(blocksStart));
        long last = first;
        while (last < blocksEnd) {
            last += frameHeader(last).totalBytes();
            if (last <= blocksStart) {
                first = last;
            }
        }
        long framesStart = first;
        long framesEnd = last;
        blocks.load(source, framesStart, framesEnd, limit, () -> {
            for (long at = framesStart; at < framesEnd; ) {
                at += verifyFrame(at).totalBytes();
            }
        });
    }

    /** Verifies and returns the header of the frame at an offset below {@link #end}. */
    FrameFormat.Header frameHeader(long offset) {
        FrameFormat.Header frame = FrameFormat.readHeader(memory, offset, origin(offset));
        if (frame == null) {
            throw corrupt(offset, "the frame header is damaged");
        }
        return frame;
    }

    /** Verifies the whole frame at an offset below {@link #end} and returns its header. */
    public FrameFormat.Header verifyFrame(long offset) {
        FrameFormat.Header frame = frameHeader(offset);
        if (!FrameFormat.matchesChecksum(memory, offset, frame)) {
            throw corrupt(offset, "the frame does not match its checksum");
        }
        return frame;
    }

    public FrameFormat.Origin origin(long frameOffset) {
        return new FrameFormat.Origin(header.storeId(), Place.of(header.fileId(), frameOffset));
    }

    /** Reports corruption to the listener and returns the exception to throw. */
    UncheckedIOException corrupt(long offset, String what) {
        CorruptStoreException finding = new CorruptStoreException(path, offset, what);
        corruptionListener.accept(finding);
        return new UncheckedIOException(finding.getMessage(), finding);
    }

    /** A checksum of the last bytes before an offset, at or below {@link #end}: they never change. */
    public int checksumBefore(long offset) {
        long from = Math.max(0, offset - CHECKSUM_BYTES);
        CRC32C crc = new CRC32C();
        crc.update(memory.asSlice(from, offset - from).asByteBuffer());
        return (int) crc.getValue();
    }

    /** Offset of a frame before which every revision is below {@code revision}. */
    long seek(long revision) {
        return Math.max(SegmentHeader.BYTES, table.seek(revision));
    }

    /** Shows every record from the frame at an offset on, in order. */
    public void replay(long from, RecordStore.Replay visitor) {
        MemorySegment source = memory;
        for (long offset = from; offset < end; ) {
            long frameEnd = offset + verifyFrame(offset).totalBytes();
            for (long at = offset + FrameFormat.HEADER_BYTES; at < frameEnd; ) {
                StoredRecord record = new StoredRecord(source, at);
                visitor.record(Place.of(header.fileId(), at), record);
                at += record.totalBytes();
            }
            offset = frameEnd;
        }
    }
}
