/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.proposal;

import dev.nightjar.base.LogRateLimiter;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.mvcc.RevisionTimes;
import dev.nightjar.peer.PeerNetwork;
import dev.nightjar.proto.etcdserverpb.Member;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The time that the leader writes into log entries. It is the leader's wall clock, unless that is more than a second
 * from the median of the voters' clocks, so one wrong clock among three has no effect. {@link RevisionTimes} limits the
 * damage if most clocks are wrong. Thread-safe.
 */
public final class ClusterClock {
    private static final Logger LOG = LoggerFactory.getLogger(ClusterClock.class);

    /** Exceeds the latency of keepalives, by which the estimates of other clocks lag. */
    private static final long TOLERANCE_MILLIS = 1000;

    /** A shorter skew may be the effect of a pause, after which the next keepalives are old. */
    private static final long WARN_AFTER_NANOS = TimeUnit.SECONDS.toNanos(3);

    private final MemberId self;
    private final InstantSource wallClock;
    private final Supplier<List<Member>> members;
    private final PeerNetwork network;
    private final Supplier<RevisionTimes> times;
    private final LogRateLimiter warnings = new LogRateLimiter(System::nanoTime);

    /** When {@link #checkSkew} last found none. */
    private long agreedNanos = System.nanoTime();

    public ClusterClock(
            MemberId self,
            InstantSource wallClock,
            Supplier<List<Member>> members,
            PeerNetwork network,
            Supplier<RevisionTimes> times) {
        this.self = self;
        this.wallClock = wallClock;
        this.members = members;
        this.network = network;
        this.times = times;
    }

    /** Returns the time in milliseconds since the Unix epoch. */
    public long millis() {
        long own = wallClock.millis();
        long median = median(own);
        return Math.abs(own - median) > TOLERANCE_MILLIS ? median : own;
    }

    /** Returns how far this member's clock is ahead of the median, in seconds. */
    public double skewSeconds() {
        long own = wallClock.millis();
        return (own - median(own)) / 1000.0;
    }

    private long median(long own) {
        List<Member> all = members.get();
        long[] clocks = new long[all.size() + 1];
        int count = 0;
        for (Member member : all) {
            if (!member.getIsLearner() && member.getID() != self.value()) {
                OptionalLong clock = network.clockMillis(new MemberId(member.getID()));
                if (clock.isPresent()) {
                    clocks[count++] = clock.getAsLong();
                }
            }
        }
        clocks[count++] = own;
        Arrays.sort(clocks, 0, count);
        // Of two medians, the earlier one does less harm if it is wrong, unless it would stop the time.
        long earlier = clocks[(count - 1) / 2];
        return earlier + TOLERANCE_MILLIS < times.get().lastMillis() ? clocks[count / 2] : earlier;
    }

    /** Warns if this member's clock differs from the others, or all are behind the history. Called on the ticker. */
    public void checkSkew() {
        long own = wallClock.millis();
        long median = median(own);
        long behindMillis = times.get().lastMillis() - median;
        boolean skewed = Math.abs(own - median) > TOLERANCE_MILLIS;
        if (!skewed && behindMillis <= TOLERANCE_MILLIS) {
            agreedNanos = System.nanoTime();
        } else if (System.nanoTime() - agreedNanos > WARN_AFTER_NANOS && warnings.tryAcquire(String.valueOf(skewed))) {
            LOG.atWarn()
                    .addKeyValue("clock-skew", Duration.ofMillis(skewed ? own - median : -behindMillis))
                    .log(
                            skewed
                                    ? "the clock of this member differs from the median of the cluster"
                                    : "the clock is behind the time of the newest revision");
        }
    }
}
