/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.storage;

import dev.nightjar.common.fs.FileHandle;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * Reads one file after the other from front to back through a piece of memory that the processor's cache holds; more
 * only for what is longer. Used by one thread at a time. Like {@link FileImage} it asks nothing of the disk for what
 * was never written.
 */
final class FileWindow {

    private static final int BYTES = 1 << 20;
    /** One read of the machine's takes less than 2 GiB. */
    private static final int READ_BYTES = 64 << 20;

    /** From {@link #start} on; of the file are the first {@link #length} bytes. */
    private ByteBuffer memory = ByteBuffer.allocate(0);

    private @Nullable FileHandle file;
    private Path path = Path.of("");
    private long size;
    private long start;
    private int length;

    /** From now on reads this file. */
    void open(FileHandle newFile, Path newPath) throws IOException {
        file = newFile;
        path = newPath;
        size = newFile.size();
        start = 0;
        length = 0;
    }

    /** Bytes of the file. */
    long size() {
        return size;
    }

    /**
     * A buffer that has, from its position to its limit, what the file has from an offset on: at least so many bytes,
     * unless the file ends before. Valid until the next call.
     */
    ByteBuffer at(long offset, long bytes) throws IOException {
        long wanted = Math.min(bytes, size - offset);
        if (offset < start || offset + wanted > start + length) {
            // Of many files only the header is wanted.
            long atOnce = offset == 0 ? wanted : Math.max(wanted, BYTES);
            fill(offset, Math.toIntExact(Math.min(atOnce, size - offset)));
        }
        return memory.limit(length).position((int) (offset - start));
    }

    private void fill(long offset, int bytes) throws IOException {
        if (file == null) {
            throw new IllegalStateException("no file");
        }
        if (bytes > memory.capacity()) {
            memory = ByteBuffer.allocateDirect(bytes).order(ByteOrder.LITTLE_ENDIAN);
        }
        start = offset;
        length = 0;
        while (length < bytes) {
            memory.limit(length + Math.min(bytes - length, READ_BYTES)).position(length);
            int read = file.read(memory, offset + length);
            if (read <= 0) {
                throw new IOException(path + " became shorter while it was read");
            }
            length += read;
        }
    }
}
