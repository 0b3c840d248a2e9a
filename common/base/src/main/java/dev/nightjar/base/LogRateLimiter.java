/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.base;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Rate-limits log messages that remote parties can trigger: each key is allowed once per minute, and at most 100 keys
 * per minute. Thread-safe.
 */
public final class LogRateLimiter {
    static final long INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(1);

    /** Enough for a few messages per member, while bounding what a flood of distinct keys can log. */
    static final int MAX_KEYS = 100;

    private final LongSupplier nanoTime;

    /** The time at which each key was last allowed, oldest first. */
    @GuardedBy("this")
    private final LinkedHashMap<String, Long> lastAllowed = new LinkedHashMap<>();

    /** @param nanoTime a monotonic clock */
    public LogRateLimiter(LongSupplier nanoTime) {
        this.nanoTime = nanoTime;
    }

    /** Returns whether a message with this key may be logged now, and if so records it. */
    public synchronized boolean tryAcquire(String key) {
        long now = nanoTime.getAsLong();
        Iterator<Long> oldest = lastAllowed.values().iterator();
        while (oldest.hasNext() && now - oldest.next() >= INTERVAL_NANOS) {
            oldest.remove();
        }
        return lastAllowed.size() < MAX_KEYS && lastAllowed.putIfAbsent(key, now) == null;
    }
}
