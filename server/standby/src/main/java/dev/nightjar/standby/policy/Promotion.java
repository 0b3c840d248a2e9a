/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby.policy;

import static dev.nightjar.standby.policy.Millis.NEVER;

import dev.nightjar.proto.internal.StandbyState;
import dev.nightjar.proto.v1.SourceAddress;
import dev.nightjar.proto.v1.StandbyStatus;
import dev.nightjar.proto.v1.StandbyStatus.State;
import dev.nightjar.standby.policy.OperationResult.Done;
import dev.nightjar.standby.policy.OperationResult.SourceStatus;
import dev.nightjar.standby.policy.StandbyAction.CompareHashes;
import dev.nightjar.standby.policy.StandbyAction.CopyLeases;
import dev.nightjar.standby.policy.StandbyAction.CopyPermissions;
import dev.nightjar.standby.policy.StandbyAction.Force;
import dev.nightjar.standby.policy.StandbyAction.HashTarget;
import dev.nightjar.standby.policy.StandbyAction.LeaseScope;
import dev.nightjar.standby.policy.StandbyAction.Operation;
import dev.nightjar.standby.policy.StandbyAction.Poll;
import dev.nightjar.standby.policy.StandbyAction.RaiseFence;
import dev.nightjar.standby.policy.StandbyAction.Respond;
import dev.nightjar.standby.policy.StandbyAction.Save;
import dev.nightjar.standby.policy.StandbyAction.Task;
import dev.nightjar.standby.policy.StandbyEvent.Request;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The state machine of an operator's request: a promotion, or a verification, which has the first two of its steps.
 *
 * <pre>
 * From      To        When
 * (start)   Idle
 * Idle      Waiting   a request arrives
 * Waiting   Running   the request is accepted
 * Running   Running   a step starts or succeeds
 * Running   Undoing   a step or the connection fails
 * Running   TookOver  the last step of a promotion succeeds
 * any       Idle      the response is sent:
 *   Waiting             the request is refused, or has nothing left to do
 *   Running             the last step of a verification succeeds
 *   Undoing             the attempt is undone, or has taken effect after all
 *   TookOver            the leases of a lost source have been released
 *   any                 the source's addresses cannot be tried
 * </pre>
 */
final class Promotion {

    private record Ticket(Request request, long arrivedAt, boolean beforePromotion) {}

    /** The revision that the standby must have before the next step; 0 for none. */
    private record Target(long revision, long deadline) {}

    private sealed interface PromotionState {}

    private record Idle() implements PromotionState {}

    private sealed interface Pending extends PromotionState {
        Ticket ticket();

        /** Returns when this request began to raise its fence, or {@link Millis#NEVER}. */
        default long fencedAt() {
            return NEVER;
        }
    }

    private record Waiting(Ticket ticket) implements Pending {}

    /**
     * @param steps the current step and those after it
     * @param task the task that runs the current step; null until the step starts
     */
    private record Running(
            Ticket ticket,
            List<PromotionStep> steps,
            @Nullable Task task,
            Target target,
            long fencedAt) implements Pending {

        Running(Ticket ticket, List<PromotionStep> steps) {
            this(ticket, steps, null, new Target(0, 0), NEVER);
        }

        Running continueWith(List<PromotionStep> next) {
            return new Running(ticket, next, null, target, fencedAt);
        }

        List<PromotionStep> laterSteps() {
            return steps.subList(1, steps.size());
        }
    }

    private record Undoing(Ticket ticket, String reason, long fencedAt) implements Pending {}

    private record TookOver(Ticket ticket, long fencedAt) implements Pending {}

    private final TaskTable tasks;
    private final SourceHealth health;
    private final SourceConnection connection;
    private final SyncSchedule sync;
    private final FenceGuard fence;

    private PromotionState state = new Idle();

    Promotion(TaskTable tasks, SourceHealth health, SourceConnection connection, SyncSchedule sync, FenceGuard fence) {
        this.tasks = tasks;
        this.health = health;
        this.connection = connection;
        this.sync = sync;
        this.fence = fence;
    }

    boolean isRunning() {
        return state instanceof Running;
    }

    boolean isForcing() {
        return state instanceof Pending pending && pending.ticket().request == Request.FORCE;
    }

    /** Returns whether an operation is the current step. */
    boolean isStep(Operation operation) {
        return state instanceof Running running && running.task == operation.task();
    }

    /** Returns the time from which the request needs a contact with the source, or the earliest time if none does. */
    long contactSince() {
        return state instanceof Pending pending && !(pending instanceof Undoing)
                ? pending.ticket().arrivedAt
                : Long.MIN_VALUE;
    }

    void onRequest(Request request, LocalState local) {
        state = new Waiting(new Ticket(request, local.now(), !local.isPromoted()));
    }

    /** Advances the request as far as possible. */
    void plan(boolean streaming, LocalState local) {
        if (state instanceof Pending pending && local.isPromoted()) {
            planAfterPromotion(pending.ticket(), local);
        } else if (state instanceof Undoing undoing) {
            respondOnceUndone(undoing, local);
        } else {
            if (state instanceof Waiting(Ticket ticket) && !waitsForLog(local)) {
                accept(ticket, local);
            }
            if (state instanceof Running running && running.task == null) {
                planStep(running, streaming, local);
            }
        }
    }

    /** Ends the request, if there is one. The refusal is null if it has succeeded. */
    void respond(@Nullable String refusal, LocalState local) {
        if (state instanceof Pending pending) {
            long pause = refusal == null && pending.fencedAt() != NEVER ? local.now() - pending.fencedAt() : 0;
            tasks.add(new Respond(refusal, Duration.ofMillis(pause)));
            state = new Idle();
        }
    }

    // ---- Waiting

    /** Returns whether the end of a failed attempt, or a halt, has yet to be logged. */
    private boolean waitsForLog(LocalState local) {
        return local.state() == State.PROMOTING
                || local.status().getForced()
                || (health.divergence() != null && local.state() != State.HALTED);
    }

    private void accept(Ticket ticket, LocalState local) {
        String loss = health.causeOfLoss(local);
        if (local.state() == State.BOOTSTRAPPING) {
            respond("the standby has not copied its source yet", local);
        } else if (ticket.request == Request.FORCE) {
            acceptForce(ticket, local);
        } else if (local.state() == State.HALTED) {
            String cause = local.status().getError();
            respond("the standby has halted, and can only be promoted with --force: " + cause, local);
        } else if (local.shortage() != null) {
            respond("the standby is not following, and would be unable to accept writes: " + local.shortage(), local);
        } else if (connection.status() != null) {
            state = new Running(
                    ticket,
                    ticket.request == Request.VERIFY ? PromotionStep.VERIFICATION : PromotionStep.PLANNED_PROMOTION);
        } else if (!connection.isOpen() && loss != null && health.wasTriedSince(ticket.arrivedAt)) {
            String advice = ticket.request == Request.PROMOTE ? ". Use --force only if the source is lost" : "";
            respond("the standby is not following: " + loss + advice, local);
        }
    }

    private void acceptForce(Ticket ticket, LocalState local) {
        if (!health.wasTriedSince(ticket.arrivedAt) || tasks.isBusy(Task.CONTROL)) {
            return;
        }
        List<SourceAddress> tried = health.addresses();
        if (health.isSilent()) {
            state = new Running(ticket, List.of(PromotionStep.FORCE));
        } else if (tried != null) {
            respond("the source may still accept writes, so stop it first: " + SourceAddresses.describe(tried), local);
        } else if (local.state() == State.HALTED) {
            state = connection.isOpen()
                    ? new Running(ticket, PromotionStep.HALTED_PROMOTION)
                    : new Undoing(ticket, "the connection to the source was lost", NEVER);
        } else if (local.status().getFencedByOther()) {
            respond(LoggedFences.FENCED_BY_OTHER, local);
        } else {
            respond(
                    "the source is available; promote without --force, because a forced promotion would lose the"
                            + " source's latest changes",
                    local);
        }
    }

    // ---- Running

    private void planStep(Running running, boolean streaming, LocalState local) {
        PromotionStep step = running.steps.getFirst();
        Target target = running.target;
        if (target.revision > 0 && (!streaming || local.revision() < target.revision)) {
            if (local.now() > target.deadline) {
                abort("the standby has not reached revision " + target.revision + " in time", local);
            } else if (step == PromotionStep.TAKE_OVER) { // the fence may be removed during the wait
                state = running.continueWith(List.of(PromotionStep.CHECK_FENCE, PromotionStep.TAKE_OVER));
            }
        } else if (step == PromotionStep.COPY_PASSWORDS && !sync.needsPasswords(local)) {
            startStep(running.continueWith(running.laterSteps()), local);
        } else {
            startStep(running, local);
        }
    }

    private void startStep(Running running, LocalState local) {
        Operation operation = operationOf(running, local);
        if (operation == null || tasks.isBusy(operation.task())) {
            state = running;
            return;
        }
        tasks.start(operation, local);
        long fencedAt = running.fencedAt;
        if (operation instanceof RaiseFence) {
            fence.onRaising(local);
            fencedAt = local.now();
        }
        state = new Running(running.ticket, running.steps, operation.task(), running.target, fencedAt);
    }

    /** Returns null if the current step needs the source's status, which is unknown. */
    private @Nullable Operation operationOf(Running running, LocalState local) {
        SourceStatus source = connection.status();
        StandbyState.Builder next = connection.nextState(local);
        boolean fenced = running.fencedAt != NEVER;
        return switch (running.steps.getFirst()) {
            case CATCH_UP, CATCH_UP_AGAIN, DRAIN, CHECK_OTHER_STANDBY -> new Poll(false);
            case COMPARE_HASHES ->
                source == null
                        ? null
                        : running.ticket.request == Request.VERIFY
                                ? new CompareHashes(HashTarget.FOLLOWER_IF_POSSIBLE)
                                : SyncSchedule.harmlessComparison(source, connection.isEtcd());
            case COPY_LEASES -> new CopyLeases(LeaseScope.LIST_AND_ALL_TTLS, true);
            case COPY_PERMISSIONS, CHECK_USERS -> new CopyPermissions();
            case COPY_PASSWORDS -> source == null ? null : sync.copyPasswords(source);
            case LOG_FENCE -> {
                if (local.state() == State.HALTED) {
                    next.getStatusBuilder().setForced(true);
                } else {
                    next.getStatusBuilder().setState(State.PROMOTING);
                }
                yield new Save(local.logged(), fence.allocate(next).build());
            }
            case RAISE_FENCE -> new RaiseFence(local.logged().getLastFence());
            case CHECK_LEASES -> new CopyLeases(LeaseScope.LIST, false);
            case CHECK_HASHES -> new CompareHashes(HashTarget.CONNECTED_MEMBER);
            case CHECK_FENCE -> new Poll(true);
            case TAKE_OVER -> new Save(local.logged(), promoted(next, fenced, running.target.revision));
            case FORCE -> {
                next.getStatusBuilder().setForced(true);
                yield new Force(promoted(fenced ? next : fence.allocate(next), fenced, local.revision()));
            }
        };
    }

    private static StandbyState promoted(StandbyState.Builder next, boolean fenced, long revision) {
        next.getStatusBuilder()
                .setState(State.PROMOTED)
                .setFenced(fenced)
                .setPromotedRevision(revision)
                .clearFencedByOther()
                .clearError();
        return next.build();
    }

    /** Checks the result of the current step, which has not failed. */
    void onStepEnded(Operation operation, OperationResult result, LocalState local) {
        Running running = (Running) state;
        PromotionStep step = running.steps.getFirst();
        Request request = running.ticket.request;
        String error = result instanceof SourceStatus polled
                ? step.checkPoll(polled, request, running.target.revision, local.logged())
                : step.checkCopy(result, request, sync.needsPasswords(local));
        if (error != null) {
            abort(error, local);
        } else if (operation instanceof Save && result == Done.INCOMPLETE) {
            state = running.continueWith(running.steps); // the replicated state has changed meanwhile
        } else if (!running.laterSteps().isEmpty()) {
            Target target = result instanceof SourceStatus polled && step.catchUpTimeout() > 0
                    ? new Target(polled.revision(), local.now() + step.catchUpTimeout())
                    : running.target;
            state = new Running(running.ticket, running.laterSteps(), null, target, running.fencedAt);
        } else if (request == Request.VERIFY) {
            respond(null, local);
        } else {
            state = new TookOver(running.ticket, running.fencedAt);
        }
    }

    // ---- Undoing

    /** Gives up the remaining steps, if there are any. */
    void abort(String reason, LocalState local) {
        if (state instanceof Running running) {
            state = new Undoing(running.ticket, reason, running.fencedAt);
            connection.forgetStatus(local);
        }
    }

    /** Ends an attempt in the replicated state, unless its steps are running. It may be that of an earlier leader. */
    void endFailedAttempt(StandbyStatus.Builder status) {
        if (!isRunning()) {
            status.setState(status.getState() == State.PROMOTING ? State.FOLLOWING : status.getState())
                    .setForced(false);
        }
    }

    /** Responds when the failure is in the log, and the fence has been lifted or the source is unreachable. */
    private void respondOnceUndone(Undoing undoing, LocalState local) {
        if (waitsForLog(local) || tasks.isBusy(Task.CONTROL)) {
            return;
        }
        SourceStatus source = connection.status();
        String reason = undoing.reason;
        if (undoing.fencedAt == NEVER || (source != null && FenceGuard.liftFailedFence(source, local) == null)) {
            respond(undoing.ticket.request == Request.VERIFY ? reason : "the promotion was undone: " + reason, local);
        } else if (!connection.isOpen()) {
            respond(
                    "the promotion has failed, and the source may stay fenced until it is available again: " + reason,
                    local);
        }
    }

    // ---- After the promotion

    /** A forced request that arrives after a fenced promotion declares that the source has been stopped. */
    private void planAfterPromotion(Ticket ticket, LocalState local) {
        boolean declaresStop = ticket.request == Request.FORCE
                && !ticket.beforePromotion
                && local.state() != State.DETACHED
                && local.status().getFenced();
        if (ticket.request == Request.VERIFY) {
            respond(Respond.NOT_A_COPY, local);
        } else if (!declaresStop) {
            boolean inStep = state instanceof Running running && running.task != null;
            if (!inStep && !fence.mustReleaseLeases(local)) {
                respond(null, local);
            }
        } else if (health.wasTriedSince(ticket.arrivedAt) && !fence.isDeclaredStopped()) {
            List<SourceAddress> tried = health.addresses();
            if (health.isSilent()) {
                fence.declareStopped();
            } else {
                String signs = tried == null ? "" : ": " + SourceAddresses.describe(tried);
                respond("the standby has been promoted, and the source is still running; stop it" + signs, local);
            }
        }
    }
}
