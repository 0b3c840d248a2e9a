/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import dev.nightjar.fs.ReadLimiter;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.LongConsumer;

/** Schedules a shard's step on its event loop, and its disk reads on the history readers. */
final class ShardScheduler {
    /** How long one activity may write responses before it yields the event loop. */
    static final long TIME_SLICE_NANOS = 500_000;

    private final WatchEnvironment environment;
    private final BooleanSupplier step;
    private final Runnable flush;
    private final Runnable task = this::run;
    private final AtomicBoolean scheduled = new AtomicBoolean();
    private boolean stopped;

    /**
     * @param step does a bounded amount of work and returns whether there is more
     * @param flush runs at the end of every task that may have written responses
     */
    ShardScheduler(WatchEnvironment environment, BooleanSupplier step, Runnable flush) {
        this.environment = environment;
        this.step = step;
        this.flush = flush;
    }

    /** Queues a step unless one is queued already. Thread-safe. */
    void schedule() {
        if (scheduled.compareAndSet(false, true)) {
            environment.eventLoop().execute(task);
        }
    }

    /** Runs a task on the event loop after a delay. */
    void runAfter(long delayNanos, Runnable timerTask) {
        environment.timer().schedule(timerTask, delayNanos);
    }

    /**
     * Runs {@code read} on a history reader, then passes its duration in nanoseconds to {@code onDone} on the event
     * loop.
     */
    void readHistory(Runnable read, LongConsumer onDone) {
        environment.historyReader().execute(() -> {
            long start = nanoTime();
            read.run();
            long elapsedNanos = nanoTime() - start;
            environment.eventLoop().execute(() -> {
                if (!stopped) {
                    onDone.accept(elapsedNanos);
                    flush.run();
                    schedule();
                }
            });
        });
    }

    /** Like {@link #readHistory(Runnable, LongConsumer)}, counted by a limiter that has capacity. */
    void readHistory(ReadLimiter limiter, Runnable read, LongConsumer onDone) {
        ReadLimiter.Permit permit = limiter.acquire();
        readHistory(() -> permit.run(read), nanos -> {
            permit.release();
            onDone.accept(nanos);
        });
    }

    /** Returns a limiter for one read at a time, apart from those that wait for the disk. */
    ReadLimiter newReadLimiter() {
        return new ReadLimiter(1, environment.eventLoop(), this::schedule);
    }

    /** Thread-safe. */
    long nanoTime() {
        return environment.nanoClock().getAsLong();
    }

    /** Turns all queued and future steps into no-ops. */
    void stop() {
        stopped = true;
    }

    boolean isStopped() {
        return stopped;
    }

    Wakeup newWakeup() {
        return new Wakeup();
    }

    private void run() {
        scheduled.set(false);
        if (!stopped) {
            boolean more = step.getAsBoolean();
            flush.run();
            if (more) {
                schedule();
            }
        }
    }

    /** Schedules a delayed step. Repeated calls set no new timer unless their deadline is earlier. */
    final class Wakeup {
        private boolean pending;
        private long deadlineNanos;

        void scheduleIn(long delayNanos) {
            scheduleAt(nanoTime() + delayNanos);
        }

        void scheduleAt(long deadline) {
            if (!pending || deadline - deadlineNanos < 0) {
                pending = true;
                deadlineNanos = deadline;
                runAfter(Math.max(0, deadline - nanoTime()), () -> {
                    if (deadline == deadlineNanos) {
                        pending = false;
                    }
                    schedule();
                });
            }
        }
    }
}
