/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus;

import dev.nightjar.common.fs.FileSystem;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.LongSupplier;

/**
 * How a member takes part.
 *
 * @param self this member
 * @param initialVoters the voters of a new cluster, with this member if it is one; empty for a member that joins an
 *     existing one. Looked at only if there is neither log nor snapshot.
 * @param logDirectory holds the log; created if missing
 * @param snapshotDirectory holds snapshots and the member's vote; created if missing
 * @param timing how soon a dead leader is noticed
 * @param limits sizes
 * @param fsync whether to make entries and votes durable before they count; false loses acknowledged entries in a power
 *     cut
 * @param instruments clock and observer
 */
public record ConsensusConfig(
        MemberId self,
        List<MemberId> initialVoters,
        Path logDirectory,
        Path snapshotDirectory,
        Timing timing,
        Limits limits,
        boolean fsync,
        Instruments instruments) {

    public ConsensusConfig {
        initialVoters = List.copyOf(initialVoters);
    }

    /** A durable member with default sizes and a second until an election. */
    public static ConsensusConfig of(
            MemberId self,
            List<MemberId> initialVoters,
            Path logDirectory,
            Path snapshotDirectory,
            LongSupplier ticker) {
        return new ConsensusConfig(
                self,
                initialVoters,
                logDirectory,
                snapshotDirectory,
                Timing.DEFAULT,
                Limits.DEFAULT,
                true,
                new Instruments(ticker, LogObserver.NONE, FileSystem.real()));
    }

    /** The same with another timing. */
    public ConsensusConfig withTiming(Timing newTiming) {
        return new ConsensusConfig(
                self, initialVoters, logDirectory, snapshotDirectory, newTiming, limits, fsync, instruments);
    }

    /** The same with other limits. */
    public ConsensusConfig withLimits(Limits newLimits) {
        return new ConsensusConfig(
                self, initialVoters, logDirectory, snapshotDirectory, timing, newLimits, fsync, instruments);
    }

    /**
     * How soon a dead leader is noticed.
     *
     * @param election a follower that has not heard of a leader for this long (and up to twice as long) calls an
     *     election
     * @param heartbeat how often a leader is heard of; at most half of {@code election}
     */
    public record Timing(Duration election, Duration heartbeat) {
        /** Etcd's defaults. */
        public static final Timing DEFAULT = new Timing(Duration.ofMillis(1000), Duration.ofMillis(100));

        public Timing {
            if (heartbeat.toMillis() < 1 || election.toMillis() < 2 * heartbeat.toMillis()) {
                throw new IllegalArgumentException(
                        "election timeout " + election + " must be at least twice the heartbeat interval " + heartbeat);
            }
        }
    }

    /**
     * Sizes.
     *
     * @param segmentBytes size of a full-grown log segment
     * @param maxEntryBytes largest entry that can be proposed
     * @param proposalsInFlight proposals between {@link Consensus#propose} and apply; more fail as overload
     * @param proposalBytesInFlight the same in bytes
     * @param backlogBytes memory for entries that a follower has yet to apply, and on a leader for those on their way
     *     to each follower; may be exceeded by a few entries
     */
    public record Limits(
            int segmentBytes, int maxEntryBytes, int proposalsInFlight, long proposalBytesInFlight, long backlogBytes) {
        /** 64 MB segments; enough in flight for group commit to work at any rate that a disk can take. */
        public static final Limits DEFAULT = new Limits(64 << 20, 128 << 20, 1024, 256L << 20, 256L << 20);

        /** The engine's queue has room for this many. */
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

        /** The defaults, with a backlog that leaves most of a heap to others: a large array may take twice its size. */
        public static Limits ofHeap(long heapBytes) {
            return new Limits(
                    DEFAULT.segmentBytes,
                    DEFAULT.maxEntryBytes,
                    DEFAULT.proposalsInFlight,
                    DEFAULT.proposalBytesInFlight,
                    Math.min(DEFAULT.backlogBytes, heapBytes / 16));
        }
    }

    /**
     * What is handed in from outside.
     *
     * @param ticker nanoseconds of a steady clock
     * @param logObserver is told about writes and syncs of the log
     * @param disk where log and vote are
     */
    public record Instruments(LongSupplier ticker, LogObserver logObserver, FileSystem disk) {}
}
