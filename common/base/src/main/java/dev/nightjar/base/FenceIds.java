/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.base;

import java.util.random.RandomGenerator;

/**
 * The member IDs of fences, the {@code CORRUPT} alarms with which a standby stops the writes of its source. etcd's alarms
 * carry nothing but that ID. Stateless.
 */
public final class FenceIds {
    private static final long MIN = 1L << 61;
    private static final long MAX = 1L << 62;

    private FenceIds() {}

    /** Returns an ID that no member or lease is likely to have. */
    public static long random(RandomGenerator random) {
        return random.nextLong(MIN, MAX);
    }

    /** Returns whether a fence may have this ID. So may one member in eight, which the caller has to rule out. */
    public static boolean isPossible(long id) {
        return id >= MIN && id < MAX;
    }
}
