/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap.memory;

import dev.nightjar.config.ResourceBudget;
import dev.nightjar.formats.snapshot.StateSize;
import dev.nightjar.mvcc.index.KeyIndex;
import dev.nightjar.wire.memory.Resource;
import dev.nightjar.wire.memory.ResourcePool;
import io.netty.util.internal.PlatformDependent;
import org.jspecify.annotations.Nullable;

/** Divides a budget into the pools of a server, and checks whether a stored state fits into them. */
public record MemoryPools(ResourceBudget budget) {
    /** The objects of an idle server. */
    private static final long BASE_BYTES = 12 << 20;

    /** The garbage collector needs this fraction (1/n) of the heap to be free. */
    private static final int GARBAGE_DIVISOR = 8;

    /** The most off-heap memory that is kept for the log, the store and the peers. */
    private static final long MAX_OWN_BUFFER_BYTES = 16 << 20;

    private static final long MIN_RESPONSE_BYTES = 4 << 20;

    /** Returns the direct memory for network buffers. Initializes Netty, so logging must be set up first. */
    private long directBytes() {
        return Math.min(budget.offHeapBytes(), PlatformDependent.maxDirectMemory());
    }

    /**
     * Returns a new pool for the client, HTTP and metrics ports and the replicated state.
     *
     * @param maxUnreadBytes caps the responses, or 0
     */
    public ResourcePool newClientPool(long maxUnreadBytes) {
        long heap = budget.heapBytes()
                - budget.heapBytes() / GARBAGE_DIVISOR
                - BASE_BYTES
                - 2 * budget.backlogBytes()
                - peerPortBytes();
        long offHeap = budget.limitsIndex() ? budget.offHeapBytes() : directBytes();
        long responses = maxUnreadBytes == 0 ? Long.MAX_VALUE : Math.max(maxUnreadBytes, MIN_RESPONSE_BYTES);
        return new ResourcePool(
                heap,
                offHeap - Math.min(offHeap / 8, MAX_OWN_BUFFER_BYTES),
                Math.min(responses, directBytes() / 2),
                System::nanoTime);
    }

    /**
     * Returns the size to which the replicated state may grow. On the heap that is half of the pool, because a member
     * holds the old and the new leases while it installs a snapshot, and because any user can fill it with leases.
     */
    public static long stateLimit(ResourcePool pool, Resource resource) {
        return resource == Resource.HEAP
                ? pool.limit(resource) / 2
                : Math.min(pool.stateLimit(resource), KeyIndex.MAX_BYTES);
    }

    /** Returns why a member could not take writes after an import, or null if it could. */
    public @Nullable String checkImport(StateSize state) {
        return checkState(state, 0.875, 0.7); // index pages are about that full
    }

    /** Like {@link #checkImport}, but accepts a little more than writes may create, as in a backup of a full cluster. */
    public @Nullable String checkRestore(StateSize state) {
        return checkState(state, 1.125, 1.125);
    }

    /** The factors apply to the limits for writes. */
    private @Nullable String checkState(StateSize state, double heapFactor, double indexFactor) {
        ResourcePool pool = newClientPool(0);
        long heapLimit = (long) (heapFactor * stateLimit(pool, Resource.HEAP));
        long indexLimit =
                budget.limitsIndex() ? (long) (indexFactor * stateLimit(pool, Resource.OFF_HEAP)) : Long.MAX_VALUE;
        String format = "there is not enough memory: its %s about %d MiB, but only %d MiB are available. Raise the"
                + " memory limit, or delete data that is not needed and compact";
        if (state.heapBytes() > heapLimit) {
            return format.formatted(
                    "leases and leased keys need", Math.ceilDiv(state.heapBytes(), 1 << 20), heapLimit >> 20);
        }
        return state.indexBytes() > indexLimit
                ? format.formatted("key index needs", Math.ceilDiv(state.indexBytes(), 1 << 20), indexLimit >> 20)
                : null;
    }

    /** Returns a new pool for the peer port, so that clients cannot starve replication. */
    public ResourcePool newPeerPool() {
        return new ResourcePool(peerPortBytes(), directBytes() / 4, Long.MAX_VALUE, System::nanoTime);
    }

    private long peerPortBytes() {
        return Math.min((3 << 20) + budget.heapBytes() / 32, 128 << 20);
    }
}
