/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage.segment;

import dev.nightjar.fs.DiskReads;
import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.FileSystem.OpenMode;
import dev.nightjar.fs.PageCache;
import dev.nightjar.mvcc.storage.CorruptStoreException;
import dev.nightjar.mvcc.storage.FrameFormat;
import dev.nightjar.mvcc.storage.FrameIndex;
import dev.nightjar.mvcc.storage.FrameInfo;
import dev.nightjar.mvcc.storage.IndexSnapshotFormat.SealedSegment;
import dev.nightjar.mvcc.storage.RecordAddress;
import dev.nightjar.mvcc.storage.RecordStore;
import dev.nightjar.mvcc.storage.StoredRecord;
import dev.nightjar.mvcc.storage.StoredRecord.RecordChecksum;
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
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A segment file and its read-only mapping. The apply thread appends to the newest segment, and any thread may read
 * below {@link #end}. Syncing and sealing happen under the log's sync lock.
 *
 * <p>Records are valid only while their reader holds a {@link SegmentTable} that contains the segment. Mapped bytes at
 * or beyond {@link #end} must not be accessed: the file may be truncated there, or have holes.
 */
public final class Segment implements StoredRecord.Source {
    private static final Logger LOG = LoggerFactory.getLogger(Segment.class);

    /**
     * The preallocation step: about a millisecond of writing, and few mappings per segment. Zeros are written because
     * holes are unsafe to map; see {@link FileHandle#map}.
     */
    public static final int PREALLOCATION_BYTES = 4 << 20;

    /**
     * An append fails if a full disk allows less preallocation than this, because a mapping must last for many frames.
     */
    static final int MIN_PREALLOCATION_BYTES = 256 << 10;

    /** Such a frame is worth a mapping of its own. A whole step of zeros after each would double the disk traffic. */
    private static final int LARGE_FRAME_BYTES = 1 << 20;

    /** Covers many frames, but is quick to read. */
    private static final int CHECKSUM_BYTES = 64 << 10;

    private static final int ZEROS_BYTES = 64 << 10;

    /** The first read from disk of a scan; Linux's default readahead. */
    private static final int READAHEAD_BYTES = 128 << 10;

    /** Sequential reads grow to this size, at which bandwidth rather than latency is the limit. */
    private static final int MAX_READAHEAD_BYTES = 1 << 20;

    /** After this many bytes in sequence, as many again are prefetched, so that the disk and the reader work in parallel. */
    private static final int PREFETCH_BYTES = 4 << 20;

    /** The header and path change only in {@link #finish}, before the segment is published. */
    private SegmentHeader header;

    private Path path;
    private FrameIndex frameIndex = new FrameIndex();
    private final SegmentUsage usage = new SegmentUsage();
    private @Nullable FileHandle file;
    private volatile MemorySegment memory = MemorySegment.NULL;

    /** Owns {@link #memory} and the shorter mappings that it has replaced; null while nothing is mapped. */
    private volatile @Nullable Arena mapping;

    private volatile long end = SegmentHeader.BYTES;
    private volatile long lastRevision;
    /** The file size up to which space is preallocated. Confined to the appending thread. */
    private long targetBytes;

    /** Guarded by the log's sync lock once the segment is published. */
    private long syncedBytes;

    private final BlockChecksums blocks = new BlockChecksums();
    private PageCache pages = PageCache.RESIDENT; // set with the file, before the segment is shared
    private final boolean truncatableWhileMapped;

    // The last read from disk. A race affects only the size of the next one.
    private volatile long loadedFrom;
    private volatile long loadedTo;
    private volatile long sequentialFrom;
    private volatile long prefetchedTo;

    /** Whether the mapping has been read since {@link #unloadIfIdle} last ran. */
    private volatile boolean recentlyRead;

    /** Whether it has been read since it was unloaded. Confined to the maintenance thread. */
    private boolean loaded = true;

    private volatile Consumer<CorruptStoreException> corruptionListener = finding -> {};

    /** Creates a segment whose file is closed. */
    public Segment(FileSystem files, SegmentHeader header, Path path) {
        this.truncatableWhileMapped = !files.locksMappedFiles();
        this.header = header;
        this.path = path;
        this.lastRevision = header.before().revision();
    }

    /**
     * Creates a file with only a header, neither synced nor mapped. A merged segment gets a temporary name until
     * {@link #finish}.
     */
    public static Segment create(FileSystem files, Path directory, SegmentHeader header) throws IOException {
        Path path = directory.resolve(SegmentName.of(header) + (header.isMerged() ? SegmentName.TEMPORARY_SUFFIX : ""));
        FileHandle file = files.open(path, OpenMode.CREATE_NEW);
        boolean created = false;
        try {
            file.writeFully(header.encode(), 0);
            Segment segment = new Segment(files, header, path);
            segment.setFile(file);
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

    /** Returns the offset after the last frame. */
    public long end() {
        return end;
    }

    public long endAddress() {
        return RecordAddress.of(header.fileId(), end);
    }

    /** Returns the log position of {@link #end}. */
    public long endPosition() {
        return RecordAddress.position(header.lastSequence(), end);
    }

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

    // ---- apply thread, or recovery before the segment is published

    /** Appends a frame and makes it visible to readers. */
    public void append(ByteBuffer frame, FrameInfo info, long frameRowBytes) throws IOException {
        FileHandle target = requireFile();
        long start = end;
        long newEnd = start + frame.remaining();
        target.writeFully(frame, start);
        // A merged file is not read before it is finished.
        if (!header.isMerged() && newEnd > memory.byteSize()) {
            preallocate(
                    target, newEnd, newEnd - start < LARGE_FRAME_BYTES ? PREALLOCATION_BYTES : MIN_PREALLOCATION_BYTES);
        }
        usage.addRowBytes(frameRowBytes);
        addFrame(start, newEnd, info.revision());
    }

    /** Accounts for a frame that is already in the file. */
    public void addFrame(long start, long newEnd, long revision) {
        long before = lastRevision;
        usage.addRecordBytes(newEnd - start - FrameFormat.HEADER_BYTES);
        end = newEnd;
        frameIndex.add(before, start);
        lastRevision = revision;
    }

    /** Restores the scan result from an index snapshot instead of reading the file. */
    public void restore(SealedSegment scanResult) {
        end = scanResult.end();
        usage.addRecordBytes(scanResult.recordBytes());
        lastRevision = scanResult.last().revision();
        frameIndex = scanResult.frames();
    }

    /** Enables preallocation up to a file size, so that appends rarely extend the file. */
    public void preallocateUpTo(long bytes) {
        targetBytes = bytes;
    }

    private void preallocate(FileHandle target, long from, int bytes) throws IOException {
        long size = Math.max(from, Math.min(targetBytes, from + bytes));
        long written = from;
        try {
            ByteBuffer zeros = ByteBuffer.allocateDirect((int) Math.min(ZEROS_BYTES, size - from));
            while (written < size) {
                zeros.clear().limit((int) Math.min(zeros.capacity(), size - written));
                target.writeFully(zeros, written);
                written += zeros.limit();
            }
        } catch (IOException e) {
            // The frame is written, so a partial preallocation is enough unless it would need a mapping per frame.
            if (written - from < MIN_PREALLOCATION_BYTES) {
                throw e;
            }
        }
        MemorySegment previous = memory;
        map(written);
        unload(previous); // its pages would otherwise count twice in the resident memory
    }

    /** Opens the file, which must be closed. For recovery only. */
    public void openFile(FileSystem files) throws IOException {
        setFile(files.open(path, OpenMode.READ_WRITE));
    }

    private void setFile(FileHandle opened) {
        file = opened;
        pages = opened.pageCache();
    }

    /** Maps the file up to {@link #end}. */
    public void mapWritten() throws IOException {
        map(end);
    }

    @SuppressWarnings("MustBeClosedChecker") // closed by close(), or by the caller of remap()
    private void map(long bytes) throws IOException {
        Arena arena = mapping;
        if (arena == null) {
            arena = Arena.ofShared();
            mapping = arena;
        }
        memory = requireFile().map(bytes, arena);
    }

    /**
     * Replaces the mappings that have accumulated while the file grew by a single one.
     *
     * @return the previous mappings, which the caller closes when their readers are done
     */
    @SuppressWarnings("MustBeClosedChecker") // see map()
    Arena remap() throws IOException {
        Arena previous = mapping();
        Arena next = Arena.ofShared();
        unload();
        memory = requireFile().map(end, next);
        mapping = next;
        return previous;
    }

    Arena mapping() {
        return Objects.requireNonNull(mapping);
    }

    /** Durably truncates the file. For recovery only, before the file is opened and mapped. */
    public void truncate(FileSystem files, long offset) throws IOException {
        try (FileHandle target = files.open(path, OpenMode.READ_WRITE)) {
            target.setSize(offset);
            target.sync();
        }
    }

    /** Syncs an unpublished segment if more than {@code bytes} are unsynced. */
    public void syncIfOver(long bytes) throws IOException {
        if (end - syncedBytes > bytes) {
            sync(end);
        }
    }

    /** Completes a merged segment: writes its final header, syncs and maps it, and renames it. */
    void finish(FileSystem files) throws IOException {
        SegmentHeader finalHeader = header.withLength(end);
        Path finalPath = path.resolveSibling(SegmentName.of(finalHeader).toString());
        FileHandle target = requireFile();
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

    /**
     * Removes the pages from the process's resident memory if none has been read since the previous call. They stay in
     * the page cache, and the next read maps them again. The caller must hold a table that contains this segment.
     */
    public void unloadIfIdle() {
        if (recentlyRead) {
            recentlyRead = false;
            loaded = true;
        } else if (loaded) {
            loaded = false;
            unload(memory);
        }
    }

    /**
     * Like {@link #unloadIfIdle}, but even if the pages have been read recently. Meant for a mapping that only slow
     * readers will keep.
     */
    void unload() {
        unload(memory);
    }

    private static void unload(MemorySegment mapped) {
        try {
            if (mapped.isMapped()) {
                mapped.unload();
            }
        } catch (UncheckedIOException e) {
            LOG.debug("failed to unload a mapping", e); // as when the process's memory is locked
        }
    }

    // ---- under the sync lock

    /** Makes the bytes below {@code limit} durable. */
    public void sync(long limit) throws IOException {
        if (syncedBytes < limit) {
            requireFile().sync();
            syncedBytes = limit;
        }
    }

    /**
     * Trims preallocated space, syncs and closes the file. The mapping stays. Where that prevents trimming, the zeros
     * remain until the segment is merged.
     */
    public void seal() throws IOException {
        FileHandle target = file;
        if (target == null) {
            return;
        }
        if (truncatableWhileMapped && target.size() != end) {
            target.setSize(end);
            target.sync();
        } else {
            sync(end);
        }
        syncedBytes = end;
        file = null;
        target.close();
    }

    /** Unmaps and closes the file without syncing, regardless of readers. */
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

    /** Closes all segments, continuing after failures. */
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

    /** Closes the file without syncing. The mapping stays. */
    public void closeFile() throws IOException {
        FileHandle target = file;
        file = null;
        if (target != null) {
            target.close();
        }
    }

    private FileHandle requireFile() {
        FileHandle target = file;
        if (target == null) {
            throw new IllegalStateException(path + " is sealed");
        }
        return target;
    }

    // ---- any thread

    /**
     * Returns the revision at or below which this segment holds no superseded changes, so that older tombstones shadow
     * nothing in it.
     */
    public long cleanRevision() {
        return usage.isClean() ? Long.MAX_VALUE : header.cleanRevision();
    }

    /**
     * Returns the number of bytes that a merge would keep.
     *
     * @param rowsAreObsolete whether all rows have been rewritten after this segment
     * @param cleanBefore the lowest clean revision of the preceding segments
     */
    public long liveBytes(boolean rowsAreObsolete, long cleanBefore) {
        return usage.liveBytes(rowsAreObsolete, cleanBefore >= lastRevision);
    }

    /**
     * Returns the scan result to store in an index snapshot, or null if the segment is not sealed.
     *
     * @param last the state after the last frame
     */
    public @Nullable SealedSegment scanResult(FrameInfo last) {
        return isSealed() ? new SealedSegment(end, usage.recordBytes(), last, frameIndex) : null;
    }

    /** Verifies and returns the record at an offset below {@link #end}. */
    public StoredRecord read(long offset) {
        verifyRecord(offset);
        return new StoredRecord(memory, offset, this);
    }

    /** Like {@link #read}, but with readahead, for callers that visit much of the segment. */
    StoredRecord readInBulk(long offset) {
        load(offset, offset + StoredRecord.HEADER_BYTES, READAHEAD_BYTES);
        return read(offset);
    }

    @Override
    public void load(long from, long to) {
        // A record's length is unknown until its header is read. One page more usually saves a second read.
        load(from, to, PageCache.PAGE_BYTES);
    }

    /**
     * Unless a range is cached, reads it from disk, extended to {@code minBytes}. A read that continues the previous one
     * is twice as long, as when a range visits keys in the order in which they were written.
     */
    private void load(long from, long to, int minBytes) {
        if (!recentlyRead) {
            recentlyRead = true;
        }
        long needed = Math.min(to, end);
        if (from < needed && !pages.contains(memory, from, needed)) {
            readFromDisk(from, needed, minBytes);
        }
    }

    private void readFromDisk(long from, long to, int minBytes) {
        DiskReads.beforeRead();
        long maxGap = Math.max(2 * PageCache.PAGE_BYTES, minBytes); // a scan skips the values of large records
        boolean continues = from <= prefetchedTo + maxGap && to > loadedTo;
        long bytes = Math.clamp(continues ? 2 * (loadedTo - loadedFrom) : 0, minBytes, MAX_READAHEAD_BYTES);
        long stop = Math.clamp(from + bytes, to, end);
        loadedFrom = from;
        loadedTo = stop;
        sequentialFrom = continues ? sequentialFrom : from;
        long ahead = from - sequentialFrom < PREFETCH_BYTES ? stop : Math.min(stop + PREFETCH_BYTES, end);
        prefetchedTo = ahead;
        pages.load(memory, from, stop);
        if (ahead > stop) {
            pages.prefetch(memory, stop, ahead);
        }
    }

    @Override
    public void verifyRecord(long offset) {
        long limit = end; // read before memory, so that the mapping covers it
        if (offset < SegmentHeader.BYTES || offset + StoredRecord.HEADER_BYTES > limit) {
            throw new IllegalStateException("no record at offset " + offset + " of " + path);
        }
        MemorySegment source = memory;
        load(offset, offset + StoredRecord.HEADER_BYTES);
        long covered = RecordChecksum.coveredEnd(source, offset, limit);
        if (covered / PageCache.PAGE_BYTES != offset / PageCache.PAGE_BYTES) {
            load(offset, covered);
        }
        if (!RecordChecksum.matches(source, offset, covered, RecordAddress.of(header.fileId(), offset))) {
            verifyBlocks(offset, covered);
        }
    }

    /** Verifies a range of bytes against the cached block checksums or, on a miss, against the frames around it. */
    @Override
    public void verifyBlocks(long from, long to) {
        long limit = end;
        MemorySegment source = memory;
        load(from, to);
        if (blocks.matches(source, from, to, limit)) {
            return;
        }
        long blocksStart = BlockChecksums.blockStart(from);
        long blocksEnd = BlockChecksums.blockEnd(to, limit);
        long first = frameAtOrBefore(blocksStart);
        long last = first;
        while (last < blocksEnd) {
            last += frameHeaderWithoutReadahead(last).totalBytes();
            if (last <= blocksStart) {
                first = last;
            }
        }
        long framesStart = first;
        long framesEnd = last;
        load(framesStart, framesEnd);
        blocks.load(source, framesStart, framesEnd, limit, () -> {
            for (long pos = framesStart; pos < framesEnd; ) {
                pos += verifyFrame(pos).totalBytes();
            }
        });
    }

    /** Verifies and returns the header of the frame at an offset below {@link #end}. */
    FrameFormat.Header frameHeader(long offset) {
        load(offset, offset + FrameFormat.HEADER_BYTES, READAHEAD_BYTES);
        return frameHeaderWithoutReadahead(offset);
    }

    private FrameFormat.Header frameHeaderWithoutReadahead(long offset) {
        load(offset, offset + FrameFormat.HEADER_BYTES);
        FrameFormat.Header frame = FrameFormat.readHeader(memory, offset, origin(offset));
        if (frame == null) {
            throw corrupt(offset, "the frame header is damaged");
        }
        return frame;
    }

    /** Verifies the whole frame at an offset below {@link #end} and returns its header. */
    public FrameFormat.Header verifyFrame(long offset) {
        FrameFormat.Header frame = frameHeader(offset);
        load(offset, offset + frame.totalBytes(), READAHEAD_BYTES);
        if (!FrameFormat.matchesChecksum(memory, offset, frame)) {
            throw corrupt(offset, "the frame does not match its checksum");
        }
        return frame;
    }

    FrameFormat.Origin origin(long frameOffset) {
        return new FrameFormat.Origin(header.storeId(), RecordAddress.of(header.fileId(), frameOffset));
    }

    /** Reports corruption to the listener and returns the exception to throw. */
    UncheckedIOException corrupt(long offset, String description) {
        CorruptStoreException finding = new CorruptStoreException(path, offset, description);
        corruptionListener.accept(finding);
        return new UncheckedIOException(finding.getMessage(), finding);
    }

    /** Returns a checksum of the immutable bytes just before an offset at or below {@link #end}. */
    public int checksumBefore(long offset) {
        long from = Math.max(0, offset - CHECKSUM_BYTES);
        load(from, offset);
        CRC32C crc = new CRC32C();
        crc.update(memory.asSlice(from, offset - from).asByteBuffer());
        return (int) crc.getValue();
    }

    long lastRevision() {
        return lastRevision;
    }

    /** Returns the offset of the nearest indexed frame that does not start after an offset, or of the first frame. */
    long frameAtOrBefore(long offset) {
        return Math.max(SegmentHeader.BYTES, frameIndex.floor(offset));
    }

    /** Returns the offset of a frame that only lower revisions precede. */
    long seek(long revision) {
        return Math.max(SegmentHeader.BYTES, frameIndex.seek(revision));
    }

    /** Returns the offset of a frame that only frames up to a Raft index precede. */
    long seekIndex(long appliedIndex) {
        long found = SegmentHeader.BYTES;
        for (long low = found, high = end; high - low > 1; ) {
            long middle = (low + high) >>> 1;
            long frame = frameIndex.floor(middle);
            if (frame <= found || frameHeaderWithoutReadahead(frame).info().appliedIndex() <= appliedIndex) {
                found = Math.max(found, frame);
                low = middle;
            } else {
                high = frame;
            }
        }
        return found;
    }

    /** Visits every record from the frame at {@code from} on. */
    public void replay(long from, RecordStore.ReplayVisitor visitor) {
        MemorySegment source = memory;
        for (long offset = from; offset < end; ) {
            long frameEnd = offset + verifyFrame(offset).totalBytes();
            for (long pos = offset + FrameFormat.HEADER_BYTES; pos < frameEnd; ) {
                StoredRecord record = new StoredRecord(source, pos);
                visitor.record(RecordAddress.of(header.fileId(), pos), record);
                pos += record.totalBytes();
            }
            offset = frameEnd;
        }
    }
}
