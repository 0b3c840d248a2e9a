/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package com.alipay.sofa.jraft.rpc;

import com.alipay.sofa.jraft.Closure;
import com.alipay.sofa.jraft.Status;
import dev.nightjar.base.Supervisor;
import dev.nightjar.consensus.jraft.JraftTasks;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs tasks, mostly heartbeats, on the owning member's threads. The original uses a static pool that never shrinks.
 */
@NullMarked
public final class RpcUtils {
    private static final Logger LOG = LoggerFactory.getLogger(RpcUtils.class);

    private RpcUtils() {}

    public static Future<?> runInThread(Runnable task) {
        return JraftTasks.fork(task);
    }

    public static @Nullable Future<?> runClosureInThread(@Nullable Closure done, Status status) {
        return done == null ? null : runInThread(toTask(done, status));
    }

    public static void runClosureInExecutor(Executor executor, @Nullable Closure done, Status status) {
        if (done != null) {
            executor.execute(toTask(done, status));
        }
    }

    /** Returns a task that runs a closure and logs its failure. */
    public static Runnable toTask(Closure done, Status status) {
        return () -> {
            try {
                done.run(status);
            } catch (RuntimeException | Error e) {
                Supervisor.reportIfError(e);
                LOG.error("a JRaft callback failed", e);
            }
        };
    }
}
