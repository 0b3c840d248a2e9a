/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.memory;

import org.jspecify.annotations.Nullable;

/**
 * An amount of one resource that a connection holds for one use, and that is evicted as a whole. Confined to the
 * connection's event loop; other threads read its volatile fields during a shortage.
 */
abstract class Reservation {
    final ConnectionAccount account;
    final ResourcePool pool;
    final Resource resource;

    volatile Use use;
    volatile long amount;

    /** Set from when it is chosen as a victim until its event loop has evicted or spared it. */
    volatile boolean evicting;

    /** Changed only under the pool's lock. */
    volatile ResourcePool.@Nullable Need waitingFor;

    private final int hash;
    private int chargedSlot;
    private boolean evictable;

    Reservation(ConnectionAccount account, Resource resource, Use use) {
        this.account = account;
        this.pool = account.pool;
        this.resource = resource;
        this.use = use;
        this.hash = account.nextReservationHash();
    }

    /** Returns for how long its client has made no progress that was due; not positive otherwise. Thread-safe. */
    abstract long stalledNanos(long nowNanos);

    /** Ends what holds the resource. */
    abstract void evict();

    /** Evicts it unless it has made progress since it was chosen, and returns whether it did. */
    boolean evictIfStalled(long stallNanos) {
        boolean stalled = amount > 0 && stalledNanos(pool.nanoTime()) >= stallNanos;
        if (stalled) {
            evict();
        }
        return stalled;
    }

    /** Changes the amount regardless of any limit. It then counts for the connection's current client. */
    final void set(long newAmount) {
        set(use, newAmount);
    }

    final void set(Use newUse, long newAmount) {
        int slot = account.slot;
        if (newUse != use || slot != chargedSlot) {
            add(-amount);
            use = newUse;
            chargedSlot = slot;
        }
        add(newAmount - amount);
    }

    private void add(long delta) {
        if (delta != 0) {
            long before = amount;
            amount = before + delta;
            account.onChanged(resource, use, delta);
            pool.add(resource, use, chargedSlot, delta);
            if (delta < 0) {
                pool.onReleased(account.loop());
            }
        }
    }

    /** Sets whether the pool considers it for eviction, which must be reverted in the end. */
    final void setEvictable(boolean value) {
        if (evictable != value) {
            evictable = value;
            pool.setEvictable(this, value);
        }
    }

    final void stopWaiting() {
        if (waitingFor != null) {
            pool.dequeue(this);
        }
    }

    /** Called under the pool's lock, on any thread, when it leaves a wait queue. */
    void onDequeued() {}

    @Override
    public final boolean equals(@Nullable Object other) {
        return this == other;
    }

    /** Unlike the identity hash, this makes the choice among equal victims reproducible. */
    @Override
    public final int hashCode() {
        return hash;
    }
}
