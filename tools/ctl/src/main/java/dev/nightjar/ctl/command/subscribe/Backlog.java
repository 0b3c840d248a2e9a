/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.subscribe;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.proto.v1.SubscribeResponse;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Collects responses on disk while the hook is busy, and hands them out as batches. The subscription thus keeps up, and
 * a slow program does not lose changes to a compaction. Thread-safe; the lock is held for writes to the page cache.
 */
final class Backlog implements Feed.Sink, Closeable {

    /** Above this size, further changes wait in the server's history. One snapshot or transaction may exceed it. */
    static final long MAX_BYTES = 256L << 20;

    private final Path directory;
    private final long maxBytes;

    @GuardedBy("this")
    private Spool spool;

    /** The rest of the spool is an incomplete snapshot or transaction. */
    @GuardedBy("this")
    private long completeBytes;

    /** Null if nothing has been completed since the last batch. */
    @GuardedBy("this")
    private @Nullable Position position;

    @GuardedBy("this")
    private @Nullable RuntimeException failure;

    @GuardedBy("this")
    private boolean stopped;

    Backlog(Path directory, long maxBytes) throws IOException {
        this.directory = directory;
        this.maxBytes = maxBytes;
        spool = new Spool(directory);
    }

    @Override
    public synchronized void accept(SubscribeResponse response) throws IOException, InterruptedException {
        while (completeBytes >= maxBytes && !stopped) {
            wait();
        }
        if (stopped) {
            return;
        }
        if (response.hasReset()) {
            spool.truncate(completeBytes);
        }
        if (!response.hasBookmark()) {
            response.writeDelimitedTo(spool.output());
        }
        Position reached = Position.after(response);
        if (reached != null) {
            completeBytes = spool.size();
            position = reached;
            notifyAll();
        }
    }

    @Override
    public synchronized boolean rollBack() throws IOException {
        spool.truncate(completeBytes);
        return true;
    }

    @Override
    public synchronized void fail(RuntimeException error) {
        failure = error;
        notifyAll();
    }

    /**
     * Returns all that is complete, or null after the timeout or {@link #stop}. Once nothing is left, throws the error
     * that has ended the subscription.
     */
    @SuppressWarnings("WaitNotInLoop") // the caller loops
    synchronized @Nullable Batch take(Duration timeout) throws IOException, InterruptedException {
        if (position == null && failure == null && !stopped) {
            TimeUnit.NANOSECONDS.timedWait(this, timeout.toNanos());
        }
        Position reached = position;
        if (stopped) {
            return null;
        }
        if (reached == null) {
            if (failure != null) {
                throw failure;
            }
            return null;
        }
        position = null;
        if (completeBytes == 0) {
            return new Batch(null, reached);
        }
        Spool complete = spool;
        spool = new Spool(directory);
        complete.input(completeBytes).transferTo(spool.output());
        complete.truncate(completeBytes);
        completeBytes = 0;
        notifyAll();
        return new Batch(complete, reached);
    }

    /** Releases all threads that wait, and ignores further responses. */
    synchronized void stop() {
        stopped = true;
        notifyAll();
    }

    @Override
    public synchronized void close() throws IOException {
        stop();
        spool.close();
    }
}
