/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import dev.nightjar.core.storage.RecordStore;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The references that one read holds: to a {@link StoreState}, which keeps its index allocated, and to every snapshot
 * that the read has used, which keeps its segments mapped. Records read through a scope are valid until it is closed.
 * Thread-safe.
 */
final class ReadScope implements AutoCloseable {
    private final StoreState state;

    /** Usually one; more if the set of segments has changed during the read. Guarded by this. */
    private final List<RecordStore.Snapshot> snapshots = new ArrayList<>(1);

    private boolean closed;

    private ReadScope(StoreState state) {
        this.state = state;
    }

    /** Opens a scope; returns null if the state has been replaced and its last reader is gone. */
    static @Nullable ReadScope tryOpen(StoreState state) {
        return state.references().tryRetain() ? new ReadScope(state) : null;
    }

    /** Opens a scope on a state that the caller keeps alive. */
    static ReadScope open(StoreState state) {
        state.references().retain();
        return new ReadScope(state);
    }

    StoreState state() {
        return state;
    }

    /** The records that are readable now. The scope closes the snapshot. */
    @SuppressWarnings("ReferenceEquality") // an unchanged snapshot is the same object
    synchronized RecordStore.Snapshot snapshot() {
        if (closed) {
            throw new IllegalStateException("the read is closed");
        }
        RecordStore.Snapshot current = state.records().snapshot();
        if (!snapshots.isEmpty() && snapshots.getLast() == current) {
            current.close();
        } else {
            snapshots.add(current);
        }
        return current;
    }

    /** Opens another scope with the same references; returns null if this one is closed. */
    synchronized @Nullable ReadScope tryShare() {
        if (closed) {
            return null;
        }
        ReadScope shared = open(state);
        for (RecordStore.Snapshot snapshot : snapshots) {
            snapshot.retain();
            shared.snapshots.add(snapshot);
        }
        return shared;
    }

    /** Whether the scope keeps the disk space of a merged segment in use. */
    synchronized boolean holdsDeletedFiles() {
        return snapshots.stream().anyMatch(RecordStore.Snapshot::holdsDeletedFiles);
    }

    synchronized boolean isClosed() {
        return closed;
    }

    /** Releases all references. Idempotent. */
    @Override
    public synchronized void close() {
        if (!closed) {
            closed = true;
            for (int i = 0; i < snapshots.size(); i++) {
                snapshots.get(i).close();
            }
            snapshots.clear();
            state.release();
        }
    }
}
