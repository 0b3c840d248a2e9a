/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.lease;

import dev.nightjar.core.mvcc.MvccStore;
import dev.nightjar.core.mvcc.Row;
import dev.nightjar.core.mvcc.RowTypes;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * All leases. The apply thread changes which there are, and what is attached to them; on the leader any thread may
 * renew them and ask how long they last.
 *
 * <p>Their time runs on a clock of the cluster's own, the <b>lease clock</b>: milliseconds for which some leader has
 * led and there were leases. The leader moves it by its monotonic clock and writes it into the log with each command
 * about leases, and now and then without one. So it stands still while nobody leads, no wall clock can move it, and
 * whoever leads next goes on with the time that was left.
 *
 * <p>A renewal is noted in memory and costs nothing else, unless the last one in the log is older than {@value
 * #UNRECORDED_MILLIS} ms; then its answer waits for a command. A new leader gives each lease that much more time, for
 * renewals that it cannot know of:
 *
 * <pre>
 * lease of 10 s   granted at 0    renewed at 0.4   renewed at 7    leader lost at 7.9
 *   in the log    0               –                7               → lasts until 7 + 1 + 10
 * </pre>
 *
 * <p>Other members have no clock. What they say of a lease is {@link #NO_TIME}, which counts as the newest time in the
 * log and gives the lease as much more, as that time may be so old.
 */
public final class Lessor {
    /** So long after a recorded renewal others need not be; as much too long may a lease last after a crash. */
    static final long UNRECORDED_MILLIS = 1000;

    /** How old the clock in the log may become while there are leases. */
    static final long CLOCK_MILLIS = 500;

    /** In place of a time on the lease clock, from a member that does not lead. */
    public static final long NO_TIME = -1;

    private static final byte[] CLOCK_ID = {};

    private final MvccStore store;
    private volatile LeaseTable leases = new LeaseTable();

    /** The newest time on the lease clock that is in the log. */
    private volatile long loggedMillis;

    /** The time in the clock's own row; leases tell of later ones. Apply thread. */
    private long storedMillis;

    /** Holds null while this member does not lead. */
    private final AtomicReference<@Nullable Lead> lead = new AtomicReference<>();

    /**
     * The order in which leases end, on the leader. One for good: the ticker may still be looking when leaders change.
     */
    private final ExpiryWheel wheel = new ExpiryWheel();

    /** The leader's clock. */
    private record Lead(long startNanos, long startMillis) {
        long millis(long nanoTime) {
            return startMillis + (nanoTime - startNanos) / 1_000_000;
        }
    }

    /** @param leases keeps the store's rows of leases */
    public Lessor(MvccStore store, LeaseTable leases) {
        this.store = store;
        reload(leases);
    }

    /**
     * Takes over all leases, and finds out what their rows do not tell: at the start, and after the store was replaced by
     * a snapshot. Not while this member leads.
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

    /** Time on the lease clock; on a member that does not lead the newest that it has heard of. */
    public long millis(long nanoTime) {
        Lead current = lead.get();
        return current == null ? loggedMillis : current.millis(nanoTime);
    }

    /** What this member writes into the log as the time: its clock if it leads, else {@link #NO_TIME}. */
    public long timeForLog(long nanoTime) {
        Lead current = lead.get();
        return current == null ? NO_TIME : current.millis(nanoTime);
    }

    /** How long a lease still lasts by the leader's clock, or as far as the log knows; zero or less if it is over. */
    public long remainingMillis(Lease lease, long nanoTime) {
        return Math.max(lease.deadline(), 0) - millis(nanoTime);
    }

    /** Gives a lease its whole time again; on a member that does not lead only the log can do that. */
    public Renewal renew(Lease lease, long nanoTime) {
        Lead current = lead.get();
        if (current == null) {
            return Renewal.TO_RECORD;
        }
        long now = current.millis(nanoTime);
        if (!lease.renew(now)) {
            return Renewal.OVER;
        }
        return now - lease.recordedMillis() <= UNRECORDED_MILLIS ? Renewal.DONE : Renewal.TO_RECORD;
    }

    // ---- the leader's ticker

    /**
     * Adds leases whose time is over to a list; whoever takes them has to end them.
     *
     * @param most size of the list at which to stop
     * @return whether to go on at once
     */
    public boolean takeExpired(long nanoTime, int most, List<Lease> expired) {
        Lead current = lead.get();
        return current != null && wheel.takeExpired(current.millis(nanoTime), most, expired);
    }

    /** A lease that was taken could not be ended; it comes again, if it still exists. */
    public void expireAgain(Lease lease) {
        if (lead.get() != null && leases.find(lease.id()) == lease && lease.expireAgain()) {
            wheel.add(lease);
        }
    }

    /** Keeps the clock where the log knows it to be while there are no leases; to be called again and again. */
    public void rest(long nanoTime) {
        Lead current = lead.get();
        if (current != null && leases.all().isEmpty()) {
            var _ = lead.compareAndSet(current, new Lead(nanoTime, loggedMillis)); // unless leaders have changed
        }
    }

    /** Whether the log is to be told the time, as the last time it knows is too old. */
    public boolean isClockDue(long nanoTime) {
        Lead current = lead.get();
        return current != null && !leases.all().isEmpty() && current.millis(nanoTime) - loggedMillis > CLOCK_MILLIS;
    }

    // ---- apply thread

    /** This member leads from now on: all leases go on with the time that they had left. */
    public void lead(long nanoTime) {
        wheel.restart(loggedMillis);
        for (Lease lease : leases.all()) {
            lease.restart(UNRECORDED_MILLIS);
            wheel.add(lease);
        }
        lead.set(new Lead(nanoTime, loggedMillis));
    }

    /** This member does not lead any more. */
    public void follow() {
        if (lead.getAndSet(null) != null) {
            leases.all().forEach(lease -> lease.restart(0)); // also those that it was about to end
        }
    }

    /**
     * Makes a lease.
     *
     * @param millis time on the lease clock at which it begins, or {@link #NO_TIME}
     */
    public void grant(long id, long ttlSeconds, long millis) {
        store(id, ttlSeconds, inLog(millis));
        Lease lease = Objects.requireNonNull(leases.find(id));
        lease.prolong(unsureMillis(millis));
        if (lead.get() != null) {
            wheel.add(lease);
        }
    }

    /** Notes a renewal, which was at a time on the lease clock, or at {@link #NO_TIME}. */
    public void recorded(Lease lease, long millis) {
        if (inLog(millis) > lease.recordedMillis()) {
            store(lease.id(), lease.ttlSeconds(), inLog(millis));
        }
        lease.prolong(unsureMillis(millis));
    }

    private long inLog(long millis) {
        return millis == NO_TIME ? loggedMillis : millis;
    }

    private static long unsureMillis(long millis) {
        return millis == NO_TIME ? UNRECORDED_MILLIS : 0;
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
