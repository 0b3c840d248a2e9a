/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby;

import dev.nightjar.proto.internal.StandbyState;
import dev.nightjar.proto.v1.SourceAddress;
import dev.nightjar.proto.v1.StandbyStatus;
import dev.nightjar.proto.v1.StandbyStatus.State;
import dev.nightjar.standby.StandbyAction.Command;
import dev.nightjar.standby.StandbyAction.Compact;
import dev.nightjar.standby.StandbyAction.CompareHashes;
import dev.nightjar.standby.StandbyAction.Connect;
import dev.nightjar.standby.StandbyAction.CopyLeases;
import dev.nightjar.standby.StandbyAction.CopyPasswords;
import dev.nightjar.standby.StandbyAction.CopyPermissions;
import dev.nightjar.standby.StandbyAction.Follow;
import dev.nightjar.standby.StandbyAction.Force;
import dev.nightjar.standby.StandbyAction.HashTarget;
import dev.nightjar.standby.StandbyAction.LeaseScope;
import dev.nightjar.standby.StandbyAction.LiftFence;
import dev.nightjar.standby.StandbyAction.Operation;
import dev.nightjar.standby.StandbyAction.Poll;
import dev.nightjar.standby.StandbyAction.RaiseFence;
import dev.nightjar.standby.StandbyAction.ReadChangedKeys;
import dev.nightjar.standby.StandbyAction.ReleaseLeases;
import dev.nightjar.standby.StandbyAction.Save;
import dev.nightjar.standby.StandbyAction.Settle;
import dev.nightjar.standby.StandbyAction.Task;
import dev.nightjar.standby.StandbyAction.Verify;
import dev.nightjar.standby.OperationResult.Done;
import dev.nightjar.standby.OperationResult.SourceStatus;
import dev.nightjar.standby.OperationResult.StreamEnd;
import dev.nightjar.standby.OperationResult.Verdict;
import dev.nightjar.standby.SourceCosts.Baseline;
import dev.nightjar.standby.StandbyEvent.Request;
import dev.nightjar.standby.StandbyException.Kind;
import dev.nightjar.state.cluster.StandbyRegistry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Decides what a standby's leader does during one term. {@link #decide} is a pure function: it reads no clock, does no
 * I/O, and returns the next policy instead of changing this one. Immutable once it has been returned.
 *
 * <pre>
 *   BOOTSTRAPPING → FOLLOWING ⇄ PROMOTING → PROMOTED → DETACHED
 *                       ↓                      ↑
 *                     HALTED ───── force ──────┘      force also works from FOLLOWING
 * </pre>
 *
 * <p>Each decision first records what the event has shown, and then starts whatever is missing. A transition goes through
 * the log before anything depends on it, so a new leader needs nothing from this one. All times are in milliseconds.
 */
final class StandbyPolicy implements Cloneable {

    private static final long SECOND = 1000;
    private static final long MINUTE = 60 * SECOND;
    private static final long HOUR = 60 * MINUTE;

    /**
     * The source counts as lost after an interruption of this length, which is long enough for an election at the
     * source.
     */
    private static final long LOST_AFTER = 3 * SECOND;

    /** For how long polls may fail before another member is tried. */
    private static final long POLL_TIMEOUT = 5 * SECOND;

    /** An older status does not show whether the backlog is still small enough for a watch. */
    private static final long MAX_STATUS_AGE = 2 * SECOND;

    /** For how long the other tasks may fail while polls succeed. */
    private static final long TASK_TIMEOUT = 15 * SECOND;

    /** Backoffs are reset after this long without a failure. */
    private static final long STABLE_AFTER = 10 * SECOND;

    /** A cluster that has taken over restores its fence within this time. */
    private static final long FENCE_RESTORED_WITHIN = 5 * SECOND;

    /** A call that raises a fence can take effect for this long, even if it has timed out or its leader is gone. */
    private static final long FENCE_ARRIVES_WITHIN = 30 * SECOND;

    /**
     * The source counts as stopped after this many refused connection attempts, a second apart. A source that is only
     * being restarted is back sooner.
     */
    private static final int STOPPED_AFTER_ATTEMPTS = 11;

    private static final long NEVER = Long.MAX_VALUE;

    static final String FENCED_BY_OTHER =
            "the source has a CORRUPT alarm: either it is corrupt, or another standby has fenced it and"
                    + " may have taken over. If another standby has taken over, empty this standby and let it"
                    + " follow the new cluster";

    static final String NOT_A_COPY = "this cluster has been promoted, and no longer follows its source";

    record Decision(StandbyPolicy next, List<StandbyAction> actions) {}

    private record Running(Operation operation, long since) {}

    private enum Connection {
        NONE,
        OPEN,
        /** Waiting for the operations that use the connection to end. */
        CLOSING
    }

    private enum Timer {
        SETTLE,
        CONNECT,
        POLL,
        FOLLOW,
        LEASE_TTLS,
        LEASE_LIST,
        PERMISSIONS,
        PASSWORDS,
        HASH
    }

    /** A part of an operator's request. Each is one operation. */
    private enum Step {
        CATCH_UP,
        COMPARE_HASHES,
        COPY_LEASES,
        COPY_PERMISSIONS,
        COPY_PASSWORDS,
        CATCH_UP_AGAIN,
        LOG_FENCE,
        RAISE_FENCE,
        DRAIN,
        CHECK_LEASES,
        CHECK_HASHES,
        CHECK_USERS,
        CHECK_FENCE,
        TAKE_OVER,
        CHECK_OTHER_STANDBY,
        FORCE
    }

    private static final List<Step> PLANNED_PROMOTION = List.of(
            Step.CATCH_UP,
            Step.COMPARE_HASHES,
            Step.COPY_LEASES,
            Step.COPY_PERMISSIONS,
            Step.COPY_PASSWORDS,
            Step.CATCH_UP_AGAIN,
            Step.LOG_FENCE,
            Step.RAISE_FENCE,
            Step.DRAIN,
            Step.CHECK_LEASES,
            Step.CHECK_HASHES,
            Step.CHECK_USERS,
            Step.CHECK_FENCE,
            Step.TAKE_OVER);

    private static final List<Step> HALTED_PROMOTION =
            List.of(Step.LOG_FENCE, Step.RAISE_FENCE, Step.CHECK_OTHER_STANDBY, Step.FORCE);

    private static final List<Step> VERIFICATION = List.of(Step.CATCH_UP, Step.COMPARE_HASHES);

    /** The value of {@code --standby-of}; empty without that flag. */
    private final String endpoints;

    private final long firstFence;

    private LocalState local;
    private List<StandbyAction> actions = List.of();
    private Map<Task, Running> running = new EnumMap<>(Task.class);
    private Map<Task, Long> failingSince = new EnumMap<>(Task.class);
    private Map<Timer, Long> due = new EnumMap<>(Timer.class);

    /** Whether the outcome of every command that has failed is known. */
    private boolean settled;

    // The connection.
    private Connection connection = Connection.NONE;
    private boolean etcd;
    private long workedAt;
    private long stableSince = NEVER;
    private int connectFailures;
    private int interruptions;
    private int refusals;
    private @Nullable StandbyException failure;

    /**
     * Whether a successful poll shows that {@link #failure} is over. If false, the failure is cleared only when changes
     * are streaming again.
     */
    private boolean failureEndsWithPoll;

    // What is known about the source.
    private @Nullable SourceStatus source;
    private long polledAt;
    private long revisionBeforePoll;
    private boolean mayBeFenced;
    private long fenceMayArriveUntil;
    private @Nullable Boolean fencedByOther;
    private long fencedByOtherUntil = FENCE_RESTORED_WITHIN;
    private @Nullable String divergence;
    private @Nullable String conflict;
    private long conflictRevision;
    private int refusedAttempts;

    /** The last attempt to connect, if it has failed. */
    private @Nullable List<SourceAddress> addresses;

    /** The start time of the last operation that showed whether the source is alive. */
    private long triedAt = -1;

    // Copying.
    private boolean streaming;
    private @Nullable String snapshotCause;
    private long downloadedAt;
    private int failedDownloads;
    private long authRevision = -1;
    private boolean noFollower;

    /** Whether the current event is a successful comparison. Any later, the source may have been restored again. */
    private boolean justVerified;

    /** The last poll whose revision the watch has delivered. */
    private @Nullable SourceStatus delivered;

    // The operator's request.
    private @Nullable Request request;
    private long requestedAt;
    private List<Step> steps = List.of();
    private @Nullable Task stepTask;
    private long targetRevision;
    private long targetDeadline;
    private long fencedAt = NEVER;
    private @Nullable String refusal;
    private boolean declaredStopped;
    private boolean requestedBeforePromotion;

    /** @param firstFence a random ID for the first fence, in case none has been logged */
    StandbyPolicy(String endpoints, long firstFence, LocalState local) {
        this.endpoints = endpoints;
        this.firstFence = firstFence;
        this.local = local;
        mayBeFenced = local.logged().getLastFence() != 0;
        fenceMayArriveUntil = mayBeFenced ? FENCE_ARRIVES_WITHIN : 0;
        // A leader that keeps restarting must not cause a hash or a snapshot each time.
        schedule(Timer.HASH, status().getVerifiedRevision() == 0 ? STABLE_AFTER : MINUTE);
    }

    /** Returns the next policy, and the actions to carry out in order. */
    Decision decide(StandbyEvent event, LocalState now) {
        StandbyPolicy next = copy();
        next.local = now;
        next.record(event);
        next.plan();
        return new Decision(next, List.copyOf(next.actions));
    }

    private StandbyPolicy copy() {
        try {
            var copy = (StandbyPolicy) clone();
            copy.actions = new ArrayList<>();
            copy.running = new EnumMap<>(running);
            copy.failingSince = new EnumMap<>(failingSince);
            copy.due = new EnumMap<>(due);
            return copy;
        } catch (CloneNotSupportedException e) {
            throw new AssertionError(e);
        }
    }

    // ---- Queries

    /** Returns whether the standby has been verified and copies changes as they arrive. */
    boolean isStreaming() {
        return streaming && connection == Connection.OPEN;
    }

    /** Adds what only the leader knows to a status. */
    void describe(StandbyStatus.Builder status) {
        List<SourceAddress> tried = addresses;
        if (tried != null) {
            status.addAllAddresses(tried);
            if (status.getState() == State.PROMOTED) {
                status.clearWaitingFor().addAllWaitingFor(SourceAddresses.notStopped(tried));
            }
        }
        if (source != null && isCopying()) {
            status.setVerificationWaiting(isHashWaiting(source));
            if (status.getError().isEmpty() && !streaming) {
                status.setError(describeLag(source));
            }
        }
    }

    /**
     * Describes why the standby is not streaming yet. The text is not stored as an error in the replicated state,
     * because the source is not lost, and streams that require a leader may stay open.
     */
    private String describeLag(SourceStatus current) {
        String cause = causeOfSnapshot(current);
        if (cause == null) {
            return "checking that the source's history matches the standby's data";
        }
        long wait = nextDownload(current) - now();
        if (!running.containsKey(Task.CHANGES) && wait > 0) {
            return "waiting " + Math.ceilDiv(wait, SECOND)
                    + " s to limit the load on the source; a snapshot is needed because " + cause;
        }
        return state() == State.BOOTSTRAPPING ? "" : "catching up from a snapshot, because " + cause;
    }

    private long now() {
        return local.nowMillis();
    }

    private StandbyStatus status() {
        return local.logged().getStatus();
    }

    private State state() {
        return status().getState();
    }

    private boolean isPromoted() {
        return !StandbyRegistry.isReadOnly(state());
    }

    private boolean isCopying() {
        return !isPromoted() && state() != State.HALTED && divergence == null;
    }

    private boolean isLost() {
        return failure != null && (failure.kind() != Kind.TRANSIENT || now() - workedAt >= LOST_AFTER);
    }

    private boolean isDue(Timer timer) {
        return now() >= due.getOrDefault(timer, 0L);
    }

    private void schedule(Timer timer, long delay) {
        due.put(timer, now() + delay);
    }

    // ---- Events

    private void record(StandbyEvent event) {
        justVerified = false;
        // While a member computes a hash, other calls to it fail even if it is healthy.
        if (running.values().stream().map(Running::operation).anyMatch(StandbyPolicy::isHash)) {
            workedAt = now();
            failingSince.clear();
        }
        switch (event) {
            case StandbyEvent.Tick _ -> {}
            case Request requested -> {
                request = requested;
                requestedAt = now();
                requestedBeforePromotion = !isPromoted();
            }
            case StandbyEvent.Streaming _ -> onStreaming();
            case StandbyEvent.Completed(Operation operation, OperationResult result) -> onCompleted(operation, result);
        }
    }

    private static boolean isHash(Operation operation) {
        return operation instanceof CompareHashes || (operation instanceof Verify verify && verify.byHash());
    }

    private void onStreaming() {
        if (isDownloadingChanges()) {
            downloadedAt = now();
            failedDownloads = 0;
            snapshotCause = null;
            if (source != null && SourceCosts.isSmall(source)) {
                schedule(Timer.HASH, 0);
            }
        }
        streaming = true;
        if (connection == Connection.OPEN) {
            stableSince = now();
            failure = null;
        }
    }

    private boolean isDownloadingChanges() {
        Running changes = running.get(Task.CHANGES);
        return !streaming
                && changes != null
                && changes.operation instanceof Follow follow
                && follow.snapshotTimeout() != null;
    }

    private void onCompleted(Operation operation, OperationResult result) {
        if (operation instanceof CopyPasswords || (operation instanceof Follow && isDownloadingChanges())) {
            downloadedAt = now();
            failedDownloads = result instanceof OperationResult.Failed ? failedDownloads + 1 : 0;
        }
        long since = Objects.requireNonNull(running.remove(operation.task())).since;
        reschedule(operation, now() - since);
        if (operation instanceof Follow) {
            streaming = false;
            delivered = null;
        }
        boolean isStep = operation.task() == stepTask;
        if (isStep) {
            stepTask = null;
        }
        if (result instanceof OperationResult.Failed(StandbyException error)) {
            onFailure(operation, error, isStep);
        } else if (connection != Connection.CLOSING || operation instanceof Command) {
            failingSince.remove(operation.task());
            onSuccess(operation, result, since);
            if (isStep && !steps.isEmpty()) {
                onStepCompleted(result);
            }
        }
    }

    /**
     * Schedules the next run of an operation, whether or not it has succeeded. If its cost grows with the data, the
     * delay is a multiple of its duration, so that it takes only a small share of the source's time.
     */
    private void reschedule(Operation operation, long duration) {
        if (isHash(operation)) {
            schedule(Timer.HASH, Math.clamp(300 * duration, MINUTE, HOUR));
        }
        switch (operation) {
            case Poll _ -> schedule(Timer.POLL, state() == State.HALTED && steps.isEmpty() ? 10 * SECOND : SECOND);
            case CopyLeases copy when copy.scope() == LeaseScope.UNKNOWN_TTLS -> schedule(Timer.LEASE_TTLS, SECOND);
            case CopyLeases _ -> schedule(Timer.LEASE_LIST, Math.clamp(50 * duration, 5 * SECOND, HOUR));
            // etcd logs an entry for each of these calls.
            case CopyPermissions _ -> schedule(Timer.PERMISSIONS, Math.clamp(5 * duration, 2 * SECOND, MINUTE));
            case CopyPasswords _ -> schedule(Timer.PASSWORDS, Math.clamp(60 * duration, 10 * SECOND, HOUR));
            default -> {}
        }
    }

    private void onSuccess(Operation operation, OperationResult result, long since) {
        switch (result) {
            case OperationResult.Connected connected -> {
                connection = Connection.OPEN;
                etcd = connected.etcd();
                addresses = null;
                triedAt = since;
                workedAt = now();
                connectFailures = 0;
                refusedAttempts = 0;
                stableSince = isCopying() ? NEVER : now();
                schedule(Timer.POLL, 0);
            }
            case OperationResult.Unreachable unreachable -> onUnreachable(unreachable, since);
            case SourceStatus polled -> onPolled(polled, since);
            case Verdict verdict
            when operation instanceof Verify -> {
                justVerified = verdict == Verdict.EQUAL;
                snapshotCause = justVerified ? null : "the source has compacted the revisions that would be compared";
            }
            case Verdict verdict -> noFollower = verdict == Verdict.NO_FOLLOWER;
            case StreamEnd end -> {
                schedule(Timer.FOLLOW, countInterruption());
                if (end == StreamEnd.RESPONSE_TOO_LARGE) {
                    snapshotCause = "a revision is too large for a watch";
                }
            }
            case OperationResult.AuthRevision(long revision) -> authRevision = revision;
            case OperationResult.ChangedKeys(String keys) -> recordConflict(((ReadChangedKeys) operation).lastRevision(), keys);
            case Done _, OperationResult.Failed _ -> {
                if (operation instanceof Settle) {
                    settled = true;
                } else if (operation instanceof RaiseFence || operation instanceof LiftFence) {
                    forgetStatus();
                }
            }
        }
    }

    /** Makes everything that depends on the source's status wait for a new poll. */
    private void forgetStatus() {
        source = null;
        schedule(Timer.POLL, 100);
    }

    private void onUnreachable(OperationResult.Unreachable result, long since) {
        addresses = result.addresses();
        triedAt = since;
        refusedAttempts = SourceAddresses.notStopped(result.addresses()).isEmpty() ? refusedAttempts + 1 : 0;
        setFailure(result.error(), true);
        if (SourceAddresses.hasResponded(result.addresses())) {
            scheduleConnect(
                    result.error().kind() == Kind.TRANSIENT
                            ? Math.max(SECOND / 2, countInterruption())
                            : countRefusal());
        } else if (isPromoted()) {
            interruptions = 0;
            scheduleConnect(SECOND); // a source that returns accepts writes until it is fenced
        } else {
            scheduleConnect(SourceCosts.backoff(SECOND / 2, connectFailures++, 5 * SECOND));
        }
    }

    private void scheduleConnect(long delay) {
        // Until the fence of a failed promotion is lifted, neither cluster accepts writes.
        schedule(Timer.CONNECT, mayBeFenced && !isPromoted() ? Math.min(delay, SECOND) : delay);
    }

    private void onPolled(SourceStatus polled, long since) {
        if (isCopying() && state() != State.BOOTSTRAPPING && polled.revision() < revisionBeforePoll) {
            disconnect(StandbyException.wentBack(revisionBeforePoll, polled.revision()), true);
            return;
        }
        SourceStatus previous = source;
        source = polled;
        triedAt = since;
        workedAt = now();
        if (failureEndsWithPoll) {
            failure = null;
        }
        int otherFences = Fence.others(local.logged(), polled.fences()).size();
        mayBeFenced = otherFences < polled.fences().size() || since < fenceMayArriveUntil;
        if (otherFences > 0) {
            fencedByOther = true;
            fencedByOtherUntil = now() + FENCE_RESTORED_WITHIN;
        } else if (now() >= fencedByOtherUntil) {
            fencedByOther = false;
        }
        long received = etcd ? local.receivedRevision() : local.revision();
        if (received >= polled.revision()) {
            delivered = polled;
        } else if (previous != null
                && received >= previous.revision()
                && polled.revision() - received <= SourceCosts.MAX_BACKLOG_REVISIONS) {
            delivered = previous;
        } else if (etcd && received > 0 && !SourceCosts.isBacklogSmall(polled, received, baseline())) {
            actions.add(new StandbyAction.StopWatch());
        }
    }

    private Baseline baseline() {
        return delivered != null
                ? new Baseline(delivered.usedBytes(), delivered.compactedRevision())
                : loggedBaseline();
    }

    private Baseline loggedBaseline() {
        return new Baseline(local.logged().getSourceBytes(), local.logged().getSourceCompactedRevision());
    }

    private void onFailure(Operation operation, StandbyException error, boolean isStep) {
        if (operation instanceof Connect) { // not even the addresses could be tried
            setFailure(error, true);
            schedule(Timer.CONNECT, countRefusal());
            if (request != null) {
                respond(error.getMessage());
            }
            return;
        }
        if (operation instanceof Command) {
            settled = false;
            schedule(Timer.SETTLE, operation instanceof Settle ? SECOND : 0);
        } else if (error.kind() != Kind.DIVERGED) {
            if (connection == Connection.CLOSING) {
                return; // caused by the first failure
            }
            if (isStep) {
                abort(String.valueOf(error.getMessage()));
                return;
            }
            if (error.kind() == Kind.TRANSIENT && isTolerated(operation)) {
                return;
            }
        }
        disconnect(error, operation.task() == Task.CONTROL || error.kind() == Kind.TRANSIENT);
    }

    /** An election at the source fails calls for a while, but does not interrupt the watch. */
    private boolean isTolerated(Operation operation) {
        return switch (operation.task()) {
            case CONTROL ->
                operation instanceof Poll && isCopying() && request != Request.FORCE && now() - workedAt < POLL_TIMEOUT;
            case CHANGES -> false;
            case LEASES, PERMISSIONS, CHECKS ->
                now() - failingSince.computeIfAbsent(operation.task(), _ -> now()) < TASK_TIMEOUT;
        };
    }

    private void setFailure(StandbyException error, boolean endsWithPoll) {
        failure = error;
        failureEndsWithPoll = endsWithPoll;
        if (error.kind() == Kind.DIVERGED && isCopying() && state() != State.BOOTSTRAPPING) {
            divergence = error.getMessage();
        }
    }

    private void disconnect(StandbyException error, boolean endsWithPoll) {
        setFailure(error, endsWithPoll);
        abort(String.valueOf(error.getMessage()));
        if (connection == Connection.OPEN) {
            long delay = countInterruption();
            close(String.valueOf(error.getMessage()), error.kind() == Kind.TRANSIENT ? delay : countRefusal());
        }
    }

    private void close(String cause, long reconnectDelay) {
        actions.add(new StandbyAction.Disconnect(cause));
        connection = Connection.CLOSING;
        source = null;
        authRevision = -1;
        failingSince.clear();
        scheduleConnect(reconnectDelay);
    }

    /** Returns the delay before the next attempt, which costs the source a login and a comparison. */
    private long countInterruption() {
        if (stableSince != NEVER && now() - stableSince >= STABLE_AFTER) {
            interruptions = 0;
            refusals = 0;
        }
        stableSince = NEVER;
        return SourceCosts.backoff(SECOND / 8, interruptions++, isCopying() ? 2 * MINUTE : 5 * SECOND);
    }

    /** Returns the delay after a failure that is likely to repeat, such as a wrong password. */
    private long countRefusal() {
        return SourceCosts.backoff(SECOND, refusals++, isPromoted() ? 30 * SECOND : 5 * MINUTE);
    }

    // ---- Planning

    private void plan() {
        if (connection == Connection.OPEN && isPromoted() && running.containsKey(Task.CHANGES)) {
            close("the standby has been promoted", 0);
        }
        if (connection == Connection.CLOSING && running.isEmpty()) {
            connection = Connection.NONE;
            settled = false;
        }
        if (settled && request != null) {
            planRequest();
        }
        if (settled && source != null && isCopying()) {
            planChanges(source);
            if (streaming && state() != State.PROMOTING && isDue(Timer.PERMISSIONS)) {
                start(new CopyPermissions());
            }
            if (streaming && steps.isEmpty()) {
                planPeriodicTasks(source);
            }
        }
        if (!running.containsKey(Task.CONTROL)) {
            Operation next = nextControlOperation();
            if (next != null) {
                start(next);
            }
        }
    }

    /** Starts an operation unless its task is busy, and returns whether it was started. */
    private boolean tryStart(Operation operation) {
        if (running.putIfAbsent(operation.task(), new Running(operation, now())) != null) {
            return false;
        }
        if (operation instanceof Poll) {
            polledAt = now();
            revisionBeforePoll = local.revision();
        }
        actions.add(operation);
        return true;
    }

    private void start(Operation operation) {
        var _ = tryStart(operation);
    }

    private @Nullable Operation nextControlOperation() {
        if (!settled) {
            return connection == Connection.NONE && isDue(Timer.SETTLE) ? new Settle() : null;
        }
        StandbyState next = isPromoted() ? nextPromotedState() : nextReadOnlyState();
        if (!next.equals(local.logged())) {
            return new Save(local.logged(), next);
        }
        if (mustReleaseLeases()) {
            return new ReleaseLeases();
        }
        if (state() == State.DETACHED || connection == Connection.CLOSING) {
            return null;
        }
        // A request does not wait for a backoff.
        boolean requested = request != null && refusal == null;
        if (connection == Connection.NONE) {
            return isDue(Timer.CONNECT) || (requested && !hasTriedSinceRequest()) ? new Connect() : null;
        }
        Operation needed = source == null ? null : isPromoted() ? guard(source) : maintain(source);
        return needed == null && (isDue(Timer.POLL) || (requested && polledAt < requestedAt))
                ? new Poll(isPromoted())
                : needed;
    }

    /** Returns a builder for the next state, with the fields that are updated both before and after a promotion. */
    private StandbyState.Builder nextState() {
        StandbyState.Builder next = local.logged().toBuilder();
        if (!endpoints.isEmpty() && state() != State.DETACHED) {
            next.getStatusBuilder().setSource(endpoints);
        }
        if (source != null) {
            next.clearMemberUrls().clearMembers().addAllMembers(source.members());
        }
        return next;
    }

    // ---- Before the promotion

    private StandbyState nextReadOnlyState() {
        StandbyState.Builder next = nextState();
        StandbyStatus.Builder status = next.getStatusBuilder();
        if (steps.isEmpty()) {
            status.setState(state() == State.PROMOTING ? State.FOLLOWING : state())
                    .setForced(false);
        }
        if (fencedByOther != null) {
            status.setFencedByOther(fencedByOther);
        }
        if (state() == State.HALTED) {
            return next.build();
        }
        if (divergence != null) {
            status.setState(State.HALTED).setError(divergence);
        } else if (failure != null && isLost()) {
            status.setError(String.valueOf(failure.getMessage()));
        } else if (source != null) {
            status.setError(
                    status.getFencedByOther()
                            ? FENCED_BY_OTHER
                            : local.shortage() != null ? "waiting for space: " + local.shortage() : "");
        }
        if (streaming) {
            addPosition(next);
        }
        if (source != null && next.getDownloads() > 0) {
            long delay = SourceCosts.downloadDelayMillis(source, next.getDownloads());
            boolean rested = streaming && now() - downloadedAt >= Math.max(delay, STABLE_AFTER);
            // Cap the count once the delay is at its maximum; a higher count would only take longer to decay.
            if (rested || delay == SourceCosts.downloadDelayMillis(source, next.getDownloads() - 1)) {
                next.setDownloads(next.getDownloads() - 1);
                downloadedAt = rested ? now() : downloadedAt;
            }
        }
        return next.build();
    }

    /**
     * Records the source's Raft index and size at a revision that the standby has, unless they are close to the last
     * recorded values.
     */
    private void addPosition(StandbyState.Builder next) {
        SourceStatus at = delivered;
        if (at != null
                && at.revision() <= local.revision()
                && at.raftIndex() >= next.getSourceIndex()
                && (Math.abs(at.usedBytes() - next.getSourceBytes()) >= SourceCosts.BASELINE_STEP_BYTES
                        || at.compactedRevision() != next.getSourceCompactedRevision()
                        || at.revision() - next.getSourceIndexRevision() >= SourceCosts.BATCH_REVISIONS)) {
            next.setSourceIndex(at.raftIndex())
                    .setSourceIndexRevision(at.revision())
                    .setSourceBytes(at.usedBytes())
                    .setSourceCompactedRevision(at.compactedRevision());
        }
    }

    private @Nullable Operation maintain(SourceStatus current) {
        List<Long> failed = Fence.failed(local.logged(), current.fences());
        if (!failed.isEmpty()) {
            return new LiftFence(failed.getFirst());
        }
        long compacted = current.compactedRevision();
        // A standby that is out of space does not follow, but it still compacts, because it needs the freed space.
        return isCopying()
                        && (streaming || (local.shortage() != null && !running.containsKey(Task.CHANGES)))
                        && compacted > Math.max(0, local.compactedRevision())
                        && compacted <= local.revision()
                ? new Compact(compacted)
                : null;
    }

    /** Every watch follows a comparison, because the source may have been restored since the previous one ended. */
    private void planChanges(SourceStatus current) {
        if (running.containsKey(Task.CHANGES) || !isDue(Timer.FOLLOW)) {
            return;
        }
        // Unlike changes, a snapshot that replaces the data may need less space than the standby uses now.
        boolean replaces = state() == State.BOOTSTRAPPING || current.compactedRevision() > local.revision();
        if (local.shortage() != null && !replaces) {
            return;
        }
        String cause = causeOfSnapshot(current);
        if (cause == null) {
            if (justVerified) {
                start(new Follow(null));
            } else if (now() - workedAt <= MAX_STATUS_AGE) {
                start(new Verify(SourceCosts.isSmall(current)));
            }
        } else if (now() >= nextDownload(current)) {
            snapshotCause = cause;
            start(new Follow(SourceCosts.downloadTimeout(current, failedDownloads)));
        }
    }

    /** Returns why the standby cannot watch from its own revision, or null. */
    private @Nullable String causeOfSnapshot(SourceStatus current) {
        if (state() == State.BOOTSTRAPPING) {
            return "the standby has no data yet";
        }
        if (snapshotCause != null) {
            return snapshotCause;
        }
        if (current.compactedRevision() > local.revision()) {
            return "the source has compacted revisions that the standby lacks";
        }
        return etcd && !SourceCosts.isBacklogSmall(current, local.revision(), loggedBaseline())
                ? "a watch of the " + (current.revision() - local.revision())
                        + " missing revisions would slow down the source"
                : null;
    }

    private long nextDownload(SourceStatus current) {
        return downloadedAt
                + SourceCosts.downloadDelayMillis(current, local.logged().getDownloads());
    }

    private void planPeriodicTasks(SourceStatus current) {
        if (isDue(Timer.LEASE_LIST)) {
            start(new CopyLeases(LeaseScope.LIST, true));
        } else if (local.unknownTtls() > 0 && isDue(Timer.LEASE_TTLS)) {
            start(new CopyLeases(LeaseScope.UNKNOWN_TTLS, true));
        }
        if (needsPasswords() && isDue(Timer.PASSWORDS) && now() >= nextDownload(current)) {
            start(new CopyPasswords(SourceCosts.downloadTimeout(current, failedDownloads)));
        } else if (isDue(Timer.HASH) && !(pausesWrites(current) && hasOneVoter(current))) {
            start(new CompareHashes(harmlessHashTarget(current)));
        }
    }

    /**
     * Any change of the auth revision requires a copy of the passwords, because the API does not tell whether a
     * password was changed.
     */
    private boolean needsPasswords() {
        return authRevision >= 0 && authRevision != local.logged().getPasswordRevision();
    }

    private boolean pausesWrites(SourceStatus current) {
        return etcd && !SourceCosts.isSmall(current);
    }

    private static boolean hasOneVoter(SourceStatus current) {
        return current.members().stream()
                        .filter(member -> !member.getIsLearner())
                        .count()
                <= 1;
    }

    private HashTarget harmlessHashTarget(SourceStatus current) {
        return pausesWrites(current) ? HashTarget.FOLLOWER_ONLY : HashTarget.FOLLOWER_IF_POSSIBLE;
    }

    private boolean isHashWaiting(SourceStatus current) {
        return pausesWrites(current) && (hasOneVoter(current) || noFollower);
    }

    // ---- Requests

    private boolean hasTriedSinceRequest() {
        return triedAt >= requestedAt;
    }

    private void planRequest() {
        if (isPromoted()) {
            planRequestAfterPromotion();
        } else if (refusal != null) {
            respondOnceUndone(refusal);
        } else {
            if (steps.isEmpty()) {
                beginRequest();
            }
            if (!steps.isEmpty() && stepTask == null) {
                planStep(steps.getFirst());
            }
        }
    }

    private void respond(@Nullable String error) {
        long pause = error == null && fencedAt != NEVER ? now() - fencedAt : 0;
        actions.add(new StandbyAction.Respond(error, Duration.ofMillis(pause)));
        request = null;
        refusal = null;
        steps = List.of();
        stepTask = null;
        fencedAt = NEVER;
    }

    private void beginRequest() {
        targetRevision = 0;
        if (state() == State.PROMOTING || status().getForced() || (divergence != null && state() != State.HALTED)) {
            return; // waits for the log
        }
        if (state() == State.BOOTSTRAPPING) {
            respond("the standby has not copied its source yet");
        } else if (request == Request.FORCE) {
            beginForcedPromotion();
        } else if (state() == State.HALTED) {
            respond("the standby has halted, and can only be promoted with --force: " + status().getError());
        } else if (local.shortage() != null) {
            respond("the standby is not following, and would be unable to accept writes: " + local.shortage());
        } else if (source != null) {
            steps = request == Request.VERIFY ? VERIFICATION : PLANNED_PROMOTION;
        } else if (connection != Connection.OPEN && failure != null && isLost() && hasTriedSinceRequest()) {
            respond("the standby is not following: " + failure.getMessage()
                    + (request == Request.PROMOTE ? ". Use --force only if the source is lost" : ""));
        }
    }

    private void beginForcedPromotion() {
        if (!hasTriedSinceRequest() || running.containsKey(Task.CONTROL)) {
            return;
        }
        if (addresses == null && state() != State.HALTED) {
            respond(
                    status().getFencedByOther()
                            ? FENCED_BY_OTHER
                            : "the source is available; promote without --force, because a forced promotion would lose the"
                                    + " source's latest changes");
        } else if (addresses == null) {
            steps = HALTED_PROMOTION;
            if (connection != Connection.OPEN) {
                abort("the connection to the source was lost");
            }
        } else if (SourceAddresses.signsOfLife(addresses).isEmpty()) {
            steps = List.of(Step.FORCE);
        } else {
            respond("the source may still accept writes, so stop it first: " + describeSignsOfLife(addresses));
        }
    }

    private static String describeSignsOfLife(List<SourceAddress> tried) {
        return SourceAddresses.describe(SourceAddresses.signsOfLife(tried))
                + ". If such an address belongs to a proxy or another program, stop that program, or block the"
                + " standby's access to the address";
    }

    private void planStep(Step step) {
        if (targetRevision > 0 && (!streaming || local.revision() < targetRevision)) {
            if (now() > targetDeadline) {
                abort("the standby has not reached revision " + targetRevision + " in time");
            } else if (step == Step.TAKE_OVER) {
                steps = List.of(Step.CHECK_FENCE, Step.TAKE_OVER); // the fence may be removed during the wait
            }
        } else if (step == Step.COPY_PASSWORDS && !needsPasswords()) {
            steps = steps.subList(1, steps.size());
            planStep(steps.getFirst());
        } else {
            Operation operation = operationOf(step);
            if (operation != null && tryStart(operation)) {
                stepTask = operation.task();
                if (step == Step.RAISE_FENCE) {
                    fencedAt = now();
                    mayBeFenced = true;
                    fenceMayArriveUntil = now() + FENCE_ARRIVES_WITHIN;
                }
            }
        }
    }

    /** Returns null if the step needs the source's status, which is currently unknown. */
    private @Nullable Operation operationOf(Step step) {
        return switch (step) {
            case CATCH_UP, CATCH_UP_AGAIN, DRAIN, CHECK_OTHER_STANDBY -> new Poll(false);
            case COMPARE_HASHES ->
                source == null
                        ? null
                        : new CompareHashes(
                                request == Request.VERIFY
                                        ? HashTarget.FOLLOWER_IF_POSSIBLE
                                        : harmlessHashTarget(source));
            case COPY_LEASES -> new CopyLeases(LeaseScope.LIST_AND_ALL_TTLS, true);
            case COPY_PERMISSIONS, CHECK_USERS -> new CopyPermissions();
            case COPY_PASSWORDS ->
                source == null ? null : new CopyPasswords(SourceCosts.downloadTimeout(source, failedDownloads));
            case LOG_FENCE -> {
                StandbyState.Builder next = Fence.allocate(nextState(), firstFence);
                if (state() == State.HALTED) {
                    next.getStatusBuilder().setForced(true);
                } else {
                    next.getStatusBuilder().setState(State.PROMOTING);
                }
                yield new Save(local.logged(), next.build());
            }
            case RAISE_FENCE -> new RaiseFence(local.logged().getLastFence());
            case CHECK_LEASES -> new CopyLeases(LeaseScope.LIST, false);
            case CHECK_HASHES -> new CompareHashes(HashTarget.CONNECTED_MEMBER);
            case CHECK_FENCE -> new Poll(true);
            case TAKE_OVER -> new Save(local.logged(), promoted(nextState(), targetRevision));
            case FORCE -> {
                StandbyState.Builder next = fencedAt == NEVER ? Fence.allocate(nextState(), firstFence) : nextState();
                next.getStatusBuilder().setForced(true);
                yield new Force(promoted(next, local.revision()));
            }
        };
    }

    private StandbyState promoted(StandbyState.Builder next, long revision) {
        next.getStatusBuilder()
                .setState(State.PROMOTED)
                .setFenced(fencedAt != NEVER)
                .setPromotedRevision(revision)
                .clearFencedByOther()
                .clearError();
        return next.build();
    }

    private void onStepCompleted(OperationResult result) {
        Step step = steps.getFirst();
        if (result == Done.INCOMPLETE && (step == Step.LOG_FENCE || step == Step.TAKE_OVER)) {
            return; // the state has changed meanwhile, so the step is repeated
        }
        String error = result instanceof SourceStatus polled ? checkPoll(step, polled) : checkCopy(step, result);
        if (error != null) {
            abort(error);
            return;
        }
        steps = steps.subList(1, steps.size());
        if (steps.isEmpty() && request == Request.VERIFY) {
            respond(null);
        }
    }

    /** Returns why a request cannot continue, or null. Sets the revision that the next step needs. */
    private @Nullable String checkPoll(Step step, SourceStatus polled) {
        List<Long> others = Fence.others(local.logged(), polled.fences());
        if (step == Step.CHECK_OTHER_STANDBY) {
            // An alarm with the ID of a member reports corruption, which is a reason to leave the source.
            boolean corrupt =
                    others.stream().allMatch(id -> polled.members().stream().anyMatch(member -> member.getID() == id));
            return corrupt ? null : "another standby has fenced the source, and may have taken over";
        }
        if (!others.isEmpty() && request != Request.VERIFY) {
            return FENCED_BY_OTHER;
        }
        if (step == Step.CHECK_FENCE) {
            return polled.acceptsWrites() || polled.revision() != targetRevision
                    ? "the source's fence (its CORRUPT alarm) was removed during the promotion"
                    : null;
        }
        targetRevision = polled.revision();
        // Writes pause for as long as the standby lags when the fence is raised.
        targetDeadline = now() + (step == Step.CATCH_UP ? MINUTE : step == Step.DRAIN ? 30 * SECOND : 5 * SECOND);
        return null;
    }

    private @Nullable String checkCopy(Step step, OperationResult result) {
        if (step == Step.CHECK_LEASES && result != Done.COMPLETE) {
            return "the source's leases have changed although it was fenced";
        }
        if (step == Step.CHECK_USERS && needsPasswords()) {
            return "the source's users or roles have changed during the promotion";
        }
        boolean mustBeEqual = step == Step.CHECK_HASHES || request == Request.VERIFY;
        return mustBeEqual && result instanceof Verdict && result != Verdict.EQUAL
                ? "the hashes could not be compared, because the source has just compacted its history"
                : null;
    }

    private void abort(String reason) {
        if (!steps.isEmpty()) {
            steps = List.of();
            stepTask = null;
            refusal = reason;
            if (connection == Connection.OPEN) {
                forgetStatus();
            }
        }
    }

    /** Responds when the failure is in the log, and the fence has been lifted or the source is unreachable. */
    private void respondOnceUndone(String reason) {
        boolean logged =
                state() != State.PROMOTING && !status().getForced() && (divergence == null || state() == State.HALTED);
        boolean lifted = fencedAt == NEVER
                || (source != null
                        && Fence.failed(local.logged(), source.fences()).isEmpty());
        if (!logged || running.containsKey(Task.CONTROL)) {
            return;
        }
        if (lifted) {
            respond(request == Request.VERIFY ? reason : "the promotion was undone: " + reason);
        } else if (connection != Connection.OPEN) {
            respond("the promotion has failed, and the source may stay fenced until it is available again: " + reason);
        }
    }

    // ---- After the promotion

    private void planRequestAfterPromotion() {
        if (request == Request.VERIFY) {
            respond(NOT_A_COPY);
        } else if (request != Request.FORCE
                || requestedBeforePromotion
                || state() == State.DETACHED
                || !status().getFenced()) {
            if (stepTask == null && !mustReleaseLeases()) {
                respond(null);
            }
        } else if (hasTriedSinceRequest() && !declaredStopped) {
            String running = "the standby has been promoted, and the source is still running; stop it";
            if (addresses == null) {
                respond(running);
            } else if (!SourceAddresses.signsOfLife(addresses).isEmpty()) {
                respond(running + ": " + describeSignsOfLife(addresses));
            } else {
                declaredStopped = true;
            }
        }
    }

    private StandbyState nextPromotedState() {
        StandbyState.Builder next = nextState();
        StandbyStatus.Builder status = next.getStatusBuilder();
        if (conflict != null) {
            status.setConflict(conflict).setSourceRevision(conflictRevision);
        }
        if (state() == State.DETACHED) {
            return next.build();
        }
        if (source != null && source.revision() < lastSharedRevision()) {
            next.setLowerSourceRevision(source.revision());
        }
        // A source that was lost before it could be fenced may come back, so it is monitored until --standby-of is
        // removed.
        boolean stopped = status.getFenced()
                ? declaredStopped || refusedAttempts >= STOPPED_AFTER_ATTEMPTS
                : endpoints.isEmpty() && local.heldLeases() == 0;
        if (stopped) {
            status.setState(State.DETACHED).clearError();
        } else if (source != null && !source.acceptsWrites()) {
            status.setFenced(true).clearError();
        } else if (failure != null) {
            status.setError(refusedAttempts > 0 ? "" : String.valueOf(failure.getMessage()));
        }
        return next.build();
    }

    /**
     * Leases are held until the source is stopped or lost. A running source renews its leases even if it is fenced, so
     * their holders would otherwise keep locks that have expired here.
     */
    private boolean mustReleaseLeases() {
        boolean lost = state() == State.PROMOTED
                && !status().getFenced()
                && addresses != null
                && SourceAddresses.signsOfLife(addresses).isEmpty();
        return local.heldLeases() > 0 && (lost || state() == State.DETACHED);
    }

    /** Keeps the source fenced, and reports any writes that it has accepted since the promotion. */
    private @Nullable Operation guard(SourceStatus current) {
        if (current.acceptsWrites()) {
            return new RaiseFence(local.logged().getLastFence());
        }
        long promoted = lastSharedRevision();
        long reported = status().getConflict().isEmpty() ? promoted : status().getSourceRevision();
        if (current.revision() <= reported) {
            return null;
        }
        if (!etcd || SourceCosts.isBacklogSmall(current, promoted, loggedBaseline())) {
            return new ReadChangedKeys(promoted, current.revision(), SourceCosts.isSmall(current));
        }
        recordConflict(current.revision(), ChangedKeys.TOO_MUCH_DATA);
        return null;
    }

    /**
     * Returns the revision after which the source's writes conflict. It is below the revision of the promotion if the
     * source has since gone back to an earlier revision, because it was restored or emptied.
     */
    private long lastSharedRevision() {
        long lower = local.logged().getLowerSourceRevision();
        return lower > 0 ? lower : status().getPromotedRevision();
    }

    private void recordConflict(long revision, String keys) {
        conflictRevision = revision;
        conflict = "this cluster lacks the source's revisions " + (lastSharedRevision() + 1) + " to " + revision
                + ", which changed " + keys;
    }
}
