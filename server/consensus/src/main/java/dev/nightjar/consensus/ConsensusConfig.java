/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus;

import dev.nightjar.base.Throttle;
import dev.nightjar.fs.FileSystem;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.LongSupplier;

/**
 * The Raft configuration of a member.
 *
 * @param initialVoters the voters of a new cluster, or empty for a member that joins an existing one; ignored once
 *     there is a log or snapshot
 * @param logDirectory holds the log; created if missing
 * @param snapshotDirectory holds the snapshots and the vote file; created if missing
 * @param fsync whether entries and votes are synced before they are acknowledged; if false, a power failure can lose
 *     acknowledged entries
 */
public record ConsensusConfig(
        MemberId self,
        List<MemberId> initialVoters,
        Path logDirectory,
        Path snapshotDirectory,
        Timing timing,
        Limits limits,
        boolean fsync,
        Environment environment) {

    public ConsensusConfig {
        initialVoters = List.copyOf(initialVoters);
    }

    /** Returns a configuration with fsync and the default timing and limits. */
    public static ConsensusConfig of(
            MemberId self,
            List<MemberId> initialVoters,
            Path logDirectory,
            Path snapshotDirectory,
            LongSupplier nanoClock) {
        return new ConsensusConfig(
                self,
                initialVoters,
                logDirectory,
                snapshotDirectory,
                Timing.DEFAULT,
                Limits.DEFAULT,
                true,
                new Environment(nanoClock, LogObserver.NONE, FileSystem.real()));
    }

    public ConsensusConfig withTiming(Timing newTiming) {
        return new ConsensusConfig(
                self, initialVoters, logDirectory, snapshotDirectory, newTiming, limits, fsync, environment);
    }

    public ConsensusConfig withLimits(Limits newLimits) {
        return new ConsensusConfig(
                self, initialVoters, logDirectory, snapshotDirectory, timing, newLimits, fsync, environment);
    }

    /**
     * Timeouts and delays.
     *
     * @param election a follower starts an election after one to two times this long without a message from the leader
     * @param heartbeat the leader's heartbeat interval; at most half of {@code election}
     * @param maxThrottleDelay the longest delay between the snapshot chunks that a leader serves while clients write
     */
    public record Timing(Duration election, Duration heartbeat, Duration maxThrottleDelay) {
        /** The same defaults as in etcd. */
        public static final Timing DEFAULT = new Timing(Duration.ofMillis(1000), Duration.ofMillis(100));

        public Timing {
            if (heartbeat.toMillis() < 1 || election.toMillis() < 2 * heartbeat.toMillis()) {
                throw new IllegalArgumentException(
                        "election timeout " + election + " must be at least twice the heartbeat interval " + heartbeat);
            }
        }

        public Timing(Duration election, Duration heartbeat) {
            this(election, heartbeat, Throttle.DEFAULT_MAX_DELAY);
        }
    }

    /**
     * Size and memory limits.
     *
     * @param segmentBytes the maximum size of a log segment
     * @param maxEntryBytes the maximum size of a proposed entry
     * @param proposalsInFlight the maximum number of proposals that are not yet applied; further ones fail as
     *     {@code OVERLOADED}
     * @param proposalBytesInFlight the maximum total size of those proposals
     * @param backlogBytes the memory for unapplied entries on a follower, and for in-flight entries to each follower on
     *     a leader; may be exceeded by a few entries
     */
    public record Limits(
            int segmentBytes, int maxEntryBytes, int proposalsInFlight, long proposalBytesInFlight, long backlogBytes) {
        /** Allows enough proposals in flight for group commit to saturate a disk. */
        public static final Limits DEFAULT = new Limits(64 << 20, 128 << 20, 1024, 256L << 20, 256L << 20);

        /** JRaft's queues are sized for this many proposals. */
        public static final int MAX_PROPOSALS_IN_FLIGHT = 1024;

        /** Additional capacity for proposals that are {@linkplain Proposal#isUrgent urgent}. */
        public static final int MAX_URGENT_PROPOSALS_IN_FLIGHT = 512;

        public Limits {
            if (maxEntryBytes < 1 || maxEntryBytes > 128 << 20) {
                throw new IllegalArgumentException("maxEntryBytes out of range: " + maxEntryBytes);
            }
            if (proposalsInFlight < 1 || proposalsInFlight > MAX_PROPOSALS_IN_FLIGHT) {
                throw new IllegalArgumentException("proposalsInFlight out of range: " + proposalsInFlight);
            }
            if (proposalBytesInFlight < maxEntryBytes) {
                throw new IllegalArgumentException("proposalBytesInFlight is below maxEntryBytes");
            }
        }

        /** Returns the defaults with another backlog. */
        public static Limits withBacklog(long backlogBytes) {
            return new Limits(
                    DEFAULT.segmentBytes,
                    DEFAULT.maxEntryBytes,
                    DEFAULT.proposalsInFlight,
                    DEFAULT.proposalBytesInFlight,
                    backlogBytes);
        }
    }

    /**
     * Injection points for the clock, metrics and disk.
     *
     * @param nanoClock a monotonic clock in nanoseconds
     * @param fileSystem the file system for the log and the vote file
     */
    public record Environment(LongSupplier nanoClock, LogObserver logObserver, FileSystem fileSystem) {}
}
