/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby.policy;

import static dev.nightjar.standby.policy.Millis.SECOND;

import dev.nightjar.proto.v1.SourceAddress;
import dev.nightjar.proto.v1.StandbyStatus.State;
import dev.nightjar.standby.policy.OperationResult.Failed;
import dev.nightjar.standby.policy.OperationResult.Unreachable;
import dev.nightjar.standby.policy.StandbyAction.Operation;
import dev.nightjar.standby.policy.StandbyAction.Poll;
import dev.nightjar.standby.policy.StandbyAction.Task;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The evidence on whether the source is alive, works, and continues the standby's data. It outlasts connections. */
final class SourceHealth {

    /** The source counts as lost after an interruption of this length, which is long enough for an election there. */
    private static final long LOST_AFTER = 3 * SECOND;

    /** For how long polls may fail before another member is tried. */
    private static final long POLL_TIMEOUT = 5 * SECOND;

    /** For how long the other tasks may fail while polls succeed. */
    private static final long TASK_TIMEOUT = 15 * SECOND;

    /** An older status does not show whether the backlog is still small enough for a watch. */
    private static final long MAX_STATUS_AGE = 2 * SECOND;

    /**
     * The source counts as stopped after this many refused connection attempts, a second apart. A source that is only
     * being restarted is back sooner.
     */
    private static final int STOPPED_AFTER_ATTEMPTS = 11;

    private final Map<Task, Long> failingSince = new EnumMap<>(Task.class);
    private long workedAt;

    /** The start time of the last operation that showed whether the source is alive. */
    private long triedAt = -1;

    private @Nullable List<SourceAddress> addresses;
    private int refusedAttempts;
    private @Nullable Failed failure;

    /** Whether a successful poll shows that {@link #failure} is over. If false, only streaming changes show it. */
    private boolean failureEndsWithPoll;

    /** Why the standby must halt. Never cleared. */
    private @Nullable String divergence;

    // ---- Events

    void onConnected(long startedAt, LocalState local) {
        addresses = null;
        refusedAttempts = 0;
        triedAt = startedAt;
        workedAt = local.now();
        failingSince.clear();
    }

    void onUnreachable(Unreachable result, long startedAt, LocalState local) {
        addresses = result.addresses();
        refusedAttempts = SourceAddresses.notStopped(result.addresses()).isEmpty() ? refusedAttempts + 1 : 0;
        triedAt = startedAt;
        onFailure(result.error(), true, local);
    }

    void onPolled(long startedAt, LocalState local) {
        triedAt = startedAt;
        workedAt = local.now();
        if (failureEndsWithPoll) {
            failure = null;
        }
    }

    void onStreaming() {
        failure = null;
    }

    /** While a member computes a hash, other calls to it fail even if it is healthy. */
    void onHashing(LocalState local) {
        workedAt = local.now();
        failingSince.clear();
    }

    void onSuccess(Task task) {
        failingSince.remove(task);
    }

    /**
     * Counts a transient failure of a call, and returns whether the connection may stay open. An election at the source
     * fails calls for a while, but does not interrupt the watch.
     *
     * @param forcing whether a forced promotion waits for the result
     */
    boolean tolerate(Operation operation, boolean forcing, LocalState local) {
        long now = local.now();
        return switch (operation.task()) {
            case CONTROL -> operation instanceof Poll && mayCopy(local) && !forcing && now - workedAt < POLL_TIMEOUT;
            case CHANGES -> false;
            case LEASES, PERMISSIONS, CHECKS ->
                now - failingSince.computeIfAbsent(operation.task(), _ -> now) < TASK_TIMEOUT;
        };
    }

    void onFailure(Failed error, boolean endsWithPoll, LocalState local) {
        failure = error;
        failureEndsWithPoll = endsWithPoll;
        if (error.kind() == FailureKind.DIVERGED && mayDiverge(local)) {
            divergence = error.message();
        }
    }

    // ---- Queries

    /** Returns whether the standby is neither promoted, nor halted, nor about to halt. */
    boolean mayCopy(LocalState local) {
        return !local.isPromoted() && local.state() != State.HALTED && divergence == null;
    }

    /** Returns whether the standby has data that the source must continue. */
    boolean mayDiverge(LocalState local) {
        return mayCopy(local) && local.state() != State.BOOTSTRAPPING;
    }

    @Nullable
    String divergence() {
        return divergence;
    }

    /** Returns the last failure, unless the source has worked since. */
    @Nullable
    Failed failure() {
        return failure;
    }

    /** Returns why the source counts as lost, or null. */
    @Nullable
    String causeOfLoss(LocalState local) {
        return failure != null && (failure.kind() != FailureKind.TRANSIENT || local.now() - workedAt >= LOST_AFTER)
                ? failure.message()
                : null;
    }

    boolean hasFreshStatus(LocalState local) {
        return local.now() - workedAt <= MAX_STATUS_AGE;
    }

    boolean wasTriedSince(long time) {
        return triedAt >= time;
    }

    /** Returns the last attempt to connect, if it has failed. */
    @Nullable
    List<SourceAddress> addresses() {
        return addresses;
    }

    /** Returns whether the last attempt to connect has found no sign of life. */
    boolean isSilent() {
        return addresses != null && SourceAddresses.signsOfLife(addresses).isEmpty();
    }

    /** Returns whether the last attempt to connect has found no process at any address. */
    boolean refusesConnections() {
        return refusedAttempts > 0;
    }

    boolean hasStopped() {
        return refusedAttempts >= STOPPED_AFTER_ATTEMPTS;
    }
}
