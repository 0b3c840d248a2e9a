/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.lease;

import java.util.List;

/**
 * A timing wheel that finds expired leases without scanning all of them and without being updated on renewal.
 *
 * <p>Each slot covers a quarter of a second and links the leases to check at that time. A renewal changes only the
 * lease's deadline; when its slot comes up, the lease is moved to a later one. A lease that outlasts the wheel is
 * checked once per rotation.
 *
 * <p>Not thread-safe.
 */
final class ExpiryWheel {
    static final int SLOTS = 1024;
    static final long SLOT_MILLIS = 250;

    /** Keeps the caller from holding its lock for more than a few hundred microseconds. */
    static final int MAX_CHECKS_PER_CALL = 10_000;

    /** The sentinel of each slot's circular list. */
    private final Lease[] slots = new Lease[SLOTS];

    /** The number of the next slot to check. A slot holds the deadlines before its start time. */
    private long next;

    ExpiryWheel() {
        for (int i = 0; i < SLOTS; i++) {
            Lease sentinel = new Lease(0, 0, 0);
            sentinel.previous = sentinel;
            sentinel.next = sentinel;
            slots[i] = sentinel;
        }
    }

    /** Resets the wheel's position to a time, which may be earlier than that of the last check. */
    void restart(long nowMillis) {
        next = nowMillis / SLOT_MILLIS;
    }

    /** Adds a lease, or reschedules it if it is already in the wheel. */
    void add(Lease lease) {
        remove(lease);
        add(lease, next);
    }

    private void add(Lease lease, long earliest) {
        long slot = Math.clamp(lease.deadline() / SLOT_MILLIS + 1, earliest, next + SLOTS - 1);
        Lease sentinel = slots[(int) (slot % SLOTS)];
        Lease last = sentinel.previous;
        lease.previous = last;
        lease.next = sentinel;
        if (last != null) {
            last.next = lease;
        }
        sentinel.previous = lease;
    }

    /** Removes a lease if it is in the wheel. */
    void remove(Lease lease) {
        Lease before = lease.previous;
        Lease after = lease.next;
        if (before != null && after != null) {
            before.next = after;
            after.previous = before;
            lease.previous = null;
            lease.next = null;
        }
    }

    /** Skips empty slots, and returns whether any slot up to the given time holds a lease. */
    boolean isDue(long nowMillis) {
        long last = nowMillis / SLOT_MILLIS;
        for (next = Math.max(next, last - SLOTS + 1); next <= last; next++) {
            Lease sentinel = slots[(int) (next % SLOTS)];
            if (sentinel.next != sentinel) {
                return true;
            }
        }
        return false;
    }

    /**
     * Moves expired leases from the wheel to the list, until the list has {@code maxExpired} elements.
     *
     * @return true if the call has reached {@link #MAX_CHECKS_PER_CALL} and should be repeated
     */
    boolean takeExpired(long nowMillis, int maxExpired, List<Lease> expired) {
        int checksLeft = MAX_CHECKS_PER_CALL;
        long last = Math.floorDiv(nowMillis, SLOT_MILLIS);
        next = Math.max(next, last - SLOTS + 1); // one rotation visits every lease, however far the clock has jumped
        while (next <= last) {
            Lease sentinel = slots[(int) (next % SLOTS)];
            for (Lease lease = sentinel.next; lease != null && lease != sentinel; lease = sentinel.next) {
                if (expired.size() >= maxExpired) {
                    return false;
                }
                if (checksLeft-- == 0) {
                    return true;
                }
                remove(lease);
                if (lease.isExpiredAt(nowMillis)) {
                    expired.add(lease);
                } else {
                    add(lease, next + 1); // never into the slot that is being drained
                }
            }
            next++;
        }
        return false;
    }
}
