/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.Closure;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.entity.LogEntry;
import com.alipay.sofa.jraft.error.RaftError;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.Consumer;

/**
 * Appends proposals on the replication loop, instead of {@code Node.apply}. Thread-safe.
 *
 * <p>JRaft would pass a proposal to a thread of its own, and from there to a worker for each follower, which passes the
 * message to the network. This class calls the method of that first thread, and keeps the tasks that it forks on the loop.
 */
final class ProposalAppender {
    private static final MethodHandle NEW_TASK;
    private static final VarHandle ENTRY;
    private static final VarHandle DONE;
    private static final VarHandle EXPECTED_TERM;
    private static final MethodHandle APPEND;

    static {
        try {
            MethodHandles.Lookup node = MethodHandles.privateLookupIn(NodeImpl.class, MethodHandles.lookup());
            Class<?> type = node.findClass(NodeImpl.class.getName() + "$LogEntryAndClosure");
            MethodHandles.Lookup task = MethodHandles.privateLookupIn(type, node);
            NEW_TASK = task.findConstructor(type, MethodType.methodType(void.class));
            ENTRY = task.findVarHandle(type, "entry", LogEntry.class);
            DONE = task.findVarHandle(type, "done", Closure.class);
            EXPECTED_TERM = task.findVarHandle(type, "expectedTerm", long.class);
            APPEND = node.findVirtual(
                    NodeImpl.class, "executeApplyingTasks", MethodType.methodType(void.class, List.class));
        } catch (ReflectiveOperationException e) {
            throw new ExceptionInInitializerError(e);
        }
    }

    private final NodeImpl node;
    private final Executor replicationLoop;
    private final Consumer<Throwable> onFailure;
    private final ScopedValue.Carrier forkToLoop;

    /** @param onFailure must stop the member */
    ProposalAppender(NodeImpl node, Executor replicationLoop, Consumer<Throwable> onFailure) {
        this.onFailure = onFailure;
        this.node = node;
        this.replicationLoop = replicationLoop;
        forkToLoop = ScopedValue.where(JraftTasks.FORK_TO, replicationLoop);
    }

    /** Appends a command if this node leads in {@code term}, and otherwise fails {@code done}. Keeps the order of calls. */
    void append(ByteBuffer command, long term, Closure done) {
        replicationLoop.execute(() -> forkToLoop.run(() -> appendNow(command, term, done)));
    }

    private void appendNow(ByteBuffer command, long term, Closure done) {
        LogEntry entry = new LogEntry();
        entry.setData(command);
        try {
            Object task = NEW_TASK.invoke();
            ENTRY.set(task, entry);
            DONE.set(task, done);
            EXPECTED_TERM.set(task, term);
            APPEND.invokeExact(node, List.of(task));
        } catch (Throwable e) {
            onFailure.accept(e); // JRaft may have counted the entry without appending it
            done.run(new Status(RaftError.ESTOP, "failed to append the entry"));
        }
    }
}
