/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import dev.nightjar.core.storage.FrameInfo;
import dev.nightjar.core.storage.RecordStore;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * All changes that are kept at one moment, as etcd has them, to be read as often as needed; kept from compaction until
 * this is closed. Any thread; each walk belongs to one.
 */
public final class PinnedHistory implements AutoCloseable {

    private final ReadScope scope;
    private final StoreState store;
    private final RecordStore.Snapshot log;
    private final FrameInfo state;
    private final AtomicBoolean open = new AtomicBoolean(true);

    /** Takes over the scope and a pin of the compacted revision. */
    private PinnedHistory(ReadScope scope, RecordStore.Snapshot log, FrameInfo state) {
        this.scope = scope;
        this.store = scope.state();
        this.log = log;
        this.state = state;
    }

    /** All that is kept now, up to the published revision; to be closed. */
    public static PinnedHistory of(MvccStore store) {
        ReadScope scope = store.openScope();
        StoreState now = scope.state();
        long stamp = now.lock().readLock();
        try {
            RecordStore.Snapshot log = scope.snapshot();
            FrameInfo state = now.visible();
            now.pins().pin(state.compactedRevision());
            return new PinnedHistory(scope, log, state);
        } finally {
            now.lock().unlockRead(stamp);
        }
    }

    /** The newest revision. */
    public long revision() {
        return state.revision();
    }

    /** The compacted revision, -1 if there is none. */
    public long compactedRevision() {
        return state.compactedRevision();
    }

    /** Log index and term of the newest command. */
    public long appliedIndex() {
        return state.appliedIndex();
    }

    public long appliedTerm() {
        return state.appliedTerm();
    }

    /** A walk over the changes in order of revision. */
    @FunctionalInterface
    public interface Walk {
        /** The next few, perhaps none; null at the end. Good until the next call. */
        @Nullable
        List<EtcdRecord> next();
    }

    /** Begins a walk, which fails at a damaged record. */
    public Walk walk() {
        KeptChanges changes = new KeptChanges(
                store, log.cursor(0, state.revision()), state.compactedRevision(), state.compactedRevision(), true);
        return () -> changes.isDone() ? null : changes.next();
    }

    /** Whether a compaction waits for the end of this, or room on the disk that a packed file has left. */
    public boolean holdsSpace() {
        return open.get() && (store.hasPassed(state.compactedRevision()) || scope.holdsDeletedFiles());
    }

    /** Lets compaction pass. Further calls do nothing. */
    @Override
    public void close() {
        if (open.getAndSet(false)) {
            store.pins().unpin(state.compactedRevision());
            scope.close();
        }
    }
}
