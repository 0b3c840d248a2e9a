/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.check;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Checks client observations of leases and of one lock. Times are {@link System#nanoTime} values of one JVM.
 * Thread-safe.
 *
 * <p>A lease is <em>guaranteed</em> until its TTL has passed since the latest acknowledged grant or renewal was sent,
 * or until its owner sends a revocation. Two rules follow:
 *
 * <ul>
 *   <li>No client observes the end of a lease while it is guaranteed.
 *   <li>A client holds the lock from the response to its Lock call for as long as its lease is guaranteed. No two such
 *       intervals overlap.
 * </ul>
 *
 * <p>Requests are timed before they are sent and observations after they arrive, so a slow client can hide a violation
 * but cannot cause one.
 */
public final class LeaseHistory {
    private final long originNanos;
    private final Map<Long, Lease> leases = new HashMap<>();

    /** Times are in nanoseconds since the origin. */
    private static final class Lease {
        private final long id;
        private long renewedUntil;
        private long revokedAt = Long.MAX_VALUE;
        private long endedAt = Long.MAX_VALUE;
        private long lockedAt = Long.MAX_VALUE;

        Lease(long id) {
            this.id = id;
        }

        long guaranteedUntil() {
            return Math.min(renewedUntil, revokedAt);
        }
    }

    /**
     * Creates an empty history.
     *
     * @param originNanos a time no later than any that will be recorded
     */
    public LeaseHistory(long originNanos) {
        this.originNanos = originNanos;
    }

    /** Records an acknowledged grant or renewal. */
    public synchronized void recordRenewal(long id, long sentNanos, long ttlSeconds) {
        Lease lease = lease(id);
        lease.renewedUntil =
                Math.max(lease.renewedUntil, sentNanos - originNanos + TimeUnit.SECONDS.toNanos(ttlSeconds));
    }

    /** Records that the owner is about to revoke a lease. */
    public synchronized void recordRevocation(long id, long nanos) {
        lease(id).revokedAt = nanos - originNanos;
    }

    /** Records a response or event that shows that a lease no longer exists. */
    public synchronized void recordEnd(long id, long observedNanos) {
        Lease lease = lease(id);
        lease.endedAt = Math.min(lease.endedAt, observedNanos - originNanos);
    }

    /** Records the response to a Lock call that was made with this lease. */
    public synchronized void recordLock(long id, long observedNanos) {
        lease(id).lockedAt = observedNanos - originNanos;
    }

    private Lease lease(long id) {
        return leases.computeIfAbsent(id, Lease::new);
    }

    /** Returns the number of leases that were observed to end without a revocation. */
    public synchronized long expirations() {
        return leases.values().stream()
                .filter(lease -> lease.endedAt < lease.revokedAt)
                .count();
    }

    /** Returns the number of times that the lock was acquired. */
    public synchronized long acquisitions() {
        return leases.values().stream()
                .filter(lease -> lease.lockedAt != Long.MAX_VALUE)
                .count();
    }

    /** Describes each violation of the two rules. */
    public synchronized List<String> violations() {
        List<String> violations = new ArrayList<>();
        for (Lease lease : leases.values()) {
            if (lease.endedAt < lease.guaranteedUntil()) {
                violations.add("lease %x ended %d ms early, at %d ms"
                        .formatted(lease.id, millis(lease.guaranteedUntil() - lease.endedAt), millis(lease.endedAt)));
            }
        }
        List<Lease> holders = leases.values().stream()
                .filter(lease -> lease.lockedAt < lease.guaranteedUntil())
                .sorted(Comparator.comparingLong(lease -> lease.lockedAt))
                .toList();
        // If any two intervals overlap, then so do two that are adjacent in this order.
        for (int i = 1; i < holders.size(); i++) {
            Lease first = holders.get(i - 1);
            Lease second = holders.get(i);
            if (second.lockedAt < first.guaranteedUntil()) {
                violations.add("leases %x and %x both held the lock at %d ms"
                        .formatted(first.id, second.id, millis(second.lockedAt)));
            }
        }
        return violations;
    }

    private static long millis(long nanos) {
        return TimeUnit.NANOSECONDS.toMillis(nanos);
    }
}
