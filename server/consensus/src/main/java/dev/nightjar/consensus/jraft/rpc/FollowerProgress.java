/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.rpc;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.consensus.MemberId;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/** What a leader knows about how far each follower has come, and whether it still advances. Thread-safe. */
public final class FollowerProgress {
    /** Long enough for a follower to verify and load a large snapshot, during which it reports nothing. */
    private static final int STALL_ELECTION_TIMEOUTS = 60;

    /** Reaches back further than the longest lag that {@link #isCaughtUp} accepts. */
    private static final int MAX_SAMPLES = 64;

    private record Sample(long nanos, long lastIndex) {}

    private final LongSupplier nanoClock;
    private final PeerLatency latency;
    private final long electionNanos;
    private final long stallNanos;
    private final Map<MemberId, Long> lastLogIndexes = new ConcurrentHashMap<>();
    private final Map<MemberId, Long> lastAdvanceNanos = new ConcurrentHashMap<>();

    /** The end of this member's log at earlier times, newest first. */
    @GuardedBy("this")
    private final ArrayDeque<Sample> samples = new ArrayDeque<>();

    FollowerProgress(LongSupplier nanoClock, PeerLatency latency, Duration electionTimeout) {
        this.latency = latency;
        this.electionNanos = electionTimeout.toNanos();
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

    /** Records the end of this member's log. Called four times in an election timeout. */
    public synchronized void sample(long lastIndex) {
        samples.addFirst(new Sample(nanoClock.getAsLong(), lastIndex));
        if (samples.size() > MAX_SAMPLES) {
            samples.removeLast();
        }
    }

    /** See {@link dev.nightjar.consensus.Membership#isCaughtUp}. */
    public synchronized boolean isCaughtUp(MemberId follower) {
        long dueNanos = nanoClock.getAsLong() - electionNanos - latency.heartbeatAllowanceNanos();
        long required = 0;
        for (Sample sample : samples) {
            required = sample.lastIndex;
            if (dueNanos - sample.nanos >= 0) {
                break;
            }
        }
        return lastLogIndex(follower) >= Math.max(1, required);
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
