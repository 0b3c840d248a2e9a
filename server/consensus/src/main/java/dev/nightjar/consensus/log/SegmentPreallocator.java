/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.log;

import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.FileSystem.OpenMode;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Preallocates the next segment by writing zeros in the background, so that appends never wait for allocation and their
 * fsyncs change no metadata. Methods are called by the log thread.
 */
final class SegmentPreallocator implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(SegmentPreallocator.class);

    /** Name of the complete, durable file of zeros. */
    static final String PREALLOCATED = "prepared";

    static final String TEMPORARY = "prepared.tmp";

    /** Zeros are synced in steps so that an append's fsync never queues behind much data. */
    private static final int STEP_BYTES = 1 << 20;

    /**
     * Zeros are written one page at a time. Linux caches a larger write in larger folios, and each append would then
     * count a whole folio as written by the process.
     */
    static final int PAGE_BYTES = 4096;

    private final FileSystem files;
    private final Path directory;
    private final Executor background;
    private @Nullable CompletableFuture<Void> running;
    private volatile boolean stopped;

    SegmentPreallocator(FileSystem files, Path directory, Executor background) {
        this.files = files;
        this.directory = directory;
        this.background = background;
    }

    /** Starts preallocating a file, unless one exists or is in progress. */
    void start(int bytes) {
        if (running == null) {
            running = CompletableFuture.runAsync(() -> write(bytes), background);
        }
    }

    /** Returns whether a preallocated file is available. Does not block. */
    boolean isReady() throws IOException {
        if (running != null && !running.isDone()) {
            return false;
        }
        running = null;
        return files.exists(directory.resolve(PREALLOCATED));
    }

    private void write(int bytes) {
        try {
            if (files.exists(directory.resolve(PREALLOCATED))) {
                return;
            }
            long usable = files.usableBytes(directory);
            // Leave at least as much to other writers.
            if (usable < 2L * bytes) {
                throw new IOException("only " + usable + " bytes are free, the segment needs " + bytes);
            }
            // An arena frees the memory at once; an idle server may not run a GC for minutes.
            try (Arena memory = Arena.ofConfined();
                    FileHandle file = files.open(directory.resolve(TEMPORARY), OpenMode.OVERWRITE)) {
                ByteBuffer zeros = memory.allocate(PAGE_BYTES).asByteBuffer();
                for (long pos = 0; pos < bytes && !stopped; pos += STEP_BYTES) {
                    long end = Math.min(pos + STEP_BYTES, bytes);
                    for (long page = pos; page < end; page += PAGE_BYTES) {
                        file.writeFully(zeros.clear().limit((int) Math.min(PAGE_BYTES, end - page)), page);
                    }
                    file.sync();
                }
            }
            if (!stopped) {
                files.rename(directory.resolve(TEMPORARY), directory.resolve(PREALLOCATED));
            }
        } catch (IOException e) {
            // The log falls back to growing files, and detects a full disk by itself.
            LOG.warn("failed to preallocate the next log segment: {}", e.toString());
            deleteTemporary();
        }
    }

    /** The partial file may occupy the last free space. */
    private void deleteTemporary() {
        try {
            files.deleteIfExists(directory.resolve(TEMPORARY));
        } catch (IOException e) {
            LOG.warn("failed to delete an unfinished log segment: {}", e.toString());
        }
    }

    /** Stops the preallocation and waits for it to end. */
    @Override
    public void close() {
        stopped = true;
        if (running != null) {
            running.join();
        }
    }
}
