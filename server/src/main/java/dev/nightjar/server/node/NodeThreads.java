/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node;

import dev.nightjar.common.TaskRunner;
import dev.nightjar.common.ThreadTracker;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The threads of a member besides its loops and those of the log. Closed by whoever started the node. */
public final class NodeThreads implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(NodeThreads.class);

    /** Long reads at a time: they are page faults and copies, so more would only take the processor from the loops. */
    static final int READERS = 2;

    /** Long reads that wait; one more is refused, as nobody waits that long for an answer. */
    static final int QUEUED_READS = 10_000;

    /** Scans of the history at a time; each loop has at most three waiting, so that their queue is short. */
    private static final int SCANS = 2;

    /** Scrapes that wait: some scrapers at short intervals; who finds the queue full asks again soon anyway. */
    static final int QUEUED_SCRAPES = 16;

    /** Hashes that wait: each reads the whole history, so nobody waits for more. */
    static final int QUEUED_HASHES = 64;

    /** For a kind of work that does nothing but compute: it leaves half of the processors to all else. */
    private static final int COMPUTING = Math.max(1, Runtime.getRuntime().availableProcessors() / 2);

    /** Passwords that wait, at about twenty a second for each thread: who logs in waits no longer than some seconds. */
    static final int QUEUED_PASSWORDS = 100 * COMPUTING;

    private static final long STOP_SECONDS = 10;

    private final ThreadTracker tracker = new ThreadTracker();
    private final TaskRunner tasks = new TaskRunner(tracker, "nightjar-node");
    private final ExecutorService readers;
    private final ExecutorService history;
    private final ExecutorService scrapes;
    private final ExecutorService hashes;
    private final ExecutorService passwords;
    private final ExecutorService conversions;
    private final ScheduledExecutorService maintenance;
    private final ScheduledExecutorService ticker;
    private final ScheduledExecutorService watchdog;

    NodeThreads() {
        this.readers = bounded(READERS, QUEUED_READS, "nightjar-reader");
        this.scrapes = bounded(1, QUEUED_SCRAPES, "nightjar-scrape");
        this.hashes = bounded(1, QUEUED_HASHES, "nightjar-hash");
        this.passwords = bounded(COMPUTING, QUEUED_PASSWORDS, "nightjar-password");
        this.history = Executors.newFixedThreadPool(SCANS, named("nightjar-history"));
        this.conversions = Executors.newFixedThreadPool(COMPUTING, named("nightjar-json"));
        this.maintenance = timed("nightjar-maintenance");
        this.ticker = timed("nightjar-ticker");
        this.watchdog = timed("nightjar-watchdog");
    }

    /** Long reads of clients; refuses when too many wait. */
    ExecutorService readers() {
        return readers;
    }

    /** Scans for watchers that are behind: apart from the clients' reads, which may fill their own queue. */
    ExecutorService history() {
        return history;
    }

    /** Collects the metrics: apart from the clients' reads, so that a busy server can still be looked at. */
    ExecutorService scrapes() {
        return scrapes;
    }

    /** Digests of the history, one at a time and apart from the clients' reads, as each reads everything. */
    ExecutorService hashes() {
        return hashes;
    }

    /** Hashes of passwords, each some hundredths of a second of work on purpose. */
    ExecutorService passwords() {
        return passwords;
    }

    /** Where long messages become JSON, and JSON long messages. A call has two tasks here at most, so all may wait. */
    ExecutorService conversions() {
        return conversions;
    }

    /** Compaction and syncs of the store, and what else reads or writes files now and then. */
    ScheduledExecutorService maintenance() {
        return maintenance;
    }

    /** Timeouts and blocking tasks, which must not wait for a ticker that a hung disk has blocked. */
    public TaskRunner tasks() {
        return tasks;
    }

    /** Timers; their tasks are short. */
    ScheduledExecutorService ticker() {
        return ticker;
    }

    /** Runs a short task again and again on the ticker, also if it fails: else leases, say, would never end again. */
    void every(long millis, Runnable task) {
        every(ticker, millis, task);
    }

    /**
     * The same on a thread that runs nothing else, because a hung disk can block the ticker on one of JRaft's locks.
     */
    void watchEvery(long millis, Runnable task) {
        every(watchdog, millis, task);
    }

    /** The same for a task that reads files, which may take long: beside the ticker. */
    void readEvery(long millis, Runnable task) {
        every(maintenance, millis, task);
    }

    @SuppressWarnings("FutureReturnValueIgnored") // ends with the executor
    private static void every(ScheduledExecutorService executor, long millis, Runnable task) {
        Runnable lasting = () -> {
            try {
                task.run();
            } catch (RuntimeException | Error e) {
                LOG.atError().setCause(e).log("a periodic task failed");
            }
        };
        executor.scheduleWithFixedDelay(lasting, millis, millis, TimeUnit.MILLISECONDS);
    }

    private ExecutorService bounded(int threads, int queued, String name) {
        return new ThreadPoolExecutor(
                threads,
                threads,
                0,
                TimeUnit.SECONDS,
                new LinkedBlockingQueue<>(queued),
                named(name),
                new ThreadPoolExecutor.AbortPolicy());
    }

    /** What is due later is not waited for in {@link #close}. */
    private ScheduledExecutorService timed(String name) {
        ScheduledThreadPoolExecutor executor = new ScheduledThreadPoolExecutor(1, named(name));
        executor.setExecuteExistingDelayedTasksAfterShutdownPolicy(false);
        return executor;
    }

    /** Creates threads that {@link #close} waits for. */
    public ThreadFactory named(String name) {
        return tracker.factory(name);
    }

    /** Stops all threads; what is running ends first. */
    @Override
    public void close() {
        List<ExecutorService> all =
                List.of(watchdog, ticker, maintenance, readers, history, scrapes, hashes, passwords, conversions);
        for (ExecutorService executor : all) {
            executor.shutdown();
        }
        tasks.close();
        try {
            for (ExecutorService executor : all) {
                if (!executor.awaitTermination(STOP_SECONDS, TimeUnit.SECONDS)) {
                    executor.shutdownNow();
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        tracker.join();
    }
}
