/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.lease;

import dev.nightjar.core.mvcc.MvccStore;
import dev.nightjar.core.mvcc.rows.Row;
import dev.nightjar.core.mvcc.rows.RowTypes;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Manages the leases, like etcd's {@code lessor}. The apply thread grants and removes leases and attaches keys; any
 * thread may read them and, on the leader, extend them.
 *
 * <p>Lease time is measured by the <b>lease clock</b>. A new leader starts it at the highest applied timestamp and
 * advances it by its monotonic clock. It therefore stands still while there is no leader, and is independent of wall
 * clocks.
 *
 * <p>A lease lives at least its TTL from when an acknowledged grant or renewal was sent, however slow any thread, disk
 * or message is:
 *
 * <ol>
 *   <li>Every timestamp in the log is a reading of the lease clock that the leader of the entry's term took when it
 *       appended the entry, so after the request was sent. Within a term timestamps never decrease along the log, and
 *       the clock never runs faster than real time. Hence a timestamp above T + TTL was read more than a TTL after T.
 *   <li>A grant or renewal is acknowledged once its entry is applied and has found the lease. The lease's recorded
 *       timestamp R is then at least the entry's.
 *   <li>The leader expires a lease only after it has applied a timestamp above the deadline, which is at least R + TTL.
 *       The expiry command contains R and has no effect if a renewal ahead of it in the log has changed R. A later
 *       lease with the same ID has a higher timestamp, because all entries stamped R were applied before the decision.
 *   <li>The one exception to step 2: after a read barrier, the leader acknowledges a renewal from memory while its
 *       clock is at most R + {@link #UNRECORDED_MILLIS}. No TTL is shorter than that, so by step 3 no expiry for R has
 *       been decided, and later decisions of this leader see the extended deadline. Every other leader starts with the
 *       deadline R + {@link #UNRECORDED_MILLIS} + TTL. An expiry is appended in the term in which it was decided, or
 *       not at all.
 * </ol>
 */
public final class Lessor {

    /** How long after a recorded renewal the leader may renew from memory. At most the shortest TTL. */
    static final long UNRECORDED_MILLIS = 1000;

    /**
     * The interval of timestamps in the log while leases exist. It bounds the time that a lease gains by a change of
     * leader.
     */
    static final long TIMESTAMP_INTERVAL_MILLIS = 500;

    /** The timestamp of a command that the leader has not stamped yet. It never enters the log. */
    public static final long NO_TIME = -1;

    private static final byte[] CLOCK_ID = {};

    private final MvccStore store;
    private volatile LeaseTable leases = new LeaseTable();

    /** The highest applied timestamp. */
    private volatile long loggedMillis;

    /** The timestamp in the clock row; lease rows may hold later ones. Confined to the apply thread. */
    private long storedMillis;

    /** Null unless this member is the leader. */
    private volatile @Nullable LeaderClock leaderClock;

    /** The clock of the last term in which this member was the leader. Confined to the apply thread. */
    private @Nullable LeaderClock lastClock;

    /** Used only on the leader. It is never replaced, because the ticker may be using it during a change of leader. */
    private final ExpiryWheel wheel = new ExpiryWheel();

    /** The lease clock during one term. */
    private record LeaderClock(long term, LongSupplier nanoTime, long startNanos, AtomicLong startMillis) {
        long millis() {
            return startMillis.get() + (nanoTime.getAsLong() - startNanos) / 1_000_000;
        }
    }

    /**
     * The leader's decision to expire a lease.
     *
     * @param recordedMillis the lease's timestamp when the decision was made
     */
    public record Expiry(Lease lease, long recordedMillis) {}

    /** @param leases the table that backs the store's lease rows */
    public Lessor(MvccStore store, LeaseTable leases) {
        this.store = store;
        reload(leases);
    }

    /**
     * Adopts the leases of a newly opened store, and restores their keys and the lease clock. Called at startup and
     * after a snapshot is installed, never on the leader.
     *
     * @param table the table that backs the store's lease rows; no keys may be attached yet
     */
    public void reload(LeaseTable table) {
        storedMillis = 0;
        for (Row row : store.rows(RowTypes.LEASE_CLOCK)) {
            storedMillis = ByteBuffer.wrap(row.body()).getLong();
        }
        long newestMillis = storedMillis;
        for (Lease lease : table.all()) {
            newestMillis = Math.max(newestMillis, lease.recordedMillis());
        }
        if (!table.all().isEmpty()) {
            store.forEachLeasedKey((key, id) -> {
                Lease lease = table.find(id);
                if (lease != null) {
                    table.attach(lease, key);
                }
            });
        }
        loggedMillis = newestMillis;
        LeaseTable before = leases;
        leases = table;
        before.all().forEach(wheel::remove); // otherwise they would expire the new leases with the same IDs
    }

    // ---- Any thread

    /** Returns the lease with this ID, or null. */
    public @Nullable Lease find(long id) {
        return leases.find(id);
    }

    /** Estimates the heap used by the leases and their keys. */
    public long heapBytes() {
        return leases.heapBytes();
    }

    /** Returns an unordered live view of the leases. */
    public Collection<Lease> all() {
        return leases.all();
    }

    /** Returns the lease clock on the leader, and the highest applied timestamp on other members. */
    public long millis() {
        LeaderClock current = leaderClock;
        return current == null ? loggedMillis : current.millis();
    }

    /**
     * Advances the leader's lease clock to at least the given time; does nothing on other members. For fault injection
     * only, because leases then expire before their TTL has elapsed.
     */
    public void advanceClockTo(long millis) {
        LeaderClock current = leaderClock;
        if (current != null) {
            current.startMillis().addAndGet(Math.max(0, millis - current.millis()));
        }
    }

    /** Returns the term in which this member runs the lease clock, or 0 if it is not the leader. */
    public long leaderTerm() {
        LeaderClock current = leaderClock;
        return current == null ? 0 : current.term();
    }

    /**
     * Returns the timestamp for an entry of the given term, or {@link #NO_TIME} unless this member leads in that term.
     */
    public long timestamp(long term) {
        LeaderClock current = leaderClock;
        return current == null || current.term() != term ? NO_TIME : current.millis();
    }

    /**
     * Returns the time until the lease's deadline according to {@link #millis}; zero or negative once it has been
     * reached.
     */
    public long remainingMillis(Lease lease) {
        return lease.deadline() - millis();
    }

    /**
     * Restarts a lease's TTL in the leader's memory. Does nothing on other members.
     *
     * @return whether the log already covers this renewal, so that it needs no entry if a read barrier preceded it
     */
    public boolean extend(Lease lease) {
        LeaderClock current = leaderClock;
        if (current == null) {
            return false;
        }
        long now = current.millis();
        lease.extendFrom(now);
        // Read after the extension: this thread may have been suspended while an expiry was decided.
        return Math.max(now, loggedMillis) - lease.recordedMillis() <= UNRECORDED_MILLIS;
    }

    // ---- The leader's ticker

    /**
     * Takes leases whose deadline is before the highest applied timestamp, so a leader that cannot commit or apply
     * takes none. The caller must expire them or return them with {@link #requeue}.
     */
    public List<Expiry> takeExpired(int max) {
        long now = loggedMillis;
        List<Lease> due = new ArrayList<>();
        boolean more = leaderClock != null;
        while (more) {
            more = wheel.takeExpired(now, max, due);
        }
        List<Expiry> expired = new ArrayList<>();
        for (Lease lease : due) {
            long recordedMillis = lease.recordedMillis(); // before the deadline is read, see Lease.record
            if (lease.isExpiredAt(now) && leases.find(lease.id()) == lease) {
                expired.add(new Expiry(lease, recordedMillis));
            } else {
                requeue(lease);
            }
        }
        return expired;
    }

    /** Returns a lease that was taken but not expired to the wheel, if it still exists. */
    public void requeue(Lease lease) {
        if (leases.find(lease.id()) == lease) {
            wheel.add(lease);
        }
    }

    /** Returns whether the log needs a timestamp, because the last one is old or a deadline may have passed since. */
    public boolean isTimestampDue() {
        if (leaderClock == null || leases.all().isEmpty()) {
            return false;
        }
        long logged = loggedMillis;
        long now = millis();
        return now - logged > TIMESTAMP_INTERVAL_MILLIS || wheel.hasLeasesBetween(logged, now);
    }

    // ---- Apply thread

    /**
     * Starts the lease clock. This member must be the leader and have applied all entries of earlier terms. Leases keep
     * their remaining time.
     *
     * @param nanoTime a monotonic clock; it affects replicated state only through timestamps in the log
     */
    public void promote(long term, LongSupplier nanoTime) {
        wheel.restart(loggedMillis);
        for (Lease lease : leases.all()) {
            lease.restart(UNRECORDED_MILLIS);
            wheel.add(lease);
        }
        // After a failed leadership transfer the term continues, and entries with its timestamps may still be in
        // flight.
        if (lastClock == null || lastClock.term() != term) {
            lastClock = new LeaderClock(term, nanoTime, nanoTime.getAsLong(), new AtomicLong(loggedMillis));
        }
        leaderClock = lastClock;
    }

    /** Stops the lease clock when this member is no longer the leader. */
    public void demote() {
        if (leaderClock != null) {
            leaderClock = null;
            leases.all().forEach(lease -> lease.restart(UNRECORDED_MILLIS));
        }
    }

    /**
     * Creates a lease with the timestamp of its command. On the leader the TTL starts now, even if the command is old.
     */
    public void grant(long id, long ttlSeconds, long millis) {
        store(id, ttlSeconds, millis);
        Lease lease = Objects.requireNonNull(leases.find(id));
        if (leaderClock != null) {
            var _ = extend(lease);
            wheel.add(lease);
        }
    }

    /**
     * Records a renewal with the timestamp of its command. On the leader the TTL restarts now, even if the command is
     * old.
     */
    public void recordRenewal(Lease lease, long millis) {
        if (millis > lease.recordedMillis()) {
            store(lease.id(), lease.ttlSeconds(), millis);
        }
        var _ = extend(lease);
    }

    /** Applies a timestamp from the log. */
    public void applyTimestamp(long millis) {
        if (millis > loggedMillis) {
            loggedMillis = millis;
            storeClock(millis);
        }
    }

    private void storeClock(long millis) {
        storedMillis = millis;
        store.putRow(
                RowTypes.LEASE_CLOCK,
                CLOCK_ID,
                ByteBuffer.allocate(Long.BYTES).putLong(millis).array());
    }

    /** Removes a lease that was revoked or has expired. */
    public void remove(Lease lease) {
        if (lease.recordedMillis() > storedMillis) { // the highest timestamp must outlive the lease's row
            storeClock(lease.recordedMillis());
        }
        store.removeRow(RowTypes.LEASE, LeaseTable.encodeId(lease.id()));
        wheel.remove(lease);
    }

    /** Moves a key from one lease to another after a put or delete. ID 0 means no lease. */
    public void reattach(byte[] key, long before, long after) {
        if (before == after) {
            return;
        }
        Lease previous = before == 0 ? null : leases.find(before);
        if (previous != null) {
            leases.detach(previous, key);
        }
        Lease now = after == 0 ? null : leases.find(after);
        if (now != null) {
            leases.attach(now, key);
        }
    }

    private void store(long id, long ttlSeconds, long recordedMillis) {
        loggedMillis = Math.max(loggedMillis, recordedMillis);
        store.putRow(RowTypes.LEASE, LeaseTable.encodeId(id), LeaseTable.encodeBody(ttlSeconds, recordedMillis));
    }
}
