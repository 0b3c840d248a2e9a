/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.lease;

import java.util.List;

/**
 * Finds the leases whose time is over without looking at all of them, and without being told of renewals.
 *
 * <p>Each slot stands for a quarter of a second and links the leases that somebody has to look at then. A renewal only
 * moves the lease's own deadline. When the slot comes up, those that were renewed are linked to a later one:
 *
 * <pre>
 * slot   0    1    2    3 …
 *             a         b        a is renewed up to slot 3: nothing happens here
 *             ↓ now
 *                       b a      only then it is moved
 * </pre>
 *
 * <p>A lease that lasts longer than the wheel is long is looked at once in each round. All methods may be called by any
 * thread; the lock is held for some links, or for {@value #MOST_LOOKS} of them.
 */
final class ExpiryWheel {
    static final int SLOTS = 1024;
    static final long SLOT_MILLIS = 250;

    /** Leases looked at in one go: some hundred microseconds. */
    static final int MOST_LOOKS = 10_000;

    /** A lease of no meaning in each slot, which its ring of leases begins and ends with. */
    private final Lease[] slots = new Lease[SLOTS];

    /** Number of the slot that is looked at next; it stands for the time before it. */
    private long next;

    ExpiryWheel() {
        for (int i = 0; i < SLOTS; i++) {
            Lease end = new Lease(0, 0, 0);
            end.previous = end;
            end.next = end;
            slots[i] = end;
        }
    }

    /** Goes on from a time, which may lie before that of the last look. */
    synchronized void restart(long nowMillis) {
        next = nowMillis / SLOT_MILLIS;
    }

    /** Enters a lease, anew if it is in the wheel already. */
    synchronized void add(Lease lease) {
        remove(lease);
        add(lease, next);
    }

    private void add(Lease lease, long earliest) {
        long slot = Math.clamp(lease.deadline() / SLOT_MILLIS + 1, earliest, next + SLOTS - 1);
        Lease end = slots[(int) (slot % SLOTS)];
        Lease last = end.previous;
        lease.previous = last;
        lease.next = end;
        if (last != null) {
            last.next = lease;
        }
        end.previous = lease;
    }

    /** Takes a lease out, if it is there. */
    synchronized void remove(Lease lease) {
        Lease before = lease.previous;
        Lease after = lease.next;
        if (before != null && after != null) {
            before.next = after;
            after.previous = before;
            lease.previous = null;
            lease.next = null;
        }
    }

    /** Whether a slot that comes up after the first time, and no later than the second, holds a lease. */
    synchronized boolean hasLeasesBetween(long fromMillis, long toMillis) {
        long last = toMillis / SLOT_MILLIS;
        for (long slot = Math.max(fromMillis / SLOT_MILLIS, last - SLOTS) + 1; slot <= last; slot++) {
            Lease end = slots[(int) (slot % SLOTS)];
            if (end.next != end) {
                return true;
            }
        }
        return false;
    }

    /**
     * Takes out leases whose time is over.
     *
     * @param most of them
     * @return whether it is worth while to go on at once
     */
    synchronized boolean takeExpired(long nowMillis, int most, List<Lease> expired) {
        int looks = MOST_LOOKS;
        long last = Math.floorDiv(nowMillis, SLOT_MILLIS);
        next = Math.max(next, last - SLOTS + 1); // one rotation visits every lease, however far the clock has jumped
        while (next <= last) {
            Lease end = slots[(int) (next % SLOTS)];
            for (Lease lease = end.next; lease != null && lease != end; lease = end.next) {
                if (expired.size() >= most) {
                    return false;
                }
                if (looks-- == 0) {
                    return true;
                }
                remove(lease);
                if (lease.isOverAt(nowMillis)) {
                    expired.add(lease);
                } else {
                    add(lease, next + 1); // not to the slot that is being emptied
                }
            }
            next++;
        }
        return false;
    }
}
