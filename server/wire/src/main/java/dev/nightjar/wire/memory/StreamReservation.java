/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.memory;

import dev.nightjar.wire.memory.ResourcePool.Need;
import org.jspecify.annotations.Nullable;

/**
 * The long-lived heap of a call: the call itself if it lasts until its client ends it, and its watchers. Taking any
 * admits the connection. Not thread-safe; confined to the event loop.
 */
public final class StreamReservation extends Reservation {
    /** The result of asking for long-lived memory. */
    public enum Admission {
        GRANTED,
        /** The request is queued, and its retry callback runs when it can be decided. */
        WAITING,
        /** The pool is full, and no holder qualifies for eviction. */
        REFUSED
    }

    private final long callBytes;
    private Runnable onEvicted = () -> {};
    private boolean holdsCall;
    private boolean closed;

    StreamReservation(ConnectionAccount account, long callBytes) {
        super(account, Resource.HEAP, Use.STREAMS);
        this.callBytes = callBytes;
    }

    /** Sets the action that ends the call with a retryable error if it is evicted. */
    public void onEvicted(Runnable action) {
        onEvicted = action;
    }

    /**
     * Admits the connection if there is memory for it, and for {@code bytes} that the caller will {@link #add}.
     *
     * @param withCall whether the call becomes long-lived too
     * @param retry runs after {@link Admission#WAITING}; null if the call goes on regardless of the result
     */
    public Admission admit(boolean withCall, long bytes, @Nullable Runnable retry) {
        boolean addsCall = withCall && !holdsCall && !closed;
        for (Resource wanted : Resource.values()) {
            long needed = account.held(wanted, Use.NEW_CONNECTIONS)
                    + (wanted == resource ? bytes + (addsCall ? callBytes : 0) : 0);
            if (needed > 0 && needed > pool.available(account, wanted, use, Priority.ADMISSION)) {
                return retry == null ? Admission.REFUSED : await(wanted, needed, retry);
            }
        }
        account.admit();
        if (addsCall) {
            holdsCall = true;
            account.addCall(-callBytes);
            add(callBytes);
        }
        return Admission.GRANTED;
    }

    /** Adds to the reservation regardless of any limit, or subtracts from it if negative. */
    public void add(long bytes) {
        if (!closed) {
            set(amount + bytes);
            setEvictable(true);
        }
    }

    private Admission await(Resource scarce, long needed, Runnable retry) {
        if (closed || account.wasRefused()) {
            pool.onRejected(account, scarce, account.isAdmitted() ? Use.STREAMS : Use.CONNECTIONS);
            return Admission.REFUSED;
        }
        pool.enqueue(this, new Need(account.client, scarce, use, Priority.ADMISSION), needed, refused -> {
            if (refused) {
                account.onRefused();
            }
            if (!closed) {
                retry.run();
            }
        });
        return Admission.WAITING;
    }

    /** Frees everything but the call, which is short-lived again until its last bytes are sent. */
    void close() {
        if (!closed) {
            closed = true;
            stopWaiting();
            setEvictable(false);
            set(0);
            account.addCall(holdsCall ? callBytes : 0);
        }
    }

    @Override
    long stalledNanos(long nowNanos) {
        return 0;
    }

    @Override
    void evict() {
        onEvicted.run();
    }
}
