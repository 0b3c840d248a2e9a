/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby.policy;

import static dev.nightjar.standby.policy.Millis.SECOND;

import dev.nightjar.proto.internal.StandbyState;
import dev.nightjar.proto.v1.StandbyStatus.State;
import dev.nightjar.standby.policy.OperationResult.SourceStatus;
import dev.nightjar.standby.policy.StandbyAction.Connect;
import dev.nightjar.standby.policy.StandbyAction.Disconnect;
import dev.nightjar.standby.policy.StandbyAction.Operation;
import dev.nightjar.standby.policy.StandbyAction.Poll;
import dev.nightjar.standby.policy.StandbyAction.Settle;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The state machine of the connection to the source.
 *
 * <pre>
 * From          To            When
 * (start)       Settling
 * Settling      Disconnected  the outcome of all earlier commands is known
 * Disconnected  Open          a member of the source is usable
 * Disconnected  Settling      a command has failed
 * Open          Closing       a call or a command has failed, or a promotion has ended the copying
 * Closing       Settling      all operations have ended
 * </pre>
 */
final class SourceConnection {

    private sealed interface ConnectionState {}

    /** An earlier command may still take effect, so nothing is decided from the replicated state. */
    private record Settling(long settleAt, long connectAt) implements ConnectionState {}

    /** An attempt to connect may be running. */
    private record Disconnected(long connectAt) implements ConnectionState {}

    /**
     * @param status null until a poll has succeeded, and again when the fence may have changed
     * @param polledAt the start time of the last poll
     */
    private record Open(boolean etcd, @Nullable SourceStatus status, long polledAt, long nextPollAt)
            implements ConnectionState {}

    /** @param settled false if a command has failed */
    private record Closing(boolean settled, long connectAt) implements ConnectionState {}

    private final String endpoints;
    private final TaskTable tasks;
    private final SourceHealth health;
    private final BooleanSupplier mustLiftFence;

    private ConnectionState state = new Settling(0, 0);

    /**
     * @param endpoints the value of {@code --standby-of}; empty without that flag
     * @param mustLiftFence whether the fence of a failed promotion may still stand
     */
    SourceConnection(String endpoints, TaskTable tasks, SourceHealth health, BooleanSupplier mustLiftFence) {
        this.endpoints = endpoints;
        this.tasks = tasks;
        this.health = health;
        this.mustLiftFence = mustLiftFence;
    }

    // ---- Queries

    /** Returns whether the outcome of every command that has failed is known. */
    boolean isSettled() {
        return switch (state) {
            case Settling _ -> false;
            case Disconnected _, Open _ -> true;
            case Closing closing -> closing.settled;
        };
    }

    boolean isOpen() {
        return state instanceof Open;
    }

    boolean isClosing() {
        return state instanceof Closing;
    }

    boolean isEtcd() {
        return state instanceof Open open && open.etcd;
    }

    /** Returns the source's current status, or null if it is unknown. */
    @Nullable
    SourceStatus status() {
        return state instanceof Open open ? open.status : null;
    }

    /** Returns the replicated state with the source's current endpoints and members. */
    StandbyState.Builder nextState(LocalState local) {
        StandbyState.Builder next = local.logged().toBuilder();
        if (!endpoints.isEmpty() && local.state() != State.DETACHED) {
            next.getStatusBuilder().setSource(endpoints);
        }
        SourceStatus source = status();
        if (source != null) {
            next.clearMemberUrls().clearMembers().addAllMembers(source.members());
        }
        return next;
    }

    /**
     * Returns the operation that is due, or null.
     *
     * @param contactSince an operator's request needs a contact that starts at this time or later, and does not wait
     *     for a backoff
     */
    @Nullable
    Operation nextOperation(long contactSince, LocalState local) {
        long now = local.now();
        return switch (state) {
            case Settling settling -> now >= settling.settleAt ? new Settle() : null;
            case Disconnected(long connectAt) ->
                now >= connectAt || !health.wasTriedSince(contactSince) ? new Connect() : null;
            case Open open ->
                now >= open.nextPollAt || open.polledAt < contactSince ? new Poll(local.isPromoted()) : null;
            case Closing _ -> null;
        };
    }

    // ---- Transitions

    void onSettled() {
        state = new Disconnected(((Settling) state).connectAt);
    }

    void onConnected(boolean etcd, LocalState local) {
        state = new Open(etcd, null, -1, local.now());
    }

    void onUnreachable(long delay, LocalState local) {
        state = new Disconnected(reconnectTime(delay, local));
    }

    /** Records that not even the addresses could be tried. */
    void onConnectFailed(long delay, LocalState local) {
        state = new Disconnected(local.now() + delay);
    }

    /** Schedules the next poll, whether or not this one has succeeded. */
    void onPollEnded(long startedAt, boolean requestRunning, LocalState local) {
        if (state instanceof Open open) {
            long interval = local.state() == State.HALTED && !requestRunning ? 10 * SECOND : SECOND;
            state = new Open(open.etcd, open.status, startedAt, local.now() + interval);
        }
    }

    void onPolled(SourceStatus status) {
        Open open = (Open) state;
        state = new Open(open.etcd, status, open.polledAt, open.nextPollAt);
    }

    /** Makes everything that depends on the source's status wait for a new poll. */
    void forgetStatus(LocalState local) {
        if (state instanceof Open open) {
            state = new Open(open.etcd, null, open.polledAt, local.now() + 100);
        }
    }

    /** Closes the open connection. */
    void close(String cause, long reconnectDelay, LocalState local) {
        tasks.add(new Disconnect(cause));
        state = new Closing(true, reconnectTime(reconnectDelay, local));
    }

    /** Records that a command may still take effect. The connection must have been closed. */
    void onCommandFailed(LocalState local) {
        state = switch (state) {
            case Settling settling -> new Settling(local.now() + SECOND, settling.connectAt);
            case Disconnected(long connectAt) -> new Settling(local.now(), connectAt);
            case Closing closing -> new Closing(false, closing.connectAt);
            case Open _ -> throw new IllegalStateException("the connection is still open");
        };
    }

    void finishClosing(LocalState local) {
        if (state instanceof Closing closing && tasks.isIdle()) {
            state = new Settling(local.now(), closing.connectAt);
        }
    }

    private long reconnectTime(long delay, LocalState local) {
        // Until the fence of a failed promotion is lifted, neither cluster accepts writes.
        return local.now() + (mustLiftFence.getAsBoolean() ? Math.min(delay, SECOND) : delay);
    }
}
