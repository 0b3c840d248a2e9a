/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.log;

import dev.nightjar.fs.FileSystem;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * Writes a group of records with one write and one fsync; only a group larger than the buffer takes several writes.
 * Confined to the log thread.
 */
final class GroupWriter {
    private static final int BUFFER_BYTES = 1 << 20;

    /** Many members never write a larger group. */
    private static final int INITIAL_BUFFER_BYTES = 64 << 10;

    private final FileSystem files;
    private final LogOptions options;
    private ByteBuffer buffer = ByteBuffer.allocateDirect(INITIAL_BUFFER_BYTES);
    private int[] offsets = new int[512];
    private int count;

    /** File offsets of the group, of the buffer's first byte, and of the next record. */
    private long groupStart;

    private long bufferStart;
    private long position;
    private long writeNanos;

    GroupWriter(FileSystem files, LogOptions options) {
        this.files = files;
        this.options = options;
    }

    void begin(long offset) {
        count = 0;
        groupStart = offset;
        bufferStart = offset;
        position = offset;
        writeNanos = 0;
        buffer.clear();
    }

    /** Returns the file offset of the next record. */
    long position() {
        return position;
    }

    void add(RaftSegment segment, LogRecord entry) throws IOException {
        int payload = entry.payload().remaining();
        if (payload > LogRecord.MAX_PAYLOAD_BYTES) {
            throw new IllegalArgumentException("entry too large: " + payload + " bytes");
        }
        if (LogRecord.HEADER_BYTES > buffer.remaining()) {
            growOrFlush(segment);
        }
        LogRecord.encodeHeader(entry, (int) groupStart, buffer);
        for (int pos = 0; pos < payload; ) {
            if (!buffer.hasRemaining()) {
                growOrFlush(segment);
            }
            int chunk = Math.min(buffer.remaining(), payload - pos);
            buffer.put(entry.payload().slice(entry.payload().position() + pos, chunk));
            pos += chunk;
        }
        if (count == offsets.length) {
            offsets = Arrays.copyOf(offsets, 2 * count);
        }
        offsets[count++] = (int) position;
        position += LogRecord.sizeOf(payload);
    }

    /** Flushes and syncs the group, and only then makes it visible to readers. */
    void finish(RaftSegment segment) throws IOException {
        if (count == 0) {
            return;
        }
        flush(segment);
        options.observer().onWrite(position - groupStart, writeNanos);
        if (options.fsync()) {
            long startNanos = options.nanoClock().getAsLong();
            segment.file.sync();
            options.observer().onSync(options.nanoClock().getAsLong() - startNanos);
        }
        for (int i = 0; i < count; i++) {
            long end = i + 1 < count ? offsets[i + 1] : position;
            segment.addRecord(offsets[i], (int) (end - offsets[i]));
        }
    }

    private void growOrFlush(RaftSegment segment) throws IOException {
        if (buffer.capacity() == BUFFER_BYTES) {
            flush(segment);
        } else {
            buffer = ByteBuffer.allocateDirect(BUFFER_BYTES).put(buffer.flip());
        }
    }

    private void flush(RaftSegment segment) throws IOException {
        buffer.flip();
        int bytes = buffer.remaining();
        if (bytes > 0) {
            long startNanos = options.nanoClock().getAsLong();
            files.writeWithRetry(segment.file, buffer, bufferStart);
            writeNanos += options.nanoClock().getAsLong() - startNanos;
            bufferStart += bytes;
        }
        buffer.clear();
    }
}
