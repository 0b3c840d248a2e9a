/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package com.alipay.sofa.jraft.util;

import com.alipay.sofa.jraft.Closure;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.rpc.RpcUtils;
import dev.nightjar.consensus.jraft.JraftTasks;
import java.util.concurrent.Future;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/** Runs tasks on the owning member's threads. The original uses static pools and cannot unregister a group. */
@NullMarked
public final class ThreadPoolsFactory {
    private ThreadPoolsFactory() {}

    public static Future<?> runInThread(String groupId, Runnable task) {
        return JraftTasks.fork(groupId, task);
    }

    public static @Nullable Future<?> runClosureInThread(String groupId, @Nullable Closure done) {
        return runClosureInThread(groupId, done, Status.OK());
    }

    public static @Nullable Future<?> runClosureInThread(String groupId, @Nullable Closure done, Status status) {
        return done == null ? null : runInThread(groupId, RpcUtils.toTask(done, status));
    }
}
