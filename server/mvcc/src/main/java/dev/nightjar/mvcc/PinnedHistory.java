/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import dev.nightjar.mvcc.hash.EtcdRecord;
import dev.nightjar.mvcc.read.ReadScope;
import dev.nightjar.mvcc.read.Retention;
import dev.nightjar.mvcc.stamp.Stamp;
import dev.nightjar.mvcc.storage.FrameInfo;
import dev.nightjar.mvcc.storage.RecordStore;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * The uncompacted history at one point in time, in etcd's format, protected from compaction until it is closed. Backups
 * iterate over it several times. Thread-safe, but its cursors are not.
 */
public final class PinnedHistory implements AutoCloseable {

    private final ReadScope scope;
    private final RecordStore.Snapshot log;
    private final FrameInfo frame;
    private final AtomicBoolean open = new AtomicBoolean(true);

    private PinnedHistory(ReadScope scope, RecordStore.Snapshot log, FrameInfo frame) {
        this.scope = scope;
        this.log = log;
        this.frame = frame;
    }

    /** Pins the history up to the published revision. The caller must close the result. */
    public static PinnedHistory of(StoreReader store) {
        ReadScope scope = store.openScope();
        long stamp = scope.index().lock().readLock();
        try {
            RecordStore.Snapshot log = scope.log();
            FrameInfo frame = scope.published().frame();
            scope.published().pin(frame.compactedRevision());
            return new PinnedHistory(scope, log, frame);
        } catch (RuntimeException e) {
            scope.close();
            throw e;
        } finally {
            scope.index().lock().unlockRead(stamp);
        }
    }

    public FrameInfo position() {
        return frame;
    }

    public long revision() {
        return frame.revision();
    }

    /** Returns the compacted revision, or -1 if there is none. */
    public long compactedRevision() {
        return frame.compactedRevision();
    }

    public long appliedIndex() {
        return frame.appliedIndex();
    }

    public long appliedTerm() {
        return frame.appliedTerm();
    }

    /** Iterates over the changes in revision order. */
    @FunctionalInterface
    public interface Cursor {
        /** Returns the next batch, which may be empty and is valid until the next call, or null at the end. */
        @Nullable
        List<EtcdRecord> next();
    }

    /** Starts an iteration, which fails if it encounters a corrupt record. */
    public Cursor cursor() {
        EtcdRecord.Scanner changes = new EtcdRecord.Scanner(
                scope, log.cursor(0, frame.revision()), frame.compactedRevision(), frame.compactedRevision(), true);
        return () -> changes.isDone() ? null : changes.next();
    }

    /** Returns the time and author of one of this history's changes. */
    public Stamp stampOf(EtcdRecord change) {
        return scope.factory().times().correct(change.revision(), change.storedStamp());
    }

    /** Returns what this history keeps from being reclaimed. Thread-safe. */
    public Retention retention() {
        return scope.retention(frame.compactedRevision(), frame.revision());
    }

    /** Releases the pinned revision. Idempotent. */
    @Override
    public void close() {
        if (open.getAndSet(false)) {
            scope.published().unpin(frame.compactedRevision());
            scope.close();
        }
    }
}
