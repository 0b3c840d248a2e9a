/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.log;

import dev.nightjar.common.fs.FileHandle;
import dev.nightjar.common.fs.FileSystem;
import dev.nightjar.common.fs.FileSystem.OpenMode;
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
 * Writes the zeros of the next segment ahead of time, so that a group never waits for it and its sync changes no
 * metadata. The log thread asks and takes; a helper thread writes.
 */
final class SegmentPreparer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(SegmentPreparer.class);

    /** A durable file of zeros that waits for its use. */
    static final String PREPARED = "prepared";

    private static final String UNFINISHED = "prepared.tmp";

    /** Written and synced in steps, so that the disk never has much of it to write while a group waits. */
    private static final int STEP_BYTES = 1 << 20;

    private final FileSystem files;
    private final Path directory;
    private final Executor helper;
    private @Nullable CompletableFuture<Void> running;
    private volatile boolean stopped;

    SegmentPreparer(FileSystem files, Path directory, Executor helper) {
        this.files = files;
        this.directory = directory;
        this.helper = helper;
    }

    /** Starts to write a file of {@code bytes} zeros unless there is one or one is being written. Log thread. */
    void prepare(int bytes) {
        if (running == null) {
            running = CompletableFuture.runAsync(() -> write(bytes), helper);
        }
    }

    /** Whether a prepared file is there for the taking. Never waits. Log thread. */
    boolean isReady() throws IOException {
        if (running != null && !running.isDone()) {
            return false;
        }
        running = null;
        return files.exists(directory.resolve(PREPARED));
    }

    private void write(int bytes) {
        try {
            if (files.exists(directory.resolve(PREPARED))) {
                return;
            }
            long usable = files.usableBytes(directory);
            // Leave at least as much to other writers. Zero may mean that the free space is unknown.
            if (usable != 0 && usable < 2L * bytes) {
                throw new IOException("only " + usable + " bytes are free, the segment needs " + bytes);
            }
            // Memory that is given back at once: an idle server collects its garbage after minutes.
            try (Arena memory = Arena.ofConfined();
                    FileHandle file = files.open(directory.resolve(UNFINISHED), OpenMode.OVERWRITE)) {
                ByteBuffer zeros = memory.allocate(STEP_BYTES).asByteBuffer();
                for (long at = 0; at < bytes && !stopped; at += STEP_BYTES) {
                    file.writeFully(zeros.clear().limit((int) Math.min(STEP_BYTES, bytes - at)), at);
                    file.sync();
                }
            }
            if (!stopped) {
                files.rename(directory.resolve(UNFINISHED), directory.resolve(PREPARED));
            }
        } catch (IOException e) {
            // The log goes on with files that grow; if the disk is full it will find out by itself.
            LOG.warn("could not prepare the next log segment: {}", e.toString());
            removeUnfinished();
        }
    }

    /** What was written of it may be the last room that the disk has. */
    private void removeUnfinished() {
        try {
            files.deleteIfExists(directory.resolve(UNFINISHED));
        } catch (IOException e) {
            LOG.warn("could not remove an unfinished log segment: {}", e.toString());
        }
    }

    /** Waits for the helper. */
    @Override
    public void close() {
        stopped = true;
        if (running != null) {
            running.join();
        }
    }
}
