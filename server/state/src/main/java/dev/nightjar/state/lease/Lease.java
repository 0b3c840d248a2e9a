/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.lease;

import java.util.Arrays;
import java.util.Collections;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentSkipListSet;
import org.jspecify.annotations.Nullable;

/**
 * A lease. The apply thread attaches keys and records timestamps; {@link Lessor} guards changes of the deadline.
 *
 * <p>The representation is compact, because there may be a million leases, most with at most one key.
 */
public final class Lease {
    /** The heap of the skip list nodes for a key. */
    static final int NODE_BYTES = 36;

    private static final int EMPTY_SET_BYTES = 144;

    /** Up to this TTL, a lease's TTL restarts with each new leader, and neither its renewals nor its age are logged. */
    private static final long MAX_SHORT_TTL_SECONDS = 300;

    /** The deadline once the expiry is decided. */
    private static final long EXPIRING = -1;

    /** The timestamps of a lease that is {@linkplain #isHeld held}. */
    static final long HELD = -2;

    static final long HELD_WITH_UNKNOWN_TTL = -3;

    private final Long id;
    private final long ttlSeconds;

    /** The lease clock time of the last grant or renewal in the log. */
    private volatile long recordedMillis;

    private volatile long deadline;

    /** Null for no keys, a {@code byte[]} for one, otherwise a sorted set. */
    private volatile @Nullable Object keys;

    /** The links of an {@link ExpiryWheel} slot; null while the lease is not in it. */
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

    /** Returns whether the lease is a standby's copy, which does not expire until a logged renewal releases it. */
    public boolean isHeld() {
        return recordedMillis <= HELD;
    }

    /** Returns whether a standby has learned of the lease from a key, and its TTL is still a guess. */
    public boolean hasUnknownTtl() {
        return recordedMillis == HELD_WITH_UNKNOWN_TTL;
    }

    /** Takes over the keys of the lease that this one replaces. */
    void adoptKeys(Lease replaced) {
        keys = replaced.keys;
    }

    long ttlMillis() {
        return 1000 * ttlSeconds;
    }

    boolean isLong() {
        return ttlSeconds > MAX_SHORT_TTL_SECONDS;
    }

    void record(long millis) {
        recordedMillis = millis;
    }

    void setDeadline(long millis) {
        deadline = millis;
    }

    /** Moves the deadline to a TTL after the given time. */
    void extendFrom(long millis) {
        deadline = millis + ttlMillis();
    }

    void markExpiring() {
        deadline = EXPIRING;
    }

    boolean isExpiring() {
        return deadline == EXPIRING;
    }

    /**
     * Returns whether the time is after the deadline. The comparison is strict because clock readings are rounded down.
     */
    boolean isExpiredAt(long millis) {
        return deadline < millis;
    }

    /** Returns the lease clock time at which the lease expires. Only the leader keeps it current. */
    public long deadline() {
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
