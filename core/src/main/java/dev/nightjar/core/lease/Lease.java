/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.lease;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.Arrays;
import java.util.Collections;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentSkipListSet;
import org.jspecify.annotations.Nullable;

/**
 * One lease. The apply thread attaches keys and notes what the log says; on the leader any thread may renew it.
 *
 * <p>There may be a million of them, most with one key or none, so each is kept small.
 */
public final class Lease {
    private static final VarHandle DEADLINE;

    static {
        try {
            DEADLINE = MethodHandles.lookup().findVarHandle(Lease.class, "deadline", long.class);
        } catch (ReflectiveOperationException e) {
            throw new ExceptionInInitializerError(e);
        }
    }

    private final Long id;
    private final long ttlSeconds;

    /** Time on the lease clock up to which a renewal is known to the log. */
    private volatile long recordedMillis;

    /** Lease clock time at which the lease is over; at least a TTL after {@link #recordedMillis}. Not replicated. */
    private volatile long deadline;

    /** Null for none, the key if it is the only one, else a sorted set of them. */
    private volatile @Nullable Object keys;

    /** Neighbours in a slot of the {@link ExpiryWheel}, which guards them; null outside. */
    @Nullable
    Lease previous;

    @Nullable
    Lease next;

    Lease(long id, long ttlSeconds, long recordedMillis) {
        this.id = id;
        this.ttlSeconds = ttlSeconds;
        this.recordedMillis = recordedMillis;
        this.deadline = recordedMillis + 1000 * ttlSeconds;
    }

    public long id() {
        return id;
    }

    /** The id as a table's key, which is made only once. */
    Long key() {
        return id;
    }

    /** The time that a renewal gives. */
    public long ttlSeconds() {
        return ttlSeconds;
    }

    /** When the last renewal that is in the log was made, on the lease clock. */
    public long recordedMillis() {
        return recordedMillis;
    }

    void record(long millis) {
        extendFrom(millis); // first, so that a thread that reads the new timestamp also reads its deadline
        recordedMillis = millis;
    }

    // ---- time

    /** The time up to which the lease certainly lasts, as far as the log knows. */
    void restart(long unrecordedMillis) {
        deadline = recordedMillis + unrecordedMillis + 1000 * ttlSeconds;
    }

    /** Moves the deadline to a TTL after the given time, unless it is later already. */
    void extendFrom(long millis) {
        long extended = millis + 1000 * ttlSeconds;
        long before = deadline;
        while (before < extended && !DEADLINE.compareAndSet(this, before, extended)) {
            before = deadline;
        }
    }

    /** Strictly after the deadline, because clock readings are rounded down. */
    boolean isOverAt(long millis) {
        return deadline < millis;
    }

    long deadline() {
        return deadline;
    }

    // ---- keys

    /** The attached keys in ascending order; a view that may change while it is read. Not to be changed. */
    @SuppressWarnings("unchecked")
    public NavigableSet<byte[]> keys() {
        return switch (keys) {
            case null -> Collections.emptyNavigableSet();
            case byte[] only -> {
                NavigableSet<byte[]> one = new TreeSet<>(Arrays::compareUnsigned);
                one.add(only);
                yield one;
            }
            case Object several -> (ConcurrentSkipListSet<byte[]>) several;
        };
    }

    @SuppressWarnings("unchecked")
    void attach(byte[] key) {
        switch (keys) {
            case null -> keys = key;
            case byte[] only -> {
                if (!Arrays.equals(only, key)) {
                    ConcurrentSkipListSet<byte[]> both = new ConcurrentSkipListSet<>(Arrays::compareUnsigned);
                    both.add(only);
                    both.add(key);
                    keys = both;
                }
            }
            case Object several -> ((ConcurrentSkipListSet<byte[]>) several).add(key);
        }
    }

    @SuppressWarnings("unchecked")
    void detach(byte[] key) {
        switch (keys) {
            case null -> {}
            case byte[] only -> {
                if (Arrays.equals(only, key)) {
                    keys = null;
                }
            }
            case Object several -> ((ConcurrentSkipListSet<byte[]>) several).remove(key);
        }
    }
}
