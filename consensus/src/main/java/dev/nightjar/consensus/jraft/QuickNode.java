/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.Closure;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.entity.LogEntry;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.entity.Task;
import com.alipay.sofa.jraft.error.RaftError;
import dev.nightjar.common.SerialExecutor;
import dev.nightjar.consensus.ConsensusConfig;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.lang.invoke.VarHandle;
import java.lang.reflect.Constructor;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executor;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The engine's node, for threads that must not wait. The engine hands each step to a thread of its own, and a lone
 * write went through a dozen of them, each of which the system had to wake. Here the thread that brings a short step
 * does it, if no other is inside the node. Any thread.
 *
 * <p>The engine has no door for that: its own thread for proposals calls a private method, and so does this class. It
 * does not load if another version of the engine has it no more.
 */
class QuickNode extends NodeImpl {
    /** Entries up to this size are copied and sent in a fraction of a millisecond. */
    static final int SHORT_BYTES = 64 << 10;

    private static final Logger LOG = LoggerFactory.getLogger(QuickNode.class);

    private static final MethodHandle APPEND;

    private static final Constructor<?> PROPOSAL;

    /** Not as {@code Field}s: for each of these Java makes two or three classes when it is first set. */
    private static final VarHandle ENTRY;

    private static final VarHandle DONE;
    private static final VarHandle TERM;

    static {
        try {
            Class<?> proposal = Class.forName(NodeImpl.class.getName() + "$LogEntryAndClosure");
            PROPOSAL = proposal.getDeclaredConstructor();
            PROPOSAL.setAccessible(true);
            APPEND = MethodHandles.privateLookupIn(NodeImpl.class, MethodHandles.lookup())
                    .findVirtual(NodeImpl.class, "executeApplyingTasks", MethodType.methodType(void.class, List.class));
            MethodHandles.Lookup fields = MethodHandles.privateLookupIn(proposal, MethodHandles.lookup());
            ENTRY = fields.findVarHandle(proposal, "entry", LogEntry.class);
            DONE = fields.findVarHandle(proposal, "done", Closure.class);
            TERM = fields.findVarHandle(proposal, "expectedTerm", long.class);
        } catch (ReflectiveOperationException e) {
            throw new ExceptionInInitializerError(e);
        }
    }

    private final SerialExecutor proposals;

    /** @param executor for what is not short, or has to wait for the lock */
    QuickNode(String group, PeerId self, Executor executor) {
        super(group, self);
        proposals = new SerialExecutor(
                executor,
                ConsensusConfig.Limits.MAX_PROPOSALS_IN_FLIGHT + ConsensusConfig.Limits.MAX_URGENT_PROPOSALS_IN_FLIGHT);
        JraftTasks.register(group, executor);
    }

    /**
     * Puts an entry into the log, behind those that the same thread has brought before, and sends it. What becomes of
     * it is told by the task.
     */
    final void propose(Task task) {
        boolean isShort = task.getData().remaining() <= SHORT_BYTES;
        if (!isShort || !proposals.tryRunInline(() -> tryHere(() -> append(task)))) {
            proposals.execute(() -> append(task));
        }
    }

    private void append(Task task) {
        try {
            LogEntry entry = new LogEntry();
            entry.setData(task.getData());
            Object proposal = PROPOSAL.newInstance();
            ENTRY.set(proposal, entry);
            DONE.set(proposal, task.getDone());
            TERM.set(proposal, task.getExpectedTerm());
            List<Object> batch = new ArrayList<>(1); // the engine changes it
            batch.add(proposal);
            APPEND.invokeExact((NodeImpl) this, batch);
        } catch (Throwable e) { // as the compiler knows nothing of what the method throws
            LOG.error("the engine has failed to take a proposal", e);
            task.getDone().run(new Status(RaftError.EINTERNAL, String.valueOf(e)));
        }
    }

    /**
     * Does a short step on this thread, and the tasks that it leaves, unless another thread is inside the node and may
     * be writing to the disk there.
     *
     * @return false if nothing was done
     */
    final boolean tryHere(Runnable step) {
        if (!writeLock.tryLock()) {
            return false;
        }
        writeLock.unlock(); // the step takes the lock where it needs it, and gives it back where it must not have it
        JraftTasks.runInline(step);
        return true;
    }
}
