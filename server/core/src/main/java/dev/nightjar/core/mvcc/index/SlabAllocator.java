/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc.index;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Allocates off-heap slabs of one size. Used by the thread that modifies the index. Page faults dominate the time
 * to load a snapshot, so a background thread can preallocate slabs during the load.
 */
final class SlabAllocator implements AutoCloseable {

    /** Slabs that are left over after a load are used by later inserts. */
    static final int MAX_PREALLOCATED = 4;

    private final Arena arena = Arena.ofShared();
    private final long slabBytes;
    private final long alignment;
    private final Queue<MemorySegment> preallocated = new ConcurrentLinkedQueue<>();
    /** Null unless preallocation is enabled. */
    private volatile @Nullable Executor preallocator;

    @GuardedBy("this")
    private boolean closed;

    SlabAllocator(long slabBytes, long alignment) {
        this.slabBytes = slabBytes;
        this.alignment = alignment;
    }

    /** Returns a zeroed slab that is valid until the allocator is closed. */
    MemorySegment next() {
        MemorySegment slab = preallocated.poll();
        Executor executor = preallocator;
        if (executor != null) {
            executor.execute(this::preallocate);
        }
        return slab == null ? allocate() : slab;
    }

    /**
     * Preallocates slabs until {@link #stopPreallocation} is called.
     *
     * @param executor may run tasks late or not at all
     */
    void startPreallocation(Executor executor) {
        preallocator = executor;
        for (int i = 0; i < MAX_PREALLOCATED; i++) {
            executor.execute(this::preallocate);
        }
    }

    void stopPreallocation() {
        preallocator = null;
    }

    int preallocatedCount() {
        return preallocated.size();
    }

    /** Runs on the executor, possibly after preallocation has stopped. */
    private synchronized void preallocate() {
        if (preallocator != null && !closed && preallocated.size() < MAX_PREALLOCATED) {
            preallocated.add(allocate());
        }
    }

    private MemorySegment allocate() {
        return arena.allocate(slabBytes, alignment);
    }

    @Override
    public synchronized void close() {
        closed = true;
        arena.close();
    }
}
