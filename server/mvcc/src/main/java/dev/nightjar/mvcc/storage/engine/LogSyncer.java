/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage.engine;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.mvcc.storage.FrameInfo;
import dev.nightjar.mvcc.storage.IndexSnapshotFormat.SnapshotFooter;
import dev.nightjar.mvcc.storage.RecordAddress;
import dev.nightjar.mvcc.storage.StoreFailedException;
import dev.nightjar.mvcc.storage.segment.Segment;
import dev.nightjar.mvcc.storage.segment.SegmentSet;
import dev.nightjar.mvcc.storage.segment.SegmentTable;
import java.io.IOException;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Tracks how far the log is durable, and runs its fsyncs. Thread-safe unless noted.
 *
 * <p>The first I/O failure fails the log permanently, because the state on disk is then unknown.
 */
final class LogSyncer {

    /**
     * A background fsync starts after this many bytes. Flushing tens of megabytes at once would stall the Raft log's
     * fsyncs, and so all writes, for 100 ms.
     */
    static final int UNSYNCED_BYTES = 1 << 20;

    /** Held during an fsync. Guards sealing and each segment's synced length; appends do not take it. */
    final ReentrantLock lock = new ReentrantLock();

    private final SegmentSet segments;
    private final Supplier<Tail> tail;
    private final AtomicReference<@Nullable Throwable> failure = new AtomicReference<>();
    private final Executor background;
    private volatile long position;

    /** Whether another log has replaced this one. */
    @GuardedBy("lock")
    private boolean replaced;

    /** Bytes appended since the last background fsync was requested. Confined to the apply thread. */
    private long unsyncedBytes;

    private final AtomicBoolean syncRequested = new AtomicBoolean();

    LogSyncer(SegmentSet segments, Supplier<Tail> tail, Executor background) {
        this.segments = segments;
        this.tail = tail;
        this.background = background;
    }

    /** Returns the position up to which the log is durable. */
    long position() {
        return position;
    }

    /** Syncs the active segment and the directory. {@link Recovery} has synced the other segments. */
    void syncRecovered() throws IOException {
        Segment active = segments.table().last();
        active.sync(active.end());
        segments.syncDirectory();
        position = active.endPosition();
    }

    /** Syncs everything appended so far and returns its applied index. */
    long sync() throws IOException {
        lock.lock();
        try {
            checkNotFailed();
            return syncUpTo(tail.get());
        } catch (IOException e) {
            throw fail("sync", e);
        } finally {
            lock.unlock();
        }
    }

    /** Syncs everything and returns the footer for an index snapshot. */
    SnapshotFooter syncForIndexSnapshot() throws IOException {
        lock.lock();
        try {
            sync();
            return new SnapshotFooter(position, tail.get().info());
        } finally {
            lock.unlock();
        }
    }

    /** Syncs up to {@code end} without checking for an earlier failure. */
    @GuardedBy("lock")
    long syncUpTo(Tail end) throws IOException {
        if (replaced) {
            return end.info().appliedIndex();
        }
        SegmentTable table = segments.table();
        int first = table.indexOfSequence(RecordAddress.sequence(position));
        for (int i = first; i < table.count() && table.get(i) != end.segment(); i++) {
            table.get(i).seal();
        }
        end.segment().sync(end.end());
        segments.syncDirectoryIfDirty();
        position = end.position();
        return end.info().appliedIndex();
    }

    /** Turns later syncs into no-ops, after another log has replaced this one. */
    @GuardedBy("lock")
    void markReplaced() {
        replaced = true;
    }

    /** Called by the apply thread after each append. */
    void onAppend(int bytes) {
        unsyncedBytes += bytes;
        if (unsyncedBytes >= UNSYNCED_BYTES) {
            requestSync();
        }
    }

    /** Requests a background fsync. Called by the apply thread. */
    void requestSync() {
        unsyncedBytes = 0;
        if (syncRequested.compareAndSet(false, true)) {
            try {
                background.execute(this::syncInBackground);
            } catch (RejectedExecutionException e) {
                // The store is closing, and will sync then.
                syncRequested.set(false);
            }
        }
    }

    private void syncInBackground() {
        syncRequested.set(false);
        if (hasFailed()) {
            return;
        }
        try {
            var _ = sync();
        } catch (IOException | StoreFailedException e) {
            markFailed(e);
        }
    }

    boolean hasFailed() {
        return failure.get() != null;
    }

    /** Fails the log permanently. Only the first cause is kept. */
    void markFailed(Throwable reason) {
        failure.compareAndSet(null, reason);
    }

    /** Fails the log and returns the exception to throw. */
    StoreFailedException fail(String operation, IOException reason) {
        markFailed(reason);
        return new StoreFailedException(operation + " failed, stopping the store: " + reason.getMessage(), reason);
    }

    /** @throws StoreFailedException if the log has failed or is closed */
    void checkNotFailed() {
        Throwable reason = failure.get();
        if (reason != null) {
            throw new StoreFailedException("the store has stopped: " + reason.getMessage(), reason);
        }
    }

    /**
     * The end of the log.
     *
     * @param segment the active segment
     * @param end offset after its last frame
     * @param info the state after that frame
     * @param rowBytes size of the rows in the segment
     */
    record Tail(Segment segment, long end, FrameInfo info, long rowBytes) {

        /** Returns the end of a segment. Must not run concurrently with an append. */
        static Tail of(Segment segment, FrameInfo info) {
            return new Tail(
                    segment, segment.end(), info, segment.usage().counters().rowBytes());
        }

        long address() {
            return RecordAddress.of(segment.header().fileId(), end);
        }

        long position() {
            return RecordAddress.position(segment.header().lastSequence(), end);
        }
    }
}
