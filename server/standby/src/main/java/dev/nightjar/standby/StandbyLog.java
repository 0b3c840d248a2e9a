/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby;

import com.google.protobuf.ByteString;
import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.proto.internal.Chunk;
import dev.nightjar.proto.internal.StandbyCommand;
import dev.nightjar.proto.internal.StandbyState;
import dev.nightjar.proto.v1.StandbyStatus;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.Registries;
import dev.nightjar.state.apply.Result;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;

/** The leader's access to the replicated state during one term. Thread-safe. Methods throw {@link StandbyException}. */
final class StandbyLog {

    /** The size at which an entry is full. */
    static final int ENTRY_BYTES = 256 << 10;

    /** The longest that a waiting thread goes without checking whether it should stop. */
    static final long POLL_MILLIS = 50;

    private static final int MAX_ENTRIES_IN_FLIGHT = 8;

    private final HostCluster cluster;
    private final long term;
    private final BooleanSupplier closed;
    private final Object stateLock = new Object();

    /** Notified whenever a command has completed. */
    private final Object applied = new Object();

    StandbyLog(HostCluster cluster, long term, BooleanSupplier closed) {
        this.cluster = cluster;
        this.term = term;
        this.closed = closed;
    }

    StoreReader store() {
        return cluster.store();
    }

    Registries registries() {
        return cluster.registries();
    }

    long revision() {
        return cluster.store().publishedRevision();
    }

    StandbyState state() {
        return cluster.registries().standby().state();
    }

    StandbyStatus status() {
        return state().getStatus();
    }

    boolean isLeading() {
        return !closed.getAsBoolean() && cluster.leaderTerm() == term;
    }

    void requireLeading() {
        if (!isLeading()) {
            throw StandbyException.transientFailure("the standby's leader has changed");
        }
    }

    /** Proposes a command. The future holds its error, if any. */
    CompletableFuture<Result> propose(CommandType type, byte[] body) {
        return cluster.propose(term, type, body).whenComplete((_, _) -> {
            synchronized (applied) {
                applied.notifyAll();
            }
        });
    }

    void commit(StandbyCommand.Builder command) {
        await(propose(CommandType.STANDBY, command.build().toByteArray()));
    }

    /** Waits for a command, and throws its error. */
    void await(CompletableFuture<Result> result) {
        await(result::isDone, this::requireLeading);
        ApiError error = result.join().errorOrNull();
        if (error == ApiError.KEY_NOT_FOUND) {
            throw StandbyException.diverged(
                    "its revision " + (revision() + 1) + " is inconsistent with the standby's history of a key");
        }
        if (error != null) {
            throw StandbyException.transientFailure("the standby cannot write: " + error.text());
        }
    }

    /**
     * Waits for a condition that becomes true when commands are applied. Calls {@code check} periodically, which can
     * end the wait by throwing.
     */
    void await(BooleanSupplier condition, Runnable check) {
        while (!condition.getAsBoolean()) {
            check.run();
            synchronized (applied) {
                try {
                    if (!condition.getAsBoolean()) {
                        applied.wait(POLL_MILLIS);
                    }
                } catch (InterruptedException e) {
                    Thread.currentThread().interrupt();
                    throw new CancellationException();
                }
            }
        }
    }

    /** Waits for the given time, and throws if this member stops leading in the meantime. */
    void pause(Duration time) {
        long startNanos = System.nanoTime();
        await(() -> System.nanoTime() - startNanos >= time.toNanos(), this::requireLeading);
    }

    /** Waits for all earlier commands, whose outcome may be unknown, and drops what they have staged. */
    void settle() {
        commit(StandbyCommand.newBuilder().setUnstage(true));
    }

    void compact(long revision) {
        if (revision > Math.max(0, store().compactedRevision())) {
            var command = StandbyCommand.newBuilder().setCompact(revision);
            CompletableFuture<Result> result =
                    propose(CommandType.STANDBY, command.build().toByteArray());
            await(result::isDone, this::requireLeading);
            if (result.join().errorOrNull() != ApiError.COMPACTED) { // another thread was first
                await(result);
            }
        }
    }

    /** Changes the state, unless the change has no effect. */
    void update(Consumer<StandbyState.Builder> change) {
        synchronized (stateLock) {
            StandbyState.Builder next = state().toBuilder();
            change.accept(next);
            if (!next.build().equals(state())) {
                commit(StandbyCommand.newBuilder().setState(next));
            }
        }
    }

    /** Replaces the state and returns true, unless it has changed since it was read. */
    boolean compareAndSet(StandbyState expected, StandbyState next) {
        synchronized (stateLock) {
            if (!state().equals(expected)) {
                return false;
            }
            commit(StandbyCommand.newBuilder().setState(next));
            return true;
        }
    }

    /** Commits a command that includes the next state, which it derives from the current one. */
    void commitWithState(Function<StandbyState.Builder, StandbyCommand.Builder> command) {
        synchronized (stateLock) {
            commit(command.apply(state().toBuilder()));
        }
    }

    /** Proposes commands in order, with several in flight. Not thread-safe. */
    final class Pipeline {

        private final Queue<CompletableFuture<Result>> inFlight = new ArrayDeque<>();
        private final Runnable onApplied;

        /** @param onApplied must not block */
        Pipeline(Runnable onApplied) {
            this.onApplied = onApplied;
        }

        /** Waits until there is capacity for the command. */
        void add(StandbyCommand.Builder command) {
            if (inFlight.size() == MAX_ENTRIES_IN_FLIGHT) {
                await(inFlight.remove());
            }
            CompletableFuture<Result> result =
                    propose(CommandType.STANDBY, command.build().toByteArray());
            inFlight.add(result);
            var _ = result.thenRun(onApplied);
        }

        /** Adds a part of the staged file, and returns the offset after it. */
        long stage(long offset, ByteString data) {
            add(StandbyCommand.newBuilder()
                    .setStage(Chunk.newBuilder().setOffset(offset).setData(data)));
            return offset + data.size();
        }

        /** Waits for all commands. */
        void drain() {
            while (!inFlight.isEmpty()) {
                await(inFlight.remove());
            }
        }

        /** Returns the number of commands in flight, and throws the error of any that has failed. */
        int pending() {
            while (!inFlight.isEmpty() && inFlight.element().isDone()) {
                await(inFlight.remove());
            }
            return inFlight.size();
        }
    }
}
