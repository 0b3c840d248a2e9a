/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.memory;

/**
 * A buffer that waits for its client: a part of a request that the server has not asked for, or an unread HTTP response.
 * Its owner must release it, even after the connection has closed. Not thread-safe; confined to the event loop.
 */
public final class BufferReservation extends Reservation {
    private final Runnable onEvicted;
    private volatile long progressNanos;
    private volatile boolean waitingForServer;

    BufferReservation(ConnectionAccount account, Resource resource, Use use, Runnable onEvicted) {
        super(account, resource, use);
        this.onEvicted = onEvicted;
    }

    /**
     * Changes the size. Shrinking always succeeds.
     *
     * @return false if there is no memory; the caller must then free the buffer and fail its call with {@link
     *     ResourcePool#TOO_MANY_BYTES}
     */
    public boolean tryResize(long bytes) {
        if (amount == 0 && bytes > 0) {
            progressNanos = pool.nanoTime();
        }
        boolean resized = account.tryResize(this, bytes);
        setEvictable(amount > 0);
        return resized;
    }

    /** Records that a request is complete, so that the next one does not appear stalled. */
    public void markProgress() {
        if (amount > 0) {
            progressNanos = pool.nanoTime();
        }
    }

    /** Sets whether its call waits for memory, which is no stall. */
    public void setWaitingForServer(boolean waiting) {
        waitingForServer = waiting;
        markProgress();
    }

    /** Frees the memory. The reservation may be used again. */
    public void release() {
        setEvictable(false);
        set(0);
    }

    @Override
    long stalledNanos(long nowNanos) {
        return waitingForServer ? account.minStallNanos() : nowNanos - progressNanos;
    }

    @Override
    void evict() {
        onEvicted.run();
    }
}
