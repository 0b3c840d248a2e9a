/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import dev.nightjar.consensus.Activity;
import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.ConsensusStatus;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.peer.PeerQueries;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects that writes are pending and none is being committed. Reads do not reveal this, because they need only
 * heartbeats. {@link #tick} is confined to one thread; {@link #check} is thread-safe.
 */
public final class CommitMonitor {
    private static final Logger LOG = LoggerFactory.getLogger(CommitMonitor.class);

    /** Four election timeouts, counted in the watchdog's ticks so that a pause of this process is not a stall. */
    private static final int TICKS_TO_STALL = 40;

    private static final String STALLED = "writes are pending, but none is being committed";

    private final Consensus consensus;
    private final PeerQueries queries;
    private final BooleanSupplier hasPendingWrites;
    private final Duration queryTimeout;
    private long lastAppliedIndex;
    private long idleTicks;
    private volatile boolean stalled;

    /** Creates the monitor and starts to serve the queries of other members. */
    CommitMonitor(Consensus consensus, PeerQueries queries, BooleanSupplier hasPendingWrites, Duration queryTimeout) {
        this.consensus = consensus;
        this.queries = queries;
        this.hasPendingWrites = hasPendingWrites;
        this.queryTimeout = queryTimeout;
        queries.serve(
                PeerQueries.Topic.COMMIT_STALL,
                (_, _) -> CompletableFuture.completedFuture(ByteBuffer.wrap(new byte[] {(byte) (stalled ? 1 : 0)})));
    }

    void tick() {
        ConsensusStatus status = consensus.status();
        // The lack of a leader is reported separately.
        boolean waiting = status.leader() != null && hasPendingWrites.getAsBoolean();
        boolean advanced = status.appliedIndex() != lastAppliedIndex;
        lastAppliedIndex = status.appliedIndex();
        idleTicks = waiting && !advanced ? idleTicks + 1 : 0;
        if (idleTicks == TICKS_TO_STALL) {
            LOG.atWarn()
                    .addKeyValue("reason", reason(status))
                    .addKeyValue("applied-index", status.appliedIndex())
                    .log(STALLED + "; failing health checks");
        } else if (stalled && advanced) {
            LOG.info("writes are being committed again");
        }
        stalled = idleTicks >= TICKS_TO_STALL;
    }

    private String reason(ConsensusStatus status) {
        for (Activity activity : consensus.activities()) {
            if (activity.step() != null) {
                return "waiting for this member's " + activity.name();
            }
        }
        return status.isLeader()
                ? "the entries have not been acknowledged by a quorum; check the network between the members"
                        + " and the followers' disks"
                : "this member receives no committed entries from leader " + status.leader();
    }

    /**
     * Completes with an error text if this member or its leader is stalled, and otherwise with null. A leader that does
     * not respond is left to the read barrier.
     */
    public CompletableFuture<@Nullable String> check() {
        ConsensusStatus status = consensus.status();
        MemberId leader = status.leader();
        if (stalled || leader == null || status.isLeader()) {
            return CompletableFuture.completedFuture(stalled ? STALLED : null);
        }
        return queries.send(leader, PeerQueries.Topic.COMMIT_STALL, ByteBuffer.allocate(0), queryTimeout)
                .handle((response, _) ->
                        response != null && response.hasRemaining() && response.get() != 0 ? STALLED : null);
    }
}
