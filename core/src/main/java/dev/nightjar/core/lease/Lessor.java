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
 * All leases. The apply thread changes which there are and what is attached to them; any thread may look at them, and
 * on the leader extend them.
 *
 * <p>Lease time is measured by the <b>lease clock</b>. A new leader starts it at the highest applied timestamp and
 * advances it by its monotonic clock. It therefore stands still while there is no leader, and no wall clock moves it.
 */
public final class Lessor {
    /*
     * Why a lease lives at least its TTL from when an acknowledged grant or renewal was sent. No step assumes that a
     * thread, a disk or a message is fast. 1. Every timestamp in the log is a reading of the lease clock that the
     * leader of the entry's term took as it appended the entry, so after the request was sent. Within a term timestamps
     * never decrease along the log, and the clock never runs faster than real time. Hence a timestamp above T + TTL was
     * read more than a TTL after T. 2. A grant or renewal is acknowledged once its entry is applied and has found the
     * lease. The lease's recorded timestamp R is then at least the entry's. 3. The leader expires a lease only after it
     * has applied a timestamp above the deadline, which is at least R + TTL. The expiry command names R and has no
     * effect if a renewal ahead of it in the log has changed R. A later lease with the same id has a higher timestamp,
     * because all entries stamped R were applied before the decision. 4. The one exception to 2: after a read barrier,
     * the leader acknowledges a renewal from memory while its clock is at most R + UNRECORDED_MILLIS. No TTL is shorter
     * than that, so by 3 no expiry that names R has been decided, and later decisions of this leader see the extended
     * deadline. Every other leader starts with the deadline R + UNRECORDED_MILLIS + TTL. An expiry is appended in the
     * term in which it was decided, or not at all.
     */

    /** How long after a recorded renewal the leader may renew from memory. At most the shortest TTL. */
    static final long UNRECORDED_MILLIS = 1000;

    /** How often the log gets a timestamp while there are leases. Bounds what a lease gains by a change of leader. */
    static final long CLOCK_MILLIS = 500;

    /**
     * The timestamp of a command that the leader has not stamped yet. Leaders of earlier versions left it in the log,
     * where it counts as the highest timestamp so far.
     */
    public static final long NO_TIME = -1;

    private static final byte[] CLOCK_ID = {};

    private final MvccStore store;
    private volatile LeaseTable leases = new LeaseTable();

    /** The newest time on the lease clock that is in the log. */
    private volatile long loggedMillis;

    /** The time in the clock's own row; leases tell of later ones. Apply thread. */
    private long storedMillis;

    /** Null while this member does not lead. */
    private volatile @Nullable LeaderClock clock;

    /** The clock of the last term in which this member led. Apply thread. */
    private @Nullable LeaderClock lastClock;

    /**
     * The order in which leases end, on the leader. One for good: the ticker may still be looking when leaders change.
     */
    private final ExpiryWheel wheel = new ExpiryWheel();

    /** The lease clock during one term. */
    private record LeaderClock(long term, LongSupplier nanoTime, long startNanos, AtomicLong startMillis) {
        long millis() {
            return startMillis.get() + (nanoTime.getAsLong() - startNanos) / 1_000_000;
        }
    }

    /**
     * The leader's decision to end a lease.
     *
     * @param recordedMillis the lease's timestamp on which the decision rests
     */
    public record Expiry(Lease lease, long recordedMillis) {}

    /** @param leases keeps the store's rows of leases */
    public Lessor(MvccStore store, LeaseTable leases) {
        this.store = store;
        reload(leases);
    }

    /**
     * Takes over all leases, and finds out what their rows do not tell: at the start, and after the store was replaced
     * by a snapshot. Not while this member leads.
     *
     * @param table keeps the store's rows of leases now; nobody has attached keys to them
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
            store.showLeased((key, id) -> {
                Lease lease = table.find(id);
                if (lease != null) {
                    table.attach(lease, key);
                }
            });
        }
        loggedMillis = newestMillis;
        LeaseTable before = leases;
        leases = table;
        before.all().forEach(wheel::remove); // else they would end in place of those that are here now
    }

    // ---- any thread

    /** The lease of an id, null if there is none. */
    public @Nullable Lease find(long id) {
        return leases.find(id);
    }

    /** Estimates the heap that the leases and their keys take. */
    public long heapBytes() {
        return leases.heapBytes();
    }

    /** All leases, in no order; a view. */
    public Collection<Lease> all() {
        return leases.all();
    }

    /** The lease clock; on a member that does not lead, the highest timestamp that it has applied. */
    public long millis() {
        LeaderClock current = clock;
        return current == null ? loggedMillis : current.millis();
    }

    /**
     * Moves the leader's lease clock forward to the given time, unless it is past it. For fault injection: leases then
     * end earlier than their TTL promises. Does nothing on other members.
     */
    public void advanceClockTo(long millis) {
        LeaderClock current = clock;
        if (current != null) {
            current.startMillis().addAndGet(Math.max(0, millis - current.millis()));
        }
    }

    /** The term in which this member runs the lease clock, 0 if it does not. */
    public long leaderTerm() {
        LeaderClock current = clock;
        return current == null ? 0 : current.term();
    }

    /** The timestamp for an entry of the given term; {@link #NO_TIME} unless this member leads in that term. */
    public long timestamp(long term) {
        LeaderClock current = clock;
        return current == null || current.term() != term ? NO_TIME : current.millis();
    }

    /** How long a lease still lasts by the leader's clock, or as far as the log knows; zero or less if it is over. */
    public long remainingMillis(Lease lease) {
        return lease.deadline() - millis();
    }

    /**
     * Gives a lease its whole TTL again in the leader's memory. Does nothing on other members.
     *
     * @return whether the log covers this renewal already, so that it needs no entry if a read barrier came before
     */
    public boolean extend(Lease lease) {
        LeaderClock current = clock;
        if (current == null) {
            return false;
        }
        long now = current.millis();
        lease.extendFrom(now);
        // Read after the extension: this thread may have been suspended while an expiry was decided.
        return Math.max(now, loggedMillis) - lease.recordedMillis() <= UNRECORDED_MILLIS;
    }

    // ---- the leader's ticker

    /**
     * Takes leases whose deadline is before the highest applied timestamp, so a leader that cannot commit or apply
     * takes none. The caller has to end them, or give them back with {@link #expireAgain}.
     */
    public List<Expiry> takeExpired(int max) {
        long now = loggedMillis;
        List<Lease> due = new ArrayList<>();
        boolean more = clock != null;
        while (more) {
            more = wheel.takeExpired(now, max, due);
        }
        List<Expiry> expired = new ArrayList<>();
        for (Lease lease : due) {
            long recordedMillis = lease.recordedMillis(); // before the deadline is read, see Lease.record
            if (lease.isOverAt(now) && leases.find(lease.id()) == lease) {
                expired.add(new Expiry(lease, recordedMillis));
            } else {
                expireAgain(lease);
            }
        }
        return expired;
    }

    /** Gives back a lease that was taken but not ended. If it still exists, it is taken again when it is over. */
    public void expireAgain(Lease lease) {
        if (leases.find(lease.id()) == lease) {
            wheel.add(lease);
        }
    }

    /** Whether the log needs a timestamp, because its last one is old or a deadline may have passed since. */
    public boolean isClockDue() {
        if (clock == null || leases.all().isEmpty()) {
            return false;
        }
        long logged = loggedMillis;
        long now = millis();
        return now - logged > CLOCK_MILLIS || wheel.hasLeasesBetween(logged, now);
    }

    // ---- apply thread

    /**
     * This member leads from now on, and has applied all entries of earlier terms. Leases go on with the time that they
     * had left.
     *
     * @param nanoTime a monotonic clock, which never affects replicated state
     */
    public void lead(long term, LongSupplier nanoTime) {
        wheel.restart(loggedMillis);
        for (Lease lease : leases.all()) {
            lease.restart(UNRECORDED_MILLIS);
            wheel.add(lease);
        }
        // After a failed leadership transfer the term goes on, and entries with its timestamps may still be in flight.
        if (lastClock == null || lastClock.term() != term) {
            lastClock = new LeaderClock(term, nanoTime, nanoTime.getAsLong(), new AtomicLong(loggedMillis));
        }
        clock = lastClock;
    }

    /** This member does not lead any more. */
    public void follow() {
        if (clock != null) {
            clock = null;
            leases.all().forEach(lease -> lease.restart(UNRECORDED_MILLIS));
        }
    }

    /** Creates a lease with the timestamp of its command. On the leader its TTL starts now, however late that is. */
    public void grant(long id, long ttlSeconds, long millis) {
        store(id, ttlSeconds, inLog(millis));
        Lease lease = Objects.requireNonNull(leases.find(id));
        if (clock != null) {
            var _ = extend(lease);
            wheel.add(lease);
        }
    }

    /** Records a renewal with the timestamp of its command. On the leader the TTL starts now, however late that is. */
    public void recorded(Lease lease, long millis) {
        if (inLog(millis) > lease.recordedMillis()) {
            store(lease.id(), lease.ttlSeconds(), inLog(millis));
        }
        var _ = extend(lease);
    }

    private long inLog(long millis) {
        return millis == NO_TIME ? loggedMillis : millis;
    }

    /** Notes the time. */
    public void clock(long millis) {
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

    /** A lease is gone. */
    public void remove(Lease lease) {
        if (lease.recordedMillis() > storedMillis) { // what its row told of the time must not go with it
            storeClock(lease.recordedMillis());
        }
        store.removeRow(RowTypes.LEASE, LeaseTable.encodeId(lease.id()));
        wheel.remove(lease);
    }

    /** A key was written or deleted; zero stands for no lease. */
    public void moved(byte[] key, long before, long after) {
        if (before == after) {
            return;
        }
        Lease old = before == 0 ? null : leases.find(before);
        if (old != null) {
            leases.detach(old, key);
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
