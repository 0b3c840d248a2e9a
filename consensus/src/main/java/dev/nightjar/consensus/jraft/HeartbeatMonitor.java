/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import dev.nightjar.consensus.LogObserver;
import dev.nightjar.consensus.MemberId;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;

/**
 * Notices that a leader sends heartbeats too late. The next one to a follower is due an interval after the last, or
 * when that was answered, if that takes longer: the engine has no two of them under way. Any thread.
 */
final class HeartbeatMonitor {
    private final long intervalNanos;
    private final LongSupplier ticker;
    private final LogObserver observer;
    private final Map<MemberId, Due> next = new ConcurrentHashMap<>();

    /** @param term in another one the follower had another leader meanwhile */
    private record Due(long term, long nanos) {}

    HeartbeatMonitor(long intervalNanos, LongSupplier ticker, LogObserver observer) {
        this.intervalNanos = intervalNanos;
        this.ticker = ticker;
        this.observer = observer;
    }

    void sent(MemberId follower, long term) {
        long now = ticker.getAsLong();
        Due due = next.put(follower, new Due(term, now + intervalNanos));
        if (due != null && due.term == term && now - due.nanos > intervalNanos) {
            observer.heartbeatLate(follower, now - due.nanos);
        }
    }

    /** The follower has answered, or will not. */
    void answered(MemberId follower) {
        long now = ticker.getAsLong();
        next.computeIfPresent(follower, (_, due) -> now - due.nanos > 0 ? new Due(due.term, now) : due);
    }
}
