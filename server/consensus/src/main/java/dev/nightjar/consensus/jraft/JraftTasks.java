/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import dev.nightjar.base.Supervisor;
import dev.nightjar.base.TaskRunner;
import dev.nightjar.base.ThreadTracker;
import dev.nightjar.consensus.jraft.persistence.VoteStorage;
import dev.nightjar.consensus.jraft.rpc.PeerLatency;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.ThreadFactory;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the tasks and threads that JRaft requests through static methods on the member they belong to. JRaft's own
 * static pools would outlive an embedded server. The member is identified by its group ID or, where JRaft passes none,
 * by a scoped value. Public only for the replaced JRaft classes. Thread-safe.
 */
public final class JraftTasks {
    private static final Logger LOG = LoggerFactory.getLogger(JraftTasks.class);

    private static final Map<String, Executor> GROUPS = new ConcurrentHashMap<>();

    /** Bound while a node is initialized and while its timers fire. */
    static final ScopedValue<Owner> OWNER = ScopedValue.newInstance();

    /** If bound, runs the tasks that JRaft forks, instead of the member's workers. */
    static final ScopedValue<Executor> FORK_TO = ScopedValue.newInstance();

    /** The fallback for the rare task whose member is unknown. */
    private static final Executor NEW_THREAD = task -> new ThreadTracker().start("nightjar-raft-callback", task);

    /** The threads of one member, and the measurements that its election timers allow for. */
    record Owner(ThreadTracker threads, TaskRunner tasks, VoteStorage vote, PeerLatency latency) {}

    private JraftTasks() {}

    static void register(String group, Executor executor) {
        GROUPS.put(group, executor);
    }

    static void unregister(String group) {
        GROUPS.remove(group);
    }

    /** Returns a thread factory for the member that is being initialized, if any. */
    public static ThreadFactory threadFactory(String prefix) {
        return (OWNER.isBound() ? OWNER.get().threads() : new ThreadTracker()).factory(prefix);
    }

    /** Runs a task outside the caller's stack, which may hold locks. */
    public static Future<?> fork(String group, Runnable task) {
        return submit(FORK_TO.isBound() ? FORK_TO.get() : GROUPS.getOrDefault(group, NEW_THREAD), task);
    }

    /** Runs a task on another thread of the member in scope. */
    public static Future<?> fork(Runnable task) {
        return submit(OWNER.isBound() ? OWNER.get().tasks() : NEW_THREAD, task);
    }

    private static Future<?> submit(Executor executor, Runnable task) {
        FutureTask<Boolean> future = new FutureTask<>(task, true) {
            @Override
            protected void setException(Throwable failure) {
                Supervisor.reportIfError(failure);
                LOG.error("a Raft task failed", failure); // JRaft never reads the future
                super.setException(failure);
            }
        };
        executor.execute(future);
        return future;
    }
}
