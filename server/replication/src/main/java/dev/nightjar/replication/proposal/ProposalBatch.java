/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.proposal;

import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.CommandCodec.EntryOrigin;
import dev.nightjar.state.apply.CommandType;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;

/**
 * The writes of one log entry and the state of its delivery, see {@link ProposalRouter}. The thread that moves a batch
 * to a terminal state completes its writes and calls {@link #release}. Thread-safe.
 */
final class ProposalBatch {
    private final Listener listener;
    private final EntryOrigin origin;
    private final List<PendingWrite> writes;
    private final int bytes;
    private final long proposedNanos;
    private final AtomicReference<State> state = new AtomicReference<>(State.UNSENT);
    private final AtomicBoolean inWindow = new AtomicBoolean(true);

    /** Is notified when a batch no longer counts against a limit. Each method is called once per batch. */
    interface Listener {
        /** The batch no longer counts as in flight. */
        void onLeftWindow(ProposalBatch batch);

        /** The batch no longer counts as pending. */
        void onReleased(ProposalBatch batch);
    }

    /**
     * Groups of commands that have separate queues and limits, so that a flood of one cannot delay or reject another.
     */
    enum ProposalClass {
        /** Key-value and auth writes. */
        DATA,
        /** Lease grants and revocations. */
        LEASE,
        /** Membership, alarms and versions. */
        CLUSTER;

        static ProposalClass of(CommandType type) {
            return switch (type) {
                case PUT, DELETE_RANGE, TXN, COMPACTION, AUTH -> DATA;
                case LEASE_GRANT, LEASE_REVOKE -> LEASE;
                default -> CLUSTER;
            };
        }

        /** Returns the bytes that may be in flight, given the limit for data writes. */
        long maxBytesInFlight(long dataBytes) {
            return Math.min(32L << 20, dataBytes) / (this == DATA ? 1 : 16);
        }
    }

    /**
     * A delivery state. States are compared by identity and each attempt has its own instance, so a late response to an
     * earlier attempt has no effect.
     *
     * @param term the term of the leader that the entry was sent to, or 0
     */
    record State(Kind kind, long term) {
        static final State UNSENT = new State(Kind.UNSENT, 0);
        static final State APPLIED = new State(Kind.APPLIED, 0);
        static final State ABANDONED = new State(Kind.ABANDONED, 0);

        enum Kind {
            /** Not in any log. */
            UNSENT,
            /** Sent to a leader; a response or a failure will follow. */
            SENT,
            /** Possibly in the log; no further response will follow. */
            IN_DOUBT,
            APPLIED,
            ABANDONED
        }

        boolean isPossiblyInLog() {
            return kind == Kind.SENT || kind == Kind.IN_DOUBT;
        }

        boolean isTerminal() {
            return kind == Kind.APPLIED || kind == Kind.ABANDONED;
        }
    }

    ProposalBatch(Listener listener, EntryOrigin origin, List<PendingWrite> writes, int bytes, long proposedNanos) {
        this.listener = listener;
        this.origin = origin;
        this.writes = writes;
        this.bytes = bytes;
        this.proposedNanos = proposedNanos;
    }

    EntryOrigin origin() {
        return origin;
    }

    List<PendingWrite> writes() {
        return writes;
    }

    /** Returns the encoded size of the writes, without the entry header. */
    int bytes() {
        return bytes;
    }

    long proposedNanos() {
        return proposedNanos;
    }

    /** Returns whether the entry bypasses data writes, both when it is forwarded and at the leader. */
    boolean isUrgent() {
        return ProposalClass.of(writes.getFirst().type()) != ProposalClass.DATA;
    }

    State state() {
        return state.get();
    }

    boolean transition(State expected, State next) {
        return state.compareAndSet(expected, next);
    }

    /** Moves to a terminal state; returns false if the batch is already in one. */
    boolean terminate(State terminal) {
        return !state.getAndUpdate(current -> current.isTerminal() ? current : terminal)
                .isTerminal();
    }

    /** Fails and releases the batch if it is still in the expected state. */
    void abandon(State expected, ApiError error) {
        if (transition(expected, State.ABANDONED)) {
            fail(error);
            release();
        }
    }

    /** Fails and releases the batch unless it is already in a terminal state. */
    void abandon(ApiError error) {
        if (terminate(State.ABANDONED)) {
            fail(error);
            release();
        }
    }

    /** Fails the writes without changing the state. */
    void fail(ApiError error) {
        PendingWrite.failAll(writes, error);
    }

    /** Lets the next entry be sent, even if the outcome of this one is unknown. Idempotent. */
    void leaveWindow() {
        if (inWindow.getAndSet(false)) {
            listener.onLeftWindow(this);
        }
    }

    void release() {
        listener.onReleased(this);
        leaveWindow();
    }
}
