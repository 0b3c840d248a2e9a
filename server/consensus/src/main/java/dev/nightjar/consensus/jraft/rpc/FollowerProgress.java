/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.rpc;

import dev.nightjar.consensus.MemberId;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/** What a leader knows about how far each follower has come, and whether it still advances. Thread-safe. */
public final class FollowerProgress {
    /** Long enough for a follower to verify and load a large snapshot, during which it reports nothing. */
    private static final int STALL_ELECTION_TIMEOUTS = 60;

    private final LongSupplier nanoClock;
    private final long stallNanos;
    private final Map<MemberId, Long> lastLogIndexes = new ConcurrentHashMap<>();
    private final Map<MemberId, Long> lastAdvanceNanos = new ConcurrentHashMap<>();

    FollowerProgress(LongSupplier nanoClock, Duration electionTimeout) {
        this.nanoClock = nanoClock;
        this.stallNanos = STALL_ELECTION_TIMEOUTS * electionTimeout.toNanos();
    }

    /** See {@link dev.nightjar.consensus.Membership#lastLogIndex}. */
    public long lastLogIndex(MemberId follower) {
        return lastLogIndexes.getOrDefault(follower, 0L);
    }

    /** See {@link dev.nightjar.consensus.Membership#isAdvancing}. */
    public boolean isAdvancing(MemberId follower) {
        Long advancedNanos = lastAdvanceNanos.get(follower);
        return advancedNanos != null && isRecent(advancedNanos);
    }

    /** Returns whether a snapshot transfer that started at the given time has stopped advancing. */
    boolean isTransferStalled(MemberId follower, long startNanos) {
        return !isRecent(startNanos) && !isAdvancing(follower);
    }

    /** Returns a test of whether a follower has stopped advancing. The time before this call does not count. */
    public BooleanSupplier stallDetector(MemberId follower) {
        long startNanos = nanoClock.getAsLong();
        return () -> isTransferStalled(follower, startNanos);
    }

    private boolean isRecent(long nanos) {
        return nanoClock.getAsLong() - nanos < stallNanos;
    }

    void onLastLogIndex(MemberId follower, long index) {
        Long previous = lastLogIndexes.put(follower, index);
        if (previous == null || index > previous) {
            onAdvance(follower);
        }
    }

    void onAdvance(MemberId follower) {
        lastAdvanceNanos.put(follower, nanoClock.getAsLong());
    }

    void onSnapshotFailure(MemberId follower) {
        lastAdvanceNanos.remove(follower);
    }
}
