/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import dev.nightjar.fs.DiskReads;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadFactory;

/**
 * A pool that runs a fixed number of tasks at a time, not counting those that have needed the disk. Such a task gives up
 * its permit, and the pool adds a thread for as long as the task runs. Thread-safe.
 */
final class ReaderPool extends WorkerPool {
    /** More than the queue depth that saturates a cloud volume. Further tasks wait for the disk with their permit. */
    static final int MAX_COLD_TASKS = 64;

    /** Added threads stay for reuse, so the number of threads does not limit the running tasks. */
    private final Semaphore permits;

    ReaderPool(int threads, ThreadFactory factory) {
        super(threads, threads + MAX_COLD_TASKS, Integer.MAX_VALUE, factory);
        permits = new Semaphore(threads, true);
    }

    @Override
    public void execute(Runnable task) {
        super.execute(() -> run(task));
    }

    private void run(Runnable task) {
        boolean[] cold = {false};
        permits.acquireUninterruptibly();
        try {
            DiskReads.observe(task, () -> cold[0] = cold[0] || tryGrow());
        } finally {
            if (cold[0]) {
                shrink();
            } else {
                permits.release();
            }
        }
    }

    private synchronized boolean tryGrow() {
        if (getCorePoolSize() == getMaximumPoolSize()) {
            return false;
        }
        try {
            setCorePoolSize(getCorePoolSize() + 1);
            prestartCoreThread();
        } catch (OutOfMemoryError e) { // no thread could be started, so the task keeps its permit
            shrink();
            return false;
        }
        permits.release();
        return true;
    }

    private synchronized void shrink() {
        setCorePoolSize(getCorePoolSize() - 1);
    }
}
