/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage.engine;

import dev.nightjar.fs.FileSystem;
import dev.nightjar.mvcc.storage.Frame;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Allocates the buffers of oversized frames. A delete writes a tombstone for every key into one frame, which can be
 * several times as large as the key index. In native memory, such a frame could exceed the container's limit, and the
 * kernel would kill the member again at every replay. Large buffers are therefore backed by a temporary file.
 * Not thread-safe.
 */
final class FrameAllocator implements Frame.Allocator {
    private static final Logger LOG = LoggerFactory.getLogger(FrameAllocator.class);

    /** The disk must hold the buffer, the frame once it is appended, and the Raft log's writes in the meantime. */
    private static final int FREE_SPACE_FACTOR = 3;

    private final FileSystem files;
    private final Path directory;
    private final Path file;
    private final long maxNativeBytes;

    /**
     * @param fileName the name of the temporary file in {@code directory}, which no other allocator may use
     * @param maxNativeBytes larger buffers are backed by that file, if the disk has space
     */
    FrameAllocator(FileSystem files, Path directory, String fileName, long maxNativeBytes) {
        this.file = directory.resolve(fileName);
        this.files = files;
        this.directory = directory;
        this.maxNativeBytes = maxNativeBytes;
    }

    @Override
    public MemorySegment allocate(Arena arena, long bytes) {
        MemorySegment fileBacked = allocateFileBacked(arena, bytes, FREE_SPACE_FACTOR * bytes);
        return fileBacked == null ? arena.allocate(bytes) : fileBacked;
    }

    /** Returns null if the buffer is small, or if the disk fails or has too little free space. */
    @Nullable
    MemorySegment allocateFileBacked(Arena arena, long bytes, long minFreeBytes) {
        if (bytes > maxNativeBytes) {
            try {
                if (files.usableBytes(directory) < minFreeBytes) {
                    throw new IOException("the disk has less than " + minFreeBytes + " bytes free");
                }
                return files.allocateFileBacked(file, bytes, arena);
            } catch (IOException e) {
                LOG.atWarn()
                        .addKeyValue("bytes", bytes)
                        .addKeyValue("error", e.toString())
                        .log("cannot back a large buffer with a temporary file; using memory");
            }
        }
        return null;
    }
}
