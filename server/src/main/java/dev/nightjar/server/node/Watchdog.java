/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node;

import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.server.peer.PeerException;
import dev.nightjar.server.peer.PeerQueries;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a member that cannot write from leading.
 *
 * <p>While this member is slow or its disk is full, it polls the other voters. If it is stalled or full and those that
 * are better off form a majority, it <em>withdraws</em>: it transfers leadership and stays ineligible until either
 * condition ends. Without such a majority no other leader could do better, so nothing changes.
 *
 * <p>{@link #tick} runs on a thread of its own and never touches the disk or JRaft's locks. The getters are
 * thread-safe.
 */
public final class Watchdog {
    private static final Logger LOG = LoggerFactory.getLogger(Watchdog.class);

    /** Two election timeouts. */
    private static final int TICKS_TO_STALL = 20;

    private static final long MIN_TICK_MILLIS = 50;

    /** Disks that fill up together do so at the same entry, which followers apply a little later than the leader. */
    private static final int TICKS_TO_SETTLE = 3;

    private final MemberId self;
    private final Consensus consensus;
    private final BooleanSupplier diskFull;
    private final Duration interval;
    private final StallDetector stalls;
    private final PeerHealth peers;
    private long fullTicks;
    private boolean withdrawn;

    private volatile boolean slow;
    private volatile boolean leftBehind;
    private volatile @Nullable StorageFault fault;
    private volatile CompletableFuture<Boolean> outOfSpace = new CompletableFuture<>();

    Watchdog(MemberId self, Consensus consensus, PeerQueries queries, BooleanSupplier diskFull, Duration election) {
        this.self = self;
        this.consensus = consensus;
        this.diskFull = diskFull;
        this.interval = Duration.ofMillis(Math.max(MIN_TICK_MILLIS, 2 * election.toMillis() / TICKS_TO_STALL));
        this.stalls = new StallDetector(consensus.activities(), interval, TICKS_TO_STALL, StallDetector::cpuNanos);
        this.peers = new PeerHealth(queries, election);
    }

    /** The delay between calls of {@link #tick}. */
    Duration interval() {
        return interval;
    }

    /** What other members' watchdogs ask for. */
    PeerHealth.State state() {
        return new PeerHealth.State(slow, diskFull.getAsBoolean());
    }

    /** Why this member is unhealthy, or null. A full disk counts only while the cluster goes on without this member. */
    @Nullable
    StorageFault fault() {
        return fault;
    }

    /** Whether the cluster goes on while this member applies nothing, so that its view of the leader is stale. */
    boolean isLeftBehind() {
        return leftBehind;
    }

    /**
     * Tells whether so many voters have a full disk that the rest are no majority. Only to be asked while this member's
     * disk is full; completes within a few ticks, or an election timeout if a peer does not respond.
     */
    CompletableFuture<Boolean> isClusterOutOfSpace() {
        return outOfSpace;
    }

    void tick() {
        String stalled = stalls.sample();
        slow = stalls.isSlow();
        boolean full = diskFull.getAsBoolean();
        List<MemberId> voters = slow || full ? consensus.membership().members().voters() : List.of();
        List<MemberId> others =
                voters.stream().filter(voter -> !voter.equals(self)).toList();
        Map<MemberId, PeerHealth.State> states = peers.poll(others);
        int quorum = voters.size() / 2 + 1;

        List<MemberId> successors = states.entrySet().stream()
                .filter(peer -> !peer.getValue().slow()
                        && (stalled != null || !peer.getValue().full()))
                .sorted(Comparator.comparing(peer -> peer.getValue().full()))
                .map(Map.Entry::getKey)
                .toList();
        boolean replaceable = (stalled != null || full) && successors.size() >= quorum;
        leftBehind = replaceable && stalled != null;
        if (full) {
            report(replaceable ? StorageFault.DISK_FULL : null);
        } else {
            report(stalled == null ? null : StorageFault.stalled(stalled));
        }
        withdraw(replaceable ? successors.getFirst() : null);

        long othersWithSpace = others.size()
                - states.values().stream().filter(PeerHealth.State::full).count();
        judgeSpace(full, !voters.isEmpty() && othersWithSpace < quorum, states.size() == others.size());
    }

    private void report(@Nullable StorageFault current) {
        if (Objects.equals(current, fault)) {
            return;
        }
        fault = current;
        if (current != null) {
            LOG.atWarn().addKeyValue("reason", current.reason()).log("the member cannot write; failing health checks");
        } else if (!diskFull.getAsBoolean()) {
            LOG.info("the member can write again");
        }
    }

    /** @param successor null if this member is to be eligible */
    private void withdraw(@Nullable MemberId successor) {
        boolean transfers =
                successor != null && !withdrawn && consensus.status().leading();
        withdrawn = successor != null;
        consensus.setEligible(!withdrawn);
        if (successor != null && transfers) {
            // If this fails, the others elect a leader when the heartbeats stop.
            var _ = consensus.transferLeadership(successor);
            LOG.atWarn()
                    .addKeyValue("reason", Objects.requireNonNull(fault).reason())
                    .addKeyValue("transferee-member-id", successor.toString())
                    .log("the leader cannot write; giving up leadership");
        }
    }

    private void judgeSpace(boolean full, boolean noMajority, boolean allPolled) {
        fullTicks = full ? fullTicks + 1 : 0;
        CompletableFuture<Boolean> previous = outOfSpace;
        if (!full) {
            outOfSpace = new CompletableFuture<>();
            previous.complete(false);
        } else if (noMajority || (allPolled && fullTicks >= TICKS_TO_SETTLE)) {
            outOfSpace = CompletableFuture.completedFuture(noMajority);
            previous.complete(noMajority);
        }
    }

    /**
     * Why a member cannot write.
     *
     * @param reason for health checks and the log
     * @param stalled true if the member is blocked, false if its disk is full, which no restart would fix
     */
    public record StorageFault(String reason, boolean stalled) {
        static final StorageFault DISK_FULL = new StorageFault("the disk is full", false);

        static StorageFault stalled(String activity) {
            return new StorageFault(activity + " is stalled", true);
        }
    }

    /** Polls the state of other members' disks. Not thread-safe. */
    static final class PeerHealth {
        private static final int SLOW = 1;
        private static final int FULL = 2;

        private final PeerQueries queries;
        private final Duration timeout;
        private final Map<MemberId, CompletableFuture<State>> requests = new HashMap<>();
        private final Map<MemberId, State> states = new HashMap<>();

        /**
         * The state of one member.
         *
         * @param slow see {@link StallDetector#isSlow}; also true if the member does not respond
         */
        record State(boolean slow, boolean full) {
            ByteBuffer encode() {
                return ByteBuffer.wrap(new byte[] {(byte) ((slow ? SLOW : 0) | (full ? FULL : 0))});
            }
        }

        PeerHealth(PeerQueries queries, Duration timeout) {
            this.queries = queries;
            this.timeout = timeout;
        }

        /**
         * Asks each peer that has no request in flight. An empty list discards what is known.
         *
         * @return the latest states; a peer is missing until its first request has ended
         */
        Map<MemberId, State> poll(List<MemberId> peers) {
            requests.keySet().retainAll(peers);
            states.keySet().retainAll(peers);
            for (MemberId peer : peers) {
                CompletableFuture<State> request = requests.get(peer);
                if (request != null && request.isDone()) {
                    states.put(peer, request.join());
                    request = null;
                }
                if (request == null) {
                    requests.put(
                            peer,
                            queries.ask(peer, PeerQueries.Topic.HEALTH, ByteBuffer.allocate(0), timeout)
                                    .handle(PeerHealth::decode));
                }
            }
            return Map.copyOf(states);
        }

        private static State decode(@Nullable ByteBuffer response, @Nullable Throwable failure) {
            if (response != null && response.hasRemaining()) {
                int flags = response.get();
                return new State((flags & SLOW) != 0, (flags & FULL) != 0);
            }
            // An older version rejects the query, which shows that it runs.
            Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
            boolean runs = cause instanceof PeerException e && e.reason() == PeerException.Reason.REFUSED;
            return new State(!runs, false);
        }
    }
}
