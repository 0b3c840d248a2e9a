/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage.segment;

import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.FileSystem.OpenMode;
import dev.nightjar.mvcc.storage.FrameFormat;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.zip.CRC32C;

/**
 * One pass that verifies every byte of a log's segments in bounded steps. Confined to the maintenance thread.
 *
 * <p>It reads the files rather than their mappings, so cold data does not become part of the process's resident set.
 */
public final class ScrubPass {
    private static final int STEP_BYTES = 256 << 10;

    private final FileSystem files;
    private final ByteBuffer chunk = ByteBuffer.allocate(STEP_BYTES).order(ByteOrder.LITTLE_ENDIAN);

    /** File ids rather than segments, which would keep deleted files mapped. */
    private final int[] fileIds;

    private final long lastSegmentEnd;
    private int current;
    private long offset;

    // The frame being verified, which can span steps.
    private final CRC32C payload = new CRC32C();
    private long frameStart;
    private long frameEnd;
    private int expectedChecksum;

    /** Covers what the table contains now. */
    public ScrubPass(FileSystem files, SegmentTable table) {
        this.files = files;
        this.fileIds = new int[table.count()];
        for (int i = 0; i < fileIds.length; i++) {
            fileIds[i] = table.get(i).header().fileId();
        }
        this.lastSegmentEnd = table.last().end();
    }

    /**
     * Verifies the next chunk. Segments merged since the pass started are skipped, as the merge verified them.
     *
     * @return the number of bytes verified, 0 if the pass is complete
     */
    public int step(SegmentTable table) throws IOException {
        for (; current < fileIds.length; current++) {
            Segment segment = table.find(fileIds[current]);
            if (segment != null) {
                long end = current == fileIds.length - 1 ? lastSegmentEnd : segment.end();
                if (offset < end) {
                    read(segment, (int) Math.min(STEP_BYTES, end - offset));
                    verify(segment, end);
                    offset += chunk.position();
                    return chunk.position();
                }
            }
            offset = 0;
        }
        return 0;
    }

    private void read(Segment segment, int bytes) throws IOException {
        chunk.clear().limit(bytes);
        try (FileHandle file = files.open(segment.path(), OpenMode.READ)) {
            int read = file.readFully(chunk, offset);
            if (read < bytes) {
                throw segment.corrupt(offset + read, "the end of the segment is missing");
            }
        }
        chunk.flip();
    }

    /** Consumes the chunk, except for an incomplete frame header at its end. */
    private void verify(Segment segment, long end) throws IOException {
        if (offset == 0) {
            if (!segment.header().equals(SegmentHeader.decode(chunk, segment.path()))) {
                throw segment.corrupt(0, "the segment header is damaged, or the file is not a segment");
            }
            chunk.position(SegmentHeader.BYTES);
            frameEnd = SegmentHeader.BYTES;
        }
        while (chunk.hasRemaining()) {
            if (offset + chunk.position() == frameEnd) {
                if (chunk.remaining() < FrameFormat.HEADER_BYTES && offset + chunk.limit() < end) {
                    return;
                }
                beginFrame(segment);
            }
            int bytes = (int) Math.min(chunk.remaining(), frameEnd - offset - chunk.position());
            payload.update(chunk.array(), chunk.position(), bytes);
            chunk.position(chunk.position() + bytes);
            if (offset + chunk.position() == frameEnd && (int) payload.getValue() != expectedChecksum) {
                throw segment.corrupt(frameStart, "the frame does not match its checksum");
            }
        }
    }

    private void beginFrame(Segment segment) {
        frameStart = frameEnd;
        FrameFormat.Header header = FrameFormat.readHeader(chunk, segment.origin(frameStart));
        if (header == null) {
            throw segment.corrupt(frameStart, "the frame header is damaged");
        }
        frameEnd = frameStart + header.totalBytes();
        expectedChecksum = FrameFormat.payloadChecksum(chunk);
        payload.reset();
        chunk.position(chunk.position() + FrameFormat.HEADER_BYTES);
    }
}
