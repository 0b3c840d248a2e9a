/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.wire.RawCall;
import java.net.InetSocketAddress;
import java.util.ArrayDeque;
import java.util.LinkedHashMap;
import java.util.Queue;
import java.util.concurrent.Executor;

/**
 * Runs expensive tasks round-robin by host, and within a host by connection, so that a flood of logins does not keep the
 * operator out. Thread-safe.
 */
public final class FairExecutor {
    private final Executor workers;

    @GuardedBy("this")
    private final LinkedHashMap<Object, LinkedHashMap<Object, Queue<Runnable>>> hosts = new LinkedHashMap<>();

    public FairExecutor(Executor workers) {
        this.workers = workers;
    }

    /** Returns the executor for the tasks of a call, to be used on its event loop. */
    public Executor of(RawCall call) {
        Object host = call.remoteAddress() instanceof InetSocketAddress inet ? inet.getAddress() : "";
        return task -> execute(host, call.memory().connection(), CallTasks.charged(call, task));
    }

    synchronized void execute(Object host, Object connection, Runnable task) {
        workers.execute(() -> next().run());
        hosts.computeIfAbsent(host, _ -> new LinkedHashMap<>())
                .computeIfAbsent(connection, _ -> new ArrayDeque<>())
                .add(task);
    }

    private synchronized Runnable next() {
        var host = hosts.pollFirstEntry();
        var connection = host.getValue().pollFirstEntry();
        Runnable task = connection.getValue().remove();
        if (!connection.getValue().isEmpty()) {
            host.getValue().put(connection.getKey(), connection.getValue());
        }
        if (!host.getValue().isEmpty()) {
            hosts.put(host.getKey(), host.getValue());
        }
        return task;
    }
}
