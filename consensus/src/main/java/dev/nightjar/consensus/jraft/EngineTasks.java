/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import dev.nightjar.common.TaskRunner;
import dev.nightjar.common.ThreadTracker;
import java.util.ArrayDeque;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.ThreadFactory;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Routes the tasks and threads that JRaft requests through static methods to the member that they belong to, so that
 * they end with it. The member is identified by its group id or, where JRaft passes none, by the calling scope. Public
 * only for the replaced JRaft classes. Thread-safe.
 */
public final class EngineTasks {
    private static final Logger LOG = LoggerFactory.getLogger(EngineTasks.class);

    /** What is left to do by a thread that is inside {@link #runWithTasks}. */
    private static final ThreadLocal<@Nullable ArrayDeque<Runnable>> LEFT = new ThreadLocal<>();

    private static final Map<String, Executor> GROUPS = new ConcurrentHashMap<>();

    /** Bound while a node is initialized and while its timers fire. */
    static final ScopedValue<Owner> OWNER = ScopedValue.newInstance();

    /** For the rare task that has no known member. */
    private static final Executor NEW_THREAD =
            task -> Thread.ofPlatform().daemon().name("nightjar-raft-callback").start(task);

    /** The threads of one member. */
    record Owner(ThreadTracker threads, TaskRunner tasks) {}

    private EngineTasks() {}

    static void register(String group, Executor executor) {
        GROUPS.put(group, executor);
    }

    static void unregister(String group) {
        GROUPS.remove(group);
    }

    /** Returns a factory of threads for the member that is being initialized, if there is one. */
    public static ThreadFactory threadFactory(String prefix) {
        return (OWNER.isBound() ? OWNER.get().threads() : new ThreadTracker()).factory(prefix);
    }

    /** Runs a short step of the engine, and after it, on the same thread, the tasks that it has left. */
    static void runWithTasks(Runnable step) {
        if (LEFT.get() != null) {
            step.run(); // inside another step, which does the rest
            return;
        }
        ArrayDeque<Runnable> left = new ArrayDeque<>();
        LEFT.set(left);
        try {
            step.run();
        } finally {
            for (Runnable task = left.poll(); task != null; task = left.poll()) {
                task.run(); // a future, which does not throw
            }
            LEFT.remove();
        }
    }

    /** Runs a task outside of JRaft's locks: after the current {@link #runWithTasks step}, or on another thread. */
    public static Future<?> submit(String group, Runnable task) {
        ArrayDeque<Runnable> left = LEFT.get();
        return left == null ? fork(group, task) : submit(left::add, task);
    }

    /** Runs a task on another thread. */
    public static Future<?> fork(String group, Runnable task) {
        return submit(GROUPS.getOrDefault(group, NEW_THREAD), task);
    }

    /** The same for a task without a group id. */
    public static Future<?> fork(Runnable task) {
        return submit(OWNER.isBound() ? OWNER.get().tasks() : NEW_THREAD, task);
    }

    private static Future<?> submit(Executor executor, Runnable task) {
        FutureTask<Boolean> future = new FutureTask<>(task, true) {
            @Override
            protected void setException(Throwable failure) {
                LOG.error("a Raft task failed", failure); // JRaft never reads the future
                super.setException(failure);
            }
        };
        executor.execute(future);
        return future;
    }
}
