/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import dev.nightjar.backup.Archive.Content;
import dev.nightjar.backup.Catalog.Entry;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/** Returns the files of some uploads in order, and downloads ahead. Not thread-safe. */
final class Downloads implements AutoCloseable {
    /**
     * Most deltas are small, so a reader is limited by request latency. The launcher sets the number of idle HTTP
     * connections to the same value.
     */
    private static final int MAX_DOWNLOADS = 64;

    private static final long MAX_BYTES_AHEAD = 4 << 20;

    private final Archive archive;
    private final ExecutorService executor = Executors.newFixedThreadPool(
            MAX_DOWNLOADS,
            Thread.ofPlatform().name("nightjar-backup-download-", 0).daemon().factory());
    private final Queue<Entry> remaining;
    private final Queue<Download> started = new ArrayDeque<>();
    private final boolean lastPartFirst;
    private int nextPart;
    private long bytesAhead;

    /** @param bytes the average size of the upload's files */
    record Download(Future<Content> content, long bytes) {
        Content await() throws IOException {
            try {
                return content.get();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new InterruptedIOException("interrupted while reading the backup");
            } catch (ExecutionException e) {
                throw e.getCause() instanceof IOException cause ? cause : new IOException(e.getCause());
            }
        }
    }

    /** @param entries finished uploads */
    Downloads(Archive archive, List<Entry> entries) {
        this(archive, entries, false);
    }

    Downloads(Archive archive, List<Entry> entries, boolean lastPartFirst) {
        this.lastPartFirst = lastPartFirst;
        this.archive = archive;
        this.remaining = new ArrayDeque<>(entries);
    }

    boolean hasNext() {
        return !started.isEmpty() || !remaining.isEmpty();
    }

    Download next() {
        start();
        Download download = started.remove();
        bytesAhead -= download.bytes;
        start();
        return download;
    }

    private void start() {
        while (!remaining.isEmpty() && started.size() < MAX_DOWNLOADS && bytesAhead < MAX_BYTES_AHEAD) {
            Entry entry = remaining.element();
            Upload.Part part = entry.part(lastPartFirst ? entry.parts() - 1 - nextPart : nextPart);
            long bytes = entry.bytes() / entry.parts();
            started.add(new Download(executor.submit(() -> archive.read(part)), bytes));
            bytesAhead += bytes;
            if (++nextPart == entry.parts()) {
                remaining.remove();
                nextPart = 0;
            }
        }
    }

    @Override
    public void close() {
        executor.shutdownNow();
    }
}
