/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import dev.nightjar.base.Heap;
import dev.nightjar.base.Supervisor;
import io.netty.channel.IoEventLoopGroup;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.SingleThreadIoEventLoop;
import io.netty.util.concurrent.Future;
import io.netty.util.concurrent.ScheduledFuture;
import java.util.concurrent.Callable;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * An event loop that reports errors to a {@link Supervisor}. Netty only logs an error in a task, cancels a periodic task
 * silently, and leaves the sockets open if an error ends the loop.
 */
final class SupervisedEventLoop extends SingleThreadIoEventLoop {
    /** Keeps a loop that fails at once from spinning. */
    private static final long RESUME_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    private final Supervisor supervisor = Supervisor.current();
    private final Future<?> terminated;

    SupervisedEventLoop(IoEventLoopGroup parent, Executor executor, IoHandlerFactory handlers, Future<?> terminated) {
        super(parent, executor, handlers);
        this.terminated = terminated;
    }

    /** Resumes after an error, because only this thread can close the loop's sockets. */
    @Override
    protected void run() {
        while (true) {
            try {
                super.run();
                return;
            } catch (RuntimeException | Error e) {
                supervisor.fail(e);
                if (!Heap.awaitSpaceAfter(e) && isShuttingDown()) {
                    throw e;
                }
                LockSupport.parkNanos(RESUME_DELAY_NANOS);
            }
        }
    }

    @Override
    public void execute(Runnable task) {
        try {
            super.execute(supervisor.guard(task));
        } catch (Error e) {
            supervisor.fail(e); // the task is lost, and the caller may have recorded it as scheduled
            throw e;
        }
    }

    @Override
    public ScheduledFuture<?> schedule(Runnable task, long delay, TimeUnit unit) {
        return super.schedule(supervisor.guard(task), delay, unit);
    }

    @Override
    public <V> ScheduledFuture<V> schedule(Callable<V> task, long delay, TimeUnit unit) {
        return super.schedule(supervisor.guardCall(task), delay, unit);
    }

    @Override
    public ScheduledFuture<?> scheduleAtFixedRate(Runnable task, long first, long period, TimeUnit unit) {
        return super.scheduleAtFixedRate(supervisor.guard(task), first, period, unit);
    }

    @Override
    public ScheduledFuture<?> scheduleWithFixedDelay(Runnable task, long first, long delay, TimeUnit unit) {
        return super.scheduleWithFixedDelay(supervisor.guard(task), first, delay, unit);
    }

    @Override
    public Future<?> terminationFuture() {
        return terminated;
    }
}
