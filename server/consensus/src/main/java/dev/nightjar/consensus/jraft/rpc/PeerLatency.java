/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.rpc;

import dev.nightjar.consensus.MemberId;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Measures how long peers take to respond to heartbeats and votes, so that JRaft's timeouts can allow for it.
 * Thread-safe.
 */
public final class PeerLatency {
    private static final Logger LOG = LoggerFactory.getLogger(PeerLatency.class);

    /** Longer latencies count as this many election timeouts, so that one outlier cannot delay a failover for long. */
    private static final int MAX_ELECTION_TIMEOUTS = 4;

    /** A peer is reported once it has been slow for this many election timeouts, which a pause does not cause. */
    private static final int ELECTION_TIMEOUTS_TO_WARN = 3;

    private static final long WARNING_INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(1);

    private final LongSupplier nanoClock;
    private final long electionNanos;
    private final AtomicLong allowanceEndNanos;

    /** When to log the next warning, for each peer whose last heartbeat was slow. */
    private final Map<MemberId, Long> warningDueNanos = new ConcurrentHashMap<>();

    private volatile long voteNanos;

    PeerLatency(LongSupplier nanoClock, Duration electionTimeout) {
        this.nanoClock = nanoClock;
        this.electionNanos = electionTimeout.toNanos();
        this.allowanceEndNanos = new AtomicLong(nanoClock.getAsLong());
    }

    /** Returns how long a vote is expected to take: as long as the last one, or as this member's own write. */
    public long voteNanos(long ownWriteNanos) {
        return Math.max(voteNanos, capped(ownWriteNanos));
    }

    /**
     * Returns how old the newest acknowledged heartbeat may be because of latency alone: two round trips, its own and
     * that of its successor. The allowance runs out when responses stop.
     */
    public long heartbeatAllowanceNanos() {
        return Math.max(0, allowanceEndNanos.get() - nanoClock.getAsLong());
    }

    void onVote(long latencyNanos) {
        voteNanos = capped(latencyNanos);
        extendAllowance(latencyNanos);
    }

    void onHeartbeat(MemberId peer, long latencyNanos) {
        extendAllowance(latencyNanos);
        if (latencyNanos <= electionNanos / 2) {
            warningDueNanos.remove(peer);
            return;
        }
        long now = nanoClock.getAsLong();
        long due = warningDueNanos.computeIfAbsent(peer, _ -> now + ELECTION_TIMEOUTS_TO_WARN * electionNanos);
        if (now - due >= 0 && warningDueNanos.replace(peer, due, now + WARNING_INTERVAL_NANOS)) {
            LOG.atWarn()
                    .addKeyValue("remote-peer-id", peer.toString())
                    .addKeyValue("round-trip-time", Duration.ofNanos(latencyNanos))
                    .addKeyValue("election-timeout", Duration.ofNanos(electionNanos))
                    .log("heartbeats take more than half of the election timeout; raise --election-timeout");
        }
    }

    private void extendAllowance(long latencyNanos) {
        long end = nanoClock.getAsLong() + 2 * capped(latencyNanos);
        allowanceEndNanos.updateAndGet(previous -> end - previous > 0 ? end : previous);
    }

    private long capped(long latencyNanos) {
        return Math.min(latencyNanos, MAX_ELECTION_TIMEOUTS * electionNanos);
    }
}
