/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.fs;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A reusable sliding window for sequential scans of files. Unlike a mapping, it is safe for files with holes. Not
 * thread-safe.
 */
public final class FileWindow {
    /** Small enough for the CPU cache. The window grows only if a single request is larger. */
    private static final int WINDOW_BYTES = 1 << 20;

    /** A single read is limited to less than 2 GiB. */
    private static final int MAX_READ_BYTES = 64 << 20;

    private static final ByteBuffer ZEROS = ByteBuffer.allocateDirect(4096);

    private final ByteOrder order;

    /** The first {@link #length} bytes mirror the file from {@link #start} on. */
    private ByteBuffer buffer = ByteBuffer.allocate(0);

    private @Nullable FileHandle file;
    private String fileName = "";
    private long size;
    private long start;
    private int length;

    public FileWindow(ByteOrder order) {
        this.order = order;
    }

    /** Switches to a file, which the caller keeps open and unchanged while reading it. */
    public void open(FileHandle file, String fileName) throws IOException {
        this.file = file;
        this.fileName = fileName;
        size = file.size();
        start = 0;
        length = 0;
    }

    /** Returns the size of the file. */
    public long size() {
        return size;
    }

    /**
     * Returns a buffer positioned at {@code offset} with at least {@code bytes} remaining, unless the file ends first.
     * It is valid until the next call.
     */
    public ByteBuffer seek(long offset, long bytes) throws IOException {
        long needed = Math.min(bytes, size - offset);
        if (offset < start || offset + needed > start + length) {
            // Do not read ahead of a file header, which is often all that is needed.
            long readBytes = offset == 0 ? needed : Math.max(needed, WINDOW_BYTES);
            fill(offset, Math.toIntExact(Math.min(readBytes, size - offset)));
        }
        return buffer.limit(length).position((int) (offset - start));
    }

    /** Returns whether the file has only zeros from {@code offset} to its end. */
    public boolean isZeroFrom(long offset) throws IOException {
        for (long pos = offset; pos < size; ) {
            ByteBuffer chunk = seek(pos, 1);
            int bytes = Math.min(ZEROS.limit(), chunk.remaining());
            if (chunk.slice(chunk.position(), bytes).mismatch(ZEROS.slice(0, bytes)) >= 0) {
                return false;
            }
            pos += bytes;
        }
        return true;
    }

    private void fill(long offset, int bytes) throws IOException {
        FileHandle source = Objects.requireNonNull(file, "no file is open");
        if (bytes > buffer.capacity()) {
            // Headroom avoids a new allocation for each slightly larger request.
            long capacity = bytes > WINDOW_BYTES ? (long) bytes + WINDOW_BYTES : bytes;
            buffer = ByteBuffer.allocateDirect((int) Math.min(capacity, Integer.MAX_VALUE))
                    .order(order);
        }
        start = offset;
        length = 0;
        while (length < bytes) {
            buffer.limit(length + Math.min(bytes - length, MAX_READ_BYTES)).position(length);
            int read = source.read(buffer, offset + length);
            if (read <= 0) {
                throw new IOException(fileName + " was truncated while being read");
            }
            length += read;
        }
    }
}
