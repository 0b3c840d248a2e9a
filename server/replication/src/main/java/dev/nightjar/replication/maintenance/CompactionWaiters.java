/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.maintenance;

import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.state.ApiError;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The clients that wait for a compaction to finish. Confined to the maintenance thread unless noted. */
public final class CompactionWaiters {
    static final int MAX_WAITERS = 1000;

    /** Two seconds: enough for an ordinary read to end, and well within the default timeout of etcdctl. */
    private static final int MAX_BLOCKED_ATTEMPTS = 20;

    private final StoreReader store;
    private final MaintenanceExecutor executor;

    /** Includes waiters whose compaction is not committed yet. */
    private final AtomicInteger reservedWaiters = new AtomicInteger();

    private final List<CompactionWaiter> waiters = new ArrayList<>();
    private boolean rejectingWaiters;

    CompactionWaiters(StoreReader store, MaintenanceExecutor executor) {
        this.store = store;
        this.executor = executor;
    }

    /** Reserves a waiter that calls back on the given event loop; returns null if there are too many. Thread-safe. */
    @Nullable
    CompactionWaiter reserve(Executor eventLoop) {
        if (reservedWaiters.incrementAndGet() > MAX_WAITERS) {
            reservedWaiters.decrementAndGet();
            return null;
        }
        return new CompactionWaiter(eventLoop);
    }

    void completeFinished() {
        long revision = store.compaction().indexCompactedRevision();
        completeIf(waiter -> waiter.revision <= revision);
    }

    /**
     * Counts an attempt to compact that reads have blocked, and completes the waiters that have seen too many such
     * attempts. As in etcd, a slow reader neither loses its response nor keeps the compaction from returning.
     */
    void onBlocked() {
        waiters.forEach(waiter -> waiter.blockedAttempts++);
        completeIf(waiter -> waiter.blockedAttempts > MAX_BLOCKED_ATTEMPTS);
    }

    private void completeIf(Predicate<CompactionWaiter> isReady) {
        List<CompactionWaiter> ready = waiters.stream().filter(isReady).toList();
        if (!ready.isEmpty()) {
            executor.runOrFail(() -> {
                store.sync();
                waiters.removeAll(ready);
                ready.forEach(waiter -> waiter.complete(null));
            });
        }
    }

    void rejectAll() {
        rejectingWaiters = true;
        waiters.forEach(waiter -> waiter.complete(ApiError.STOPPED));
        waiters.clear();
    }

    /**
     * A client's wait for a compaction with {@code physical=true}. It is reserved before the compaction is proposed and
     * released when it completes or is cancelled. Thread-safe.
     */
    public final class CompactionWaiter {
        private final Executor eventLoop;
        private long revision;
        private Consumer<@Nullable ApiError> callback = _ -> {};
        private int blockedAttempts;
        private boolean released;

        private CompactionWaiter(Executor eventLoop) {
            this.eventLoop = eventLoop;
        }

        /**
         * Waits until history up to the revision has been removed, except what slow readers retain, and the store has
         * been synced.
         *
         * @param callback receives null or {@link ApiError#STOPPED}, on the event loop
         */
        public void await(long revision, Consumer<@Nullable ApiError> callback) {
            boolean accepted = executor.tryExecute(() -> {
                if (released) {
                    return;
                }
                this.revision = revision;
                this.callback = callback;
                if (rejectingWaiters) {
                    complete(ApiError.STOPPED);
                } else {
                    waiters.add(this);
                    completeFinished();
                }
            });
            if (!accepted) {
                eventLoop.execute(() -> callback.accept(ApiError.STOPPED));
            }
        }

        /** Cancels the wait without calling back. Idempotent. */
        public void cancel() {
            executor.tryExecute(() -> {
                if (!released) {
                    release();
                    waiters.remove(this);
                }
            });
        }

        private void complete(@Nullable ApiError error) {
            release();
            eventLoop.execute(() -> callback.accept(error));
        }

        private void release() {
            released = true;
            reservedWaiters.decrementAndGet();
        }
    }
}
