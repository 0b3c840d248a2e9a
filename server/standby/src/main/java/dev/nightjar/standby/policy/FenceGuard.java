/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby.policy;

import static dev.nightjar.standby.policy.Millis.SECOND;

import dev.nightjar.proto.internal.StandbyState;
import dev.nightjar.proto.v1.StandbyStatus;
import dev.nightjar.proto.v1.StandbyStatus.State;
import dev.nightjar.standby.policy.OperationResult.ChangedKeys;
import dev.nightjar.standby.policy.OperationResult.Failed;
import dev.nightjar.standby.policy.OperationResult.SourceStatus;
import dev.nightjar.standby.policy.StandbyAction.LiftFence;
import dev.nightjar.standby.policy.StandbyAction.Operation;
import dev.nightjar.standby.policy.StandbyAction.RaiseFence;
import dev.nightjar.standby.policy.StandbyAction.ReadChangedKeys;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The state machine of the standby's fence. Before a promotion, it lifts the fences of failed attempts and reports those
 * of other standbys. Afterwards, it keeps the source fenced, reports writes that the source has accepted nevertheless,
 * and detaches from the source once that has stopped.
 *
 * <pre>
 * From                   To               When
 * (start)                Unfenced         the log has no fence; otherwise MaybeFenced
 * Unfenced               MaybeFenced      a fence is being raised, or a poll lists one of this standby
 * MaybeFenced            Unfenced         a poll lists none, and started too late for one to be in flight
 * Unfenced, MaybeFenced  Guarding         the log shows the promotion
 * Guarding, Conflicting  Conflicting      the source has revisions that this cluster lacks
 * Guarding, Conflicting  DeclaredStopped  an operator forces it, and the fenced source shows no sign of life
 * </pre>
 */
final class FenceGuard {

    /** A cluster that has taken over restores its fence within this time. */
    private static final long FENCE_RESTORED_WITHIN = 5 * SECOND;

    /** A call that raises a fence can take effect for this long, even if it has timed out or its leader is gone. */
    private static final long FENCE_ARRIVES_WITHIN = 30 * SECOND;

    private sealed interface FenceState {}

    private record Unfenced() implements FenceState {}

    private record MaybeFenced(long inFlightUntil) implements FenceState {}

    private record Guarding() implements FenceState {}

    private record Conflicting(long sourceRevision, String description) implements FenceState {}

    private record DeclaredStopped() implements FenceState {}

    private final long firstFence;
    private final boolean hasEndpoints;
    private final SourceHealth health;

    private FenceState state;

    /** Whether the source has an alarm that is not from this standby; null until the polls have shown it. */
    private @Nullable Boolean fencedByOther;

    private long fencedByOtherUntil = FENCE_RESTORED_WITHIN;

    /**
     * @param firstFence a random ID for the first fence, in case none has been logged
     * @param hasEndpoints whether this member runs with {@code --standby-of}
     */
    FenceGuard(long firstFence, boolean hasEndpoints, SourceHealth health, LocalState local) {
        this.firstFence = firstFence;
        this.hasEndpoints = hasEndpoints;
        this.health = health;
        state = local.logged().getLastFence() == 0 ? new Unfenced() : new MaybeFenced(FENCE_ARRIVES_WITHIN);
    }

    /** Returns whether the source may be fenced although this cluster has not taken over. */
    boolean isMaybeFenced() {
        return state instanceof MaybeFenced;
    }

    boolean isDeclaredStopped() {
        return state instanceof DeclaredStopped;
    }

    /** Adds the ID of the next fence to a state. */
    StandbyState.Builder allocate(StandbyState.Builder next) {
        return LoggedFences.allocate(next, firstFence);
    }

    // ---- Transitions

    void noticePromotion(LocalState local) {
        if (local.isPromoted() && (state instanceof Unfenced || state instanceof MaybeFenced)) {
            state = new Guarding();
        }
    }

    void onRaising(LocalState local) {
        state = new MaybeFenced(local.now() + FENCE_ARRIVES_WITHIN);
    }

    void onPolled(SourceStatus polled, long startedAt, LocalState local) {
        int others = LoggedFences.others(local.logged(), polled.fences()).size();
        boolean listsOwn = others < polled.fences().size();
        if (state instanceof Unfenced && listsOwn) {
            state = new MaybeFenced(0);
        } else if (state instanceof MaybeFenced(long inFlightUntil) && !listsOwn && startedAt >= inFlightUntil) {
            state = new Unfenced();
        }
        if (others > 0) {
            fencedByOther = true;
            fencedByOtherUntil = local.now() + FENCE_RESTORED_WITHIN;
        } else if (local.now() >= fencedByOtherUntil) {
            fencedByOther = false;
        }
    }

    void onConflict(long sourceRevision, String keys, LocalState local) {
        state = new Conflicting(
                sourceRevision,
                "this cluster lacks the source's revisions " + (lastSharedRevision(local) + 1) + " to " + sourceRevision
                        + ", which changed " + keys);
    }

    /** Any conflict is in the log by now, because logging it precedes the attempt that found the source silent. */
    void declareStopped() {
        state = new DeclaredStopped();
    }

    // ---- Before the promotion

    void addOtherFence(StandbyStatus.Builder status) {
        if (fencedByOther != null) {
            status.setFencedByOther(fencedByOther);
        }
    }

    /** Returns the operation that lifts the fence of a failed attempt, or null if the source has no such fence. */
    static @Nullable Operation liftFailedFence(SourceStatus source, LocalState local) {
        List<Long> failed = LoggedFences.failed(local.logged(), source.fences());
        return failed.isEmpty() ? null : new LiftFence(failed.getFirst());
    }

    // ---- After the promotion

    /** Returns the operation that restores the fence or reads the keys of a new conflict, or null. */
    @Nullable
    Operation guard(SourceStatus source, boolean etcd, LocalState local) {
        if (source.acceptsWrites()) {
            return new RaiseFence(local.logged().getLastFence());
        }
        long shared = lastSharedRevision(local);
        long reported =
                local.status().getConflict().isEmpty() ? shared : local.status().getSourceRevision();
        if (source.revision() <= reported) {
            return null;
        }
        if (!etcd || SourceCosts.isBacklogSmall(source, shared, local.baseline())) {
            return new ReadChangedKeys(shared, source.revision(), SourceCosts.isSmall(source));
        }
        onConflict(source.revision(), ChangedKeys.TOO_MUCH_DATA, local);
        return null;
    }

    /** Updates the replicated state of a promoted standby. */
    void update(StandbyState.Builder next, @Nullable SourceStatus source, LocalState local) {
        StandbyStatus.Builder status = next.getStatusBuilder();
        if (state instanceof Conflicting(long sourceRevision, String description)) {
            status.setConflict(description).setSourceRevision(sourceRevision);
        }
        if (local.state() == State.DETACHED) {
            return;
        }
        if (source != null && source.revision() < lastSharedRevision(local)) {
            next.setLowerSourceRevision(source.revision());
        }
        // A source that was lost before it could be fenced may come back, so it is monitored until --standby-of is
        // removed.
        boolean stopped = status.getFenced()
                ? state instanceof DeclaredStopped || health.hasStopped()
                : !hasEndpoints && local.heldLeases() == 0;
        Failed failure = health.failure();
        if (stopped) {
            status.setState(State.DETACHED).clearError();
        } else if (source != null && !source.acceptsWrites()) {
            status.setFenced(true).clearError();
        } else if (failure != null) {
            status.setError(health.refusesConnections() ? "" : failure.message());
        }
    }

    /**
     * Leases are held until the source is stopped or lost. A running source renews its leases even if it is fenced, so
     * their holders would otherwise keep locks that have expired here.
     */
    boolean mustReleaseLeases(LocalState local) {
        boolean lost = local.state() == State.PROMOTED && !local.status().getFenced() && health.isSilent();
        return local.heldLeases() > 0 && (lost || local.state() == State.DETACHED);
    }

    /**
     * Returns the revision after which the source's writes conflict. It is below the revision of the promotion if the
     * source has since gone back to an earlier revision, because it was restored or emptied.
     */
    private static long lastSharedRevision(LocalState local) {
        long lower = local.logged().getLowerSourceRevision();
        return lower > 0 ? lower : local.status().getPromotedRevision();
    }
}
