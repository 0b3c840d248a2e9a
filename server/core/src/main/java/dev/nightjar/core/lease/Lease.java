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
 * A lease. The apply thread attaches keys and records timestamps; on the leader any thread may extend the deadline.
 *
 * <p>The representation is compact, because there may be a million leases, most with at most one key.
 */
public final class Lease {
    /** The heap of the skip list nodes for a key. */
    static final int NODE_BYTES = 36;

    private static final int EMPTY_SET_BYTES = 144;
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

    /** The lease clock time of the last grant or renewal in the log. */
    private volatile long recordedMillis;

    /**
     * The lease clock time at which the lease expires; at least a TTL after {@link #recordedMillis}. Not replicated.
     */
    private volatile long deadline;

    /** Null for no keys, a {@code byte[]} for one, otherwise a sorted set. */
    private volatile @Nullable Object keys;

    /** The links of an {@link ExpiryWheel} slot, guarded by the wheel; null while the lease is not in it. */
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

    /** Returns the boxed ID, which is shared with the map key to save memory. */
    Long boxedId() {
        return id;
    }

    public long ttlSeconds() {
        return ttlSeconds;
    }

    /** Returns the lease clock time of the last grant or renewal in the log. */
    public long recordedMillis() {
        return recordedMillis;
    }

    void record(long millis) {
        extendFrom(millis); // first, so that a thread that reads the new timestamp also reads its deadline
        recordedMillis = millis;
    }

    /** Resets the deadline after a change of leader, allowing for renewals that the previous leader did not log. */
    void restart(long unrecordedMillis) {
        deadline = recordedMillis + unrecordedMillis + 1000 * ttlSeconds;
    }

    /** Moves the deadline to a TTL after the given time, unless it is already later. */
    void extendFrom(long millis) {
        long extended = millis + 1000 * ttlSeconds;
        long before = deadline;
        while (before < extended && !DEADLINE.compareAndSet(this, before, extended)) {
            before = deadline;
        }
    }

    /**
     * Returns whether the time is after the deadline. The comparison is strict because clock readings are rounded down.
     */
    boolean isExpiredAt(long millis) {
        return deadline < millis;
    }

    long deadline() {
        return deadline;
    }

    /** Returns the attached keys in ascending order. The set may change concurrently and must not be modified. */
    @SuppressWarnings("unchecked")
    public NavigableSet<byte[]> keys() {
        return switch (keys) {
            case null -> Collections.emptyNavigableSet();
            case byte[] single -> {
                NavigableSet<byte[]> singleton = new TreeSet<>(Arrays::compareUnsigned);
                singleton.add(single);
                yield singleton;
            }
            case Object set -> (ConcurrentSkipListSet<byte[]>) set;
        };
    }

    /** Returns whether a key is attached. */
    public boolean contains(byte[] key) {
        return switch (keys) {
            case null -> false;
            case byte[] single -> Arrays.equals(single, key);
            case Object set -> ((ConcurrentSkipListSet<?>) set).contains(key);
        };
    }

    /** Returns the heap of the set of keys, without the keys. */
    long keySetBytes() {
        return keys instanceof ConcurrentSkipListSet<?> set ? EMPTY_SET_BYTES + (long) NODE_BYTES * set.size() : 0;
    }

    @SuppressWarnings("unchecked")
    void attach(byte[] key) {
        switch (keys) {
            case null -> keys = key;
            case byte[] single -> {
                if (!Arrays.equals(single, key)) {
                    ConcurrentSkipListSet<byte[]> both = new ConcurrentSkipListSet<>(Arrays::compareUnsigned);
                    both.add(single);
                    both.add(key);
                    keys = both;
                }
            }
            case Object set -> ((ConcurrentSkipListSet<byte[]>) set).add(key);
        }
    }

    @SuppressWarnings("unchecked")
    void detach(byte[] key) {
        switch (keys) {
            case null -> {}
            case byte[] single -> {
                if (Arrays.equals(single, key)) {
                    keys = null;
                }
            }
            case Object many -> {
                var set = (ConcurrentSkipListSet<byte[]>) many;
                set.remove(key);
                keys = set.isEmpty() ? null : set;
            }
        }
    }
}
