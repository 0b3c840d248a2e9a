/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.storage.log;

import dev.nightjar.core.storage.FrameInfo;
import dev.nightjar.core.storage.ImageFormat.ImageEnd;
import dev.nightjar.core.storage.Place;
import dev.nightjar.core.storage.StoreFailedException;
import dev.nightjar.core.storage.segment.Segment;
import dev.nightjar.core.storage.segment.SegmentSet;
import dev.nightjar.core.storage.segment.SegmentTable;
import java.io.IOException;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Makes durable what has been appended to a log. Any thread, unless a method says otherwise. */
final class LogSync {

    /**
     * So much is written before the background is asked to sync it. A disk that has tens of megabytes to write at once
     * holds up the sync of the consensus log, and all writes with it, for a tenth of a second.
     */
    static final int UNSYNCED_BYTES = 1 << 20;

    /** Held for the length of one fsync; guards sealing and {@link Segment}'s synced length. Appending takes none. */
    final ReentrantLock lock = new ReentrantLock();

    private final SegmentSet segments;
    private final Supplier<Tail> tail;
    private final AtomicReference<@Nullable Throwable> failure = new AtomicReference<>();
    private final Executor background;
    private volatile long position;

    /** Whether another log has taken the place of this one; under the lock. */
    private boolean ended;

    /** What has been appended since the background was asked to sync; apply thread. */
    private long unsyncedBytes;

    private final AtomicBoolean asked = new AtomicBoolean();

    /** @param tail how far the log has been written */
    LogSync(SegmentSet segments, Supplier<Tail> tail, Executor background) {
        this.segments = segments;
        this.tail = tail;
        this.background = background;
    }

    /** Up to here the log is durable. */
    long position() {
        return position;
    }

    /** Makes durable what recovery found: after a crash of the process alone it may still be in memory only. */
    void secure() throws IOException {
        SegmentTable table = segments.table();
        for (int i = 0; i < table.count() - 1; i++) {
            table.get(i).seal();
        }
        Segment active = table.last();
        active.sync(active.end());
        segments.syncNames();
        position = active.endPosition();
    }

    /** Syncs everything; returns the applied index that it reaches. */
    long sync() throws IOException {
        lock.lock();
        try {
            requireRunning();
            return upTo(tail.get());
        } catch (IOException e) {
            throw failed("sync", e);
        } finally {
            lock.unlock();
        }
    }

    /** Syncs everything and returns the footer for an index snapshot. */
    ImageEnd syncForImage() throws IOException {
        lock.lock();
        try {
            sync();
            return new ImageEnd(position, tail.get().info());
        } finally {
            lock.unlock();
        }
    }

    /** The same without a look at whether the log has stopped. Under the lock. */
    long upTo(Tail end) throws IOException {
        if (ended) {
            return end.info().appliedIndex();
        }
        SegmentTable table = segments.table();
        int first = table.indexOfSequence(Place.sequence(position));
        for (int i = first; i < table.count() && table.get(i) != end.segment(); i++) {
            table.get(i).seal();
        }
        end.segment().sync(end.end());
        segments.syncChangedNames();
        position = end.position();
        return end.info().appliedIndex();
    }

    /** What this log holds is durable elsewhere: there is nothing to sync any more. Under the lock. */
    void end() {
        ended = true;
    }

    /** Notes that so much was appended; apply thread. */
    void appended(int bytes) {
        unsyncedBytes += bytes;
        if (unsyncedBytes >= UNSYNCED_BYTES) {
            syncSoon();
        }
    }

    /** Has the background sync all; apply thread. */
    void syncSoon() {
        unsyncedBytes = 0;
        if (asked.compareAndSet(false, true)) {
            try {
                background.execute(this::syncInBackground);
            } catch (RejectedExecutionException e) {
                // The store is about to be closed, which syncs.
                asked.set(false);
            }
        }
    }

    private void syncInBackground() {
        asked.set(false);
        if (hasStopped()) {
            return;
        }
        try {
            var _ = sync();
        } catch (IOException | StoreFailedException e) {
            stop(e);
        }
    }

    boolean hasStopped() {
        return failure.get() != null;
    }

    /** Notes why the log stops; the first reason counts. */
    void stop(Throwable reason) {
        failure.compareAndSet(null, reason);
    }

    /** Stops the log and returns what to throw. */
    StoreFailedException failed(String what, IOException reason) {
        stop(reason);
        return new StoreFailedException(what + " failed, the store stops: " + reason.getMessage(), reason);
    }

    /** @throws StoreFailedException if the log has stopped */
    void requireRunning() {
        Throwable reason = failure.get();
        if (reason != null) {
            throw new StoreFailedException("the store has stopped: " + reason.getMessage(), reason);
        }
    }

    /**
     * How far a log has been written; immutable.
     *
     * @param segment the newest one
     * @param end of its last frame, in bytes
     * @param info what that frame says
     * @param rowBytes bytes of rows in the segment
     */
    record Tail(Segment segment, long end, FrameInfo info, long rowBytes) {

        /** The end of a segment to which nobody appends just now. */
        static Tail of(Segment segment, FrameInfo info) {
            return new Tail(
                    segment, segment.end(), info, segment.usage().account().rowBytes());
        }

        long place() {
            return Place.of(segment.header().fileId(), end);
        }

        long position() {
            return Place.position(segment.header().lastSequence(), end);
        }
    }
}
