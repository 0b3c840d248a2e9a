/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import dev.nightjar.base.Heap;
import dev.nightjar.base.Supervisor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/** A pool that manages with the threads that it has if no more can be started. Thread-safe. */
class WorkerPool extends ThreadPoolExecutor {
    private static final long KEEP_ALIVE_SECONDS = 10;

    WorkerPool(int threads, int maxThreads, int maxQueued, ThreadFactory factory) {
        super(threads, maxThreads, KEEP_ALIVE_SECONDS, TimeUnit.SECONDS, new LinkedBlockingQueue<>(maxQueued), factory);
    }

    @Override
    public void execute(Runnable task) {
        try {
            super.execute(task);
        } catch (OutOfMemoryError e) {
            if (Heap.isExhausted(e) || getPoolSize() == 0) {
                Supervisor.reportIfError(e);
                throw e;
            }
            if (!getQueue().offer(task)) {
                throw new RejectedExecutionException(e);
            }
        }
    }
}
