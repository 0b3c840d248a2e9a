/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby.policy;

import dev.nightjar.proto.internal.StandbyState;
import dev.nightjar.proto.v1.StandbyStatus;
import dev.nightjar.proto.v1.StandbyStatus.State;
import dev.nightjar.standby.policy.OperationResult.AuthRevision;
import dev.nightjar.standby.policy.OperationResult.ChangedKeys;
import dev.nightjar.standby.policy.OperationResult.Connected;
import dev.nightjar.standby.policy.OperationResult.Done;
import dev.nightjar.standby.policy.OperationResult.Failed;
import dev.nightjar.standby.policy.OperationResult.SourceStatus;
import dev.nightjar.standby.policy.OperationResult.StreamEnd;
import dev.nightjar.standby.policy.OperationResult.Unreachable;
import dev.nightjar.standby.policy.OperationResult.Verdict;
import dev.nightjar.standby.policy.StandbyAction.Command;
import dev.nightjar.standby.policy.StandbyAction.Compact;
import dev.nightjar.standby.policy.StandbyAction.Connect;
import dev.nightjar.standby.policy.StandbyAction.LiftFence;
import dev.nightjar.standby.policy.StandbyAction.Operation;
import dev.nightjar.standby.policy.StandbyAction.Poll;
import dev.nightjar.standby.policy.StandbyAction.RaiseFence;
import dev.nightjar.standby.policy.StandbyAction.ReadChangedKeys;
import dev.nightjar.standby.policy.StandbyAction.ReleaseLeases;
import dev.nightjar.standby.policy.StandbyAction.Save;
import dev.nightjar.standby.policy.StandbyAction.Settle;
import dev.nightjar.standby.policy.StandbyAction.Task;
import dev.nightjar.standby.policy.StandbyAction.Verify;
import dev.nightjar.standby.policy.StandbyEvent.Request;
import dev.nightjar.standby.policy.TaskTable.Started;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Decides what a standby's leader does during one term. The decisions depend only on the arguments: the policy reads no
 * clock and does no I/O. Not thread-safe.
 *
 * <pre>
 *   BOOTSTRAPPING → FOLLOWING ⇄ PROMOTING → PROMOTED → DETACHED
 *                       ↓                      ↑
 *                     HALTED ───── force ──────┘      force also works from FOLLOWING
 * </pre>
 *
 * <p>These states are replicated. A transition goes through the log before anything depends on it, so a new leader needs
 * nothing from this one. Within a term, four state machines hold the rest: {@link SourceConnection}, {@link ChangeCopier},
 * {@link Promotion} and {@link FenceGuard}. Each decision first tells them what the event has shown, and then {@link
 * #plan} starts whatever is missing.
 */
public final class StandbyPolicy {

    /** @param actions to be carried out in order */
    public record Decision(List<StandbyAction> actions, LeaderStatus status) {}

    private final TaskTable tasks = new TaskTable();
    private final SourceHealth health = new SourceHealth();
    private final ReconnectBackoff backoff = new ReconnectBackoff(health);
    private final DownloadThrottle downloads = new DownloadThrottle();
    private final ChangeCopier copier = new ChangeCopier(tasks, health, downloads);
    private final SyncSchedule sync;
    private final FenceGuard fence;
    private final SourceConnection connection;
    private final Promotion promotion;

    /**
     * @param endpoints the value of {@code --standby-of}; empty without that flag
     * @param firstFence a random ID for the first fence, in case none has been logged
     */
    public StandbyPolicy(String endpoints, long firstFence, LocalState local) {
        sync = new SyncSchedule(tasks, downloads, local);
        fence = new FenceGuard(firstFence, !endpoints.isEmpty(), health, local);
        connection = new SourceConnection(endpoints, tasks, health, fence::isMaybeFenced);
        promotion = new Promotion(tasks, health, connection, sync, fence);
    }

    public Decision decide(StandbyEvent event, LocalState local) {
        copier.expireVerification();
        fence.noticePromotion(local);
        if (tasks.isHashing()) {
            health.onHashing(local);
        }
        switch (event) {
            case StandbyEvent.Tick _ -> {}
            case Request request -> promotion.onRequest(request, local);
            case StandbyEvent.Streaming _ -> onStreaming(local);
            case StandbyEvent.Completed(Operation operation, OperationResult result) ->
                onCompleted(tasks.finish(operation), result, local);
        }
        plan(local);
        return new Decision(tasks.takeActions(), status(local));
    }

    private LeaderStatus status(LocalState local) {
        SourceStatus source = connection.status();
        boolean streaming = copier.isStreaming() && connection.isOpen();
        if (source == null || !health.mayCopy(local)) {
            return new LeaderStatus(streaming, health.addresses(), false, "");
        }
        boolean etcd = connection.isEtcd();
        return new LeaderStatus(
                streaming,
                health.addresses(),
                sync.isHashWaiting(source, etcd),
                copier.describeLag(source, etcd, local));
    }

    // ---- Priorities

    /** Offers the free tasks to the operator's request, then to the copying, and then to the control operations. */
    private void plan(LocalState local) {
        if (connection.isOpen() && local.isPromoted() && tasks.isBusy(Task.CHANGES)) {
            connection.close("the standby has been promoted", 0, local);
        }
        connection.finishClosing(local);
        if (connection.isSettled()) {
            promotion.plan(copier.isStreaming(), local);
        }
        SourceStatus source = connection.status();
        if (source != null && health.mayCopy(local)) {
            copier.plan(source, connection.isEtcd(), local);
            if (copier.isStreaming()) {
                sync.plan(source, connection.isEtcd(), promotion.isRunning(), local);
            }
        }
        Operation control = tasks.isBusy(Task.CONTROL) ? null : nextControlOperation(source, local);
        if (control != null) {
            tasks.start(control, local);
        }
    }

    /** Returns the first that is needed of: settling, logging, releasing leases, fencing, compacting, and a contact. */
    private @Nullable Operation nextControlOperation(@Nullable SourceStatus source, LocalState local) {
        if (!connection.isSettled()) {
            return connection.nextOperation(promotion.contactSince(), local);
        }
        StandbyState.Builder next = connection.nextState(local);
        if (local.isPromoted()) {
            fence.update(next, source, local);
        } else {
            updateReadOnlyState(next, source, local);
        }
        if (!next.build().equals(local.logged())) {
            return new Save(local.logged(), next.build());
        }
        if (fence.mustReleaseLeases(local)) {
            return new ReleaseLeases();
        }
        if (local.state() == State.DETACHED) {
            return null;
        }
        if (source != null) {
            Operation fencing = local.isPromoted()
                    ? fence.guard(source, connection.isEtcd(), local)
                    : FenceGuard.liftFailedFence(source, local);
            if (fencing != null) {
                return fencing;
            }
            if (health.mayCopy(local) && copier.mustCompact(source, local)) {
                return new Compact(source.compactedRevision());
            }
        }
        return connection.nextOperation(promotion.contactSince(), local);
    }

    private void updateReadOnlyState(StandbyState.Builder next, @Nullable SourceStatus source, LocalState local) {
        StandbyStatus.Builder status = next.getStatusBuilder();
        promotion.endFailedAttempt(status);
        fence.addOtherFence(status);
        if (local.state() == State.HALTED) {
            return;
        }
        String divergence = health.divergence();
        String loss = health.causeOfLoss(local);
        if (divergence != null) {
            status.setState(State.HALTED).setError(divergence);
        } else if (loss != null) {
            status.setError(loss);
        } else if (source != null && status.getFencedByOther()) {
            status.setError(LoggedFences.FENCED_BY_OTHER);
        } else if (source != null) {
            status.setError(local.shortage() == null ? "" : "waiting for space: " + local.shortage());
        }
        copier.addPosition(next, local);
        if (source != null) {
            downloads.decay(next, source, copier.isStreaming(), local);
        }
    }

    // ---- Events

    private void onStreaming(LocalState local) {
        if (copier.isDownloading()) {
            sync.onSnapshotLoaded(connection.status(), local);
        }
        copier.onStreaming(local);
        if (connection.isOpen()) {
            backoff.onStreaming(local);
            health.onStreaming();
        }
    }

    private void onCompleted(Started started, OperationResult result, LocalState local) {
        Operation operation = started.operation();
        sync.onEnded(started, result instanceof Failed, local);
        if (operation.task() == Task.CHANGES) {
            copier.onEnded(result instanceof Failed, local);
        } else if (operation instanceof Poll) {
            connection.onPollEnded(started.at(), promotion.isRunning(), local);
        }
        // The calls of a closing connection fail because it closes, and their results are out of date.
        boolean stale = connection.isClosing() && !(operation instanceof Command);
        if (result instanceof Failed failure) {
            if (!stale || failure.kind() == FailureKind.DIVERGED) {
                onFailure(operation, failure, local);
            }
        } else if (!stale) {
            health.onSuccess(operation.task());
            onResult(started, result, local);
            if (promotion.isStep(operation)) {
                promotion.onStepEnded(operation, result, local);
            }
        }
    }

    private void onResult(Started started, OperationResult result, LocalState local) {
        Operation operation = started.operation();
        switch (result) {
            case Connected(boolean etcd) -> {
                connection.onConnected(etcd, local);
                health.onConnected(started.at(), local);
                backoff.onConnected(local);
                sync.onConnected();
            }
            case Unreachable unreachable -> {
                health.onUnreachable(unreachable, started.at(), local);
                connection.onUnreachable(backoff.countUnreachable(unreachable, local), local);
            }
            case SourceStatus polled
            when polled.revision() < started.revision() && health.mayDiverge(local) ->
                disconnect(Failed.wentBack(started.revision(), polled.revision()), true, local);
            case SourceStatus polled -> {
                copier.onPolled(polled, connection.status(), connection.isEtcd(), local);
                connection.onPolled(polled);
                health.onPolled(started.at(), local);
                fence.onPolled(polled, started.at(), local);
            }
            case Verdict verdict when operation instanceof Verify -> copier.onVerdict(verdict);
            case Verdict verdict -> sync.onVerdict(verdict);
            case StreamEnd end -> copier.onStreamEnd(end, backoff.countInterruption(local), local);
            case AuthRevision(long revision) -> sync.onAuthRevision(revision);
            case ChangedKeys(String keys) ->
                fence.onConflict(((ReadChangedKeys) operation).lastRevision(), keys, local);
            case Done _, Failed _ -> {
                if (operation instanceof Settle) {
                    connection.onSettled();
                } else if (operation instanceof RaiseFence || operation instanceof LiftFence) {
                    connection.forgetStatus(local);
                }
            }
        }
    }

    private void onFailure(Operation operation, Failed failure, LocalState local) {
        boolean isTransient = failure.kind() == FailureKind.TRANSIENT;
        if (operation instanceof Connect) {
            health.onFailure(failure, true, local);
            connection.onConnectFailed(backoff.countRefusal(local), local);
            promotion.respond(failure.message(), local);
        } else if (operation instanceof Command) {
            disconnect(failure, true, local);
            connection.onCommandFailed(local);
        } else if (promotion.isStep(operation) && failure.kind() != FailureKind.DIVERGED) {
            promotion.abort(failure.message(), local);
        } else if (!isTransient || !health.tolerate(operation, promotion.isForcing(), local)) {
            disconnect(failure, isTransient || operation.task() == Task.CONTROL, local);
        }
    }

    private void disconnect(Failed failure, boolean endsWithPoll, LocalState local) {
        health.onFailure(failure, endsWithPoll, local);
        promotion.abort(failure.message(), local);
        if (connection.isOpen()) {
            connection.close(failure.message(), backoff.countDisconnect(failure.kind(), local), local);
        }
    }
}
