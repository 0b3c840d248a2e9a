/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.peer.PeerQueries;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a member that cannot write from being the leader.
 *
 * <p>While this member is slow or its disk is full, it polls the other voters. If it is stalled or full and the
 * healthier voters form a majority, it <em>withdraws</em>: it transfers leadership and stays ineligible until either
 * condition ends. Without such a majority no other leader could do better, so nothing changes.
 *
 * <p>A stalled leader still renews leases. Renewals would stop if it withdrew and no other member could be elected. An
 * idle voter does not notice that its own disk is stalled too, so the leader first asks the voters to probe their
 * disks.
 *
 * <p>{@link #tick} runs on a dedicated thread and never touches the disk or JRaft's locks. The getters are thread-safe.
 */
public final class Watchdog {
    private static final Logger LOG = LoggerFactory.getLogger(Watchdog.class);

    /** Two election timeouts. */
    private static final int TICKS_TO_STALL = 20;

    private static final long MIN_TICK_MILLIS = 50;

    /** Disks that fill up together do so at the same entry, which followers apply slightly later than the leader. */
    private static final int TICKS_TO_SETTLE = 3;

    private final MemberId self;
    private final Consensus consensus;
    private final PeerQueries queries;
    private final BooleanSupplier diskFull;
    private final Duration electionTimeout;
    private final Duration interval;
    private final StallDetector stalls;
    private final Map<MemberId, CompletableFuture<Health>> peerRequests = new HashMap<>();
    private final Map<MemberId, Health> peerHealth = new HashMap<>();
    private long fullTicks;
    private boolean withdrawn;
    private boolean probing;
    private volatile boolean slow;
    private volatile boolean leftBehind;
    private volatile @Nullable StorageFault fault;
    private volatile CompletableFuture<Boolean> outOfSpace = new CompletableFuture<>();

    /**
     * The reason why a member cannot write.
     *
     * @param stalled true if the member is blocked; false if its disk is full, which a restart would not fix
     */
    public record StorageFault(String reason, boolean stalled) {}

    /** The state that a member reports to its peers. A member that does not respond counts as slow. */
    private record Health(boolean slow, boolean full) {
        private static final int SLOW = 1;
        private static final int FULL = 2;

        ByteBuffer encode() {
            return ByteBuffer.wrap(new byte[] {(byte) ((slow ? SLOW : 0) | (full ? FULL : 0))});
        }

        static Health decode(@Nullable ByteBuffer response) {
            if (response != null && response.hasRemaining()) {
                int flags = response.get();
                return new Health((flags & SLOW) != 0, (flags & FULL) != 0);
            }
            return new Health(true, false);
        }
    }

    /** Creates the watchdog and starts to serve the health queries of other members. */
    Watchdog(
            MemberId self,
            Consensus consensus,
            PeerQueries queries,
            BooleanSupplier diskFull,
            Duration electionTimeout) {
        this.self = self;
        this.consensus = consensus;
        this.queries = queries;
        this.diskFull = diskFull;
        this.electionTimeout = electionTimeout;
        this.interval = Duration.ofMillis(Math.max(MIN_TICK_MILLIS, 2 * electionTimeout.toMillis() / TICKS_TO_STALL));
        this.stalls = new StallDetector(consensus.activities(), interval, TICKS_TO_STALL, StallDetector::cpuNanos);
        queries.serve(PeerQueries.Topic.HEALTH, (_, request) -> health(request.hasRemaining()));
    }

    private CompletableFuture<ByteBuffer> health(boolean probe) {
        CompletableFuture<Boolean> writable =
                probe && !slow ? consensus.probeDisk(electionTimeout) : CompletableFuture.completedFuture(!slow);
        return writable.thenApply(fast -> new Health(!fast, diskFull.getAsBoolean()).encode());
    }

    /** Returns the delay between calls of {@link #tick}. */
    Duration interval() {
        return interval;
    }

    /**
     * Returns why this member is unhealthy, or null. A full disk counts only while the cluster continues without it.
     */
    @Nullable
    StorageFault fault() {
        return fault;
    }

    /** Returns whether the cluster continues while this member applies nothing, so its view of the leader is stale. */
    boolean isLeftBehind() {
        return leftBehind;
    }

    /**
     * Completes with whether the voters that have free space are fewer than a majority. Call it only while this
     * member's disk is full; it then completes within a few ticks, or an election timeout if a peer does not respond.
     */
    CompletableFuture<Boolean> isClusterOutOfSpace() {
        return outOfSpace;
    }

    void tick() {
        String stalled = stalls.sample();
        slow = stalls.isSlow();
        boolean full = diskFull.getAsBoolean();
        List<MemberId> voters = slow || full ? consensus.membership().members().voters() : List.of();
        List<MemberId> peers =
                voters.stream().filter(voter -> !voter.equals(self)).toList();
        boolean wasProbing = probing;
        probing = stalled != null && !full && !withdrawn && consensus.status().isLeader();
        if (probing && !wasProbing) {
            peerRequests.clear();
            peerHealth.clear();
        }
        poll(peers);
        int quorum = voters.size() / 2 + 1;

        List<MemberId> successors = peerHealth.entrySet().stream()
                .filter(peer -> !peer.getValue().slow()
                        && (stalled != null || !peer.getValue().full()))
                .sorted(Comparator.comparing(peer -> peer.getValue().full()))
                .map(Map.Entry::getKey)
                .toList();
        boolean replaceable = (stalled != null || full) && successors.size() >= quorum;
        leftBehind = replaceable && stalled != null;
        if (full) {
            setFault(replaceable ? new StorageFault("the disk is full", false) : null);
        } else {
            setFault(stalled == null ? null : new StorageFault(stalled + " is stalled", true));
        }
        updateEligibility(replaceable ? successors.getFirst() : null);

        long peersWithSpace =
                peers.size() - peerHealth.values().stream().filter(Health::full).count();
        updateOutOfSpace(full, !voters.isEmpty() && peersWithSpace < quorum, peerHealth.size() == peers.size());
    }

    /** Collects finished responses and queries each peer that has no request in flight. Forgets all other members. */
    private void poll(List<MemberId> peers) {
        peerRequests.keySet().retainAll(peers);
        peerHealth.keySet().retainAll(peers);
        Duration timeout = probing ? electionTimeout.plus(electionTimeout) : electionTimeout;
        for (MemberId peer : peers) {
            CompletableFuture<Health> request = peerRequests.get(peer);
            if (request != null && request.isDone()) {
                peerHealth.put(peer, request.join());
                request = null;
            }
            if (request == null) {
                peerRequests.put(
                        peer,
                        queries.send(peer, PeerQueries.Topic.HEALTH, ByteBuffer.allocate(probing ? 1 : 0), timeout)
                                .handle((response, _) -> Health.decode(response)));
            }
        }
    }

    private void setFault(@Nullable StorageFault current) {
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

    /** Withdraws in favor of the successor, or becomes eligible again if it is null. */
    private void updateEligibility(@Nullable MemberId successor) {
        boolean shouldTransfer =
                successor != null && !withdrawn && consensus.status().isLeader();
        withdrawn = successor != null;
        consensus.setEligible(!withdrawn);
        if (successor != null && shouldTransfer) {
            // If this fails, the others elect a leader when the heartbeats stop.
            var _ = consensus.transferLeadership(successor);
            LOG.atWarn()
                    .addKeyValue("reason", Objects.requireNonNull(fault).reason())
                    .addKeyValue("transferee-member-id", successor.toString())
                    .log("the leader cannot write; giving up leadership");
        }
    }

    private void updateOutOfSpace(boolean full, boolean noMajority, boolean allPolled) {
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
}
