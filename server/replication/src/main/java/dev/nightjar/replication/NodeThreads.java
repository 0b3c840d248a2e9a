/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import dev.nightjar.base.Supervisor;
import dev.nightjar.base.TaskRunner;
import dev.nightjar.base.ThreadTracker;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The thread pools of a member, apart from the event loops and JRaft's threads. Each kind of work has its own pool, so
 * that a backlog of one cannot starve another. The queues for calls need no limit, because a task stays charged to its call.
 */
public final class NodeThreads implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(NodeThreads.class);

    /** The period of most background checks; short compared with an election and with the shortest lease. */
    static final long TICK_MILLIS = 100;

    /** Long reads of cached data are mostly copying; more threads would only take CPU time from the event loops. */
    static final int READER_THREADS = 2;

    private static final int HISTORY_THREADS = 2;

    /** A CPU-bound pool gets half of the processors. */
    private static final int CPU_BOUND_THREADS =
            Math.max(1, Runtime.getRuntime().availableProcessors() / 2);

    static final int MAX_QUEUED_SCRAPES = 64;

    private static final long SHUTDOWN_TIMEOUT_SECONDS = 10;

    private final ThreadTracker tracker = new ThreadTracker();

    /** Runs blocking tasks, and timeouts that must fire while the ticker is blocked. */
    public final TaskRunner tasks = new TaskRunner(tracker, "nightjar-node");

    /** Runs the long reads of clients. */
    final ExecutorService readers = new ReaderPool(READER_THREADS, named("nightjar-reader"));

    /** Runs the small ranges that have missed the page cache on an event loop, and signs tokens. */
    final ExecutorService coldReaders = new ReaderPool(READER_THREADS, named("nightjar-cold-reader"));

    /** Collects metrics. */
    public final ExecutorService scrapes = bounded(1, MAX_QUEUED_SCRAPES, "nightjar-scrape");

    /** Hashes the store, one request at a time. */
    public final ExecutorService hashes = bounded(1, Integer.MAX_VALUE, "nightjar-hash");

    /** Hashes and verifies passwords. After a restart, all clients wait for it. */
    public final ExecutorService passwords =
            bounded(Runtime.getRuntime().availableProcessors(), Integer.MAX_VALUE, "nightjar-password");

    /** Runs the history scans of unsynced watchers. The watch shards bound how many are queued. */
    final ExecutorService history = new ReaderPool(HISTORY_THREADS, named("nightjar-history"));

    /** Converts large messages to and from JSON. The queue needs no bound, as a call has at most two tasks in it. */
    public final ExecutorService json = bounded(CPU_BOUND_THREADS, Integer.MAX_VALUE, "nightjar-json");

    /** Runs compaction, syncs and other background file I/O. */
    public final ScheduledExecutorService maintenance = scheduled("nightjar-maintenance");

    /** Runs short periodic tasks. A hung disk can block this thread on one of JRaft's locks. */
    public final ScheduledExecutorService ticker = scheduled("nightjar-ticker");

    /** Runs only the {@link Watchdog}, which must continue while the ticker is blocked. */
    final ScheduledExecutorService watchdog = scheduled("nightjar-watchdog");

    /** Checks that the directories are in place, which may block on the disk and must not wait for a segment merge. */
    final ScheduledExecutorService directoryCheck = scheduled("nightjar-directory-check");

    private final List<ExecutorService> executors = List.of(
            watchdog,
            directoryCheck,
            ticker,
            maintenance,
            readers,
            coldReaders,
            history,
            scrapes,
            hashes,
            passwords,
            json);

    /** Starts a thread in each pool, so that the member keeps working if the process reaches its thread limit. */
    void prestart() {
        executors.forEach(executor -> executor.execute(() -> {}));
    }

    /** Returns a factory of threads that {@link #close} waits for. */
    ThreadFactory named(String name) {
        return tracker.factory(name);
    }

    /** Runs a task with a fixed delay until the executor is shut down. An exception is logged and does not cancel it. */
    public static void repeat(ScheduledExecutorService executor, long delayMillis, Runnable task) {
        Runnable guarded = () -> {
            try {
                task.run();
            } catch (RuntimeException | Error e) {
                Supervisor.reportIfError(e);
                LOG.atError().setCause(e).log("a periodic task failed");
            }
        };
        long millis = Math.max(1, delayMillis);
        var _ = executor.scheduleWithFixedDelay(guarded, millis, millis, TimeUnit.MILLISECONDS);
    }

    private ExecutorService bounded(int threads, int maxQueued, String name) {
        return new WorkerPool(threads, threads, maxQueued, named(name));
    }

    private ScheduledExecutorService scheduled(String name) {
        ScheduledThreadPoolExecutor executor = new ScheduledThreadPoolExecutor(1, named(name)) {
            // Every task runs in a future, which keeps what the task has thrown.
            @Override
            protected void afterExecute(Runnable task, @Nullable Throwable thrown) {
                if (task instanceof Future<?> future && future.state() == Future.State.FAILED) {
                    Supervisor.reportIfError(future.exceptionNow());
                }
            }
        };
        executor.setExecuteExistingDelayedTasksAfterShutdownPolicy(false);
        return executor;
    }

    /** Cancels delayed tasks and waits for the others and for all threads to finish. */
    @Override
    public void close() {

        executors.forEach(ExecutorService::shutdown);
        tasks.close();
        try {
            for (ExecutorService executor : executors) {
                long seconds = tracker.supervisor().hasError() ? 1 : SHUTDOWN_TIMEOUT_SECONDS;
                if (!executor.awaitTermination(seconds, TimeUnit.SECONDS)) {
                    executor.shutdownNow();
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        tracker.join();
    }
}
