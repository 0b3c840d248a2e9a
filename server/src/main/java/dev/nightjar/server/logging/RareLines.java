/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.logging;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Keeps from the log what others can cause as often as they like: the same is told once a minute, and no more than a
 * hundred different things are. Any thread.
 */
public final class RareLines {
    static final long PAUSE_NANOS = TimeUnit.MINUTES.toNanos(1);

    /** Some lines for each member of the largest cluster; strangers who all say something else get no more. */
    static final int MOST = 100;

    private final LongSupplier nanoTime;

    /** When each thing was told, oldest first; guarded by this object's lock, which is held for microseconds. */
    private final LinkedHashMap<String, Long> told = new LinkedHashMap<>();

    /** @param nanoTime a steady clock */
    public RareLines(LongSupplier nanoTime) {
        this.nanoTime = nanoTime;
    }

    /** Whether a thing may be told now; it counts as told then. */
    public synchronized boolean mayTell(String thing) {
        long now = nanoTime.getAsLong();
        for (Map.Entry<String, Long> oldest = told.firstEntry();
                oldest != null && now - oldest.getValue() >= PAUSE_NANOS;
                oldest = told.firstEntry()) {
            told.pollFirstEntry();
        }
        return told.size() < MOST && told.putIfAbsent(thing, now) == null;
    }
}
