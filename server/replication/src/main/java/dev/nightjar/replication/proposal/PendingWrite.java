/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.proposal;

import dev.nightjar.replication.proposal.Proposer.SpaceGuard;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.CommandCodec;
import dev.nightjar.state.apply.CommandCodec.EntryOrigin;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.Result;
import dev.nightjar.state.auth.Caller;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One command on its way through the Raft log. It is created, submitted and completed on one event loop (the ticker,
 * for a member's own writes); other threads receive it only through queues.
 */
public abstract class PendingWrite {
    private static final Logger LOG = LoggerFactory.getLogger(PendingWrite.class);

    private final CommandType type;
    private final byte[] body;
    private final Executor eventLoop;
    private Caller caller = Caller.ANONYMOUS;
    private @Nullable SpaceGuard spaceGuard;
    private @Nullable Tracer tracer;
    private Runnable onFinished = () -> {};
    private long submittedNanos;
    private long applyStartNanos;
    private long applyEndNanos;
    private boolean finished;

    /** Receives the phases of a traced write. Times are {@link System#nanoTime} values. */
    @FunctionalInterface
    public interface Tracer {
        void onPhase(String name, long startNanos, long endNanos);
    }

    /** @param body the serialized request */
    protected PendingWrite(CommandType type, byte[] body, Executor eventLoop) {
        this.type = type;
        this.body = body;
        this.eventLoop = eventLoop;
    }

    /** Creates a write with a callback. Hot paths subclass instead, which saves an allocation. */
    public static PendingWrite of(CommandType type, byte[] body, Executor eventLoop, Consumer<Result> callback) {
        return new PendingWrite(type, body, eventLoop) {
            @Override
            protected void complete(Result result) {
                callback.accept(result);
            }
        };
    }

    /** Returns a write to submit instead of this one, which also passes the body and the result to an observer. */
    public final PendingWrite observedBy(BiConsumer<byte[], Result> observer) {
        return of(type, body, eventLoop, result -> {
                    observer.accept(body, result);
                    finish(result);
                })
                .withCaller(caller);
    }

    /** Receives the result, exactly once, on the event loop. */
    protected abstract void complete(Result result);

    /** Sets the author, and the user whose permissions are checked at apply time. Must be called before the write is submitted. */
    public final PendingWrite withCaller(Caller caller) {
        this.caller = caller;
        return this;
    }

    public final Caller caller() {
        return caller;
    }

    /** Sets an action that runs before {@link #complete}. Must be called before the write is submitted. */
    public final void onFinished(Runnable action) {
        onFinished = action;
    }

    /** Enables tracing. Must be called before the write is submitted. */
    public final void setTracer(Tracer tracer) {
        this.tracer = tracer;
    }

    /** Reports the commit and apply phases, if the write is traced and was applied. */
    protected final void reportPhases() {
        if (tracer != null && applyEndNanos != 0) {
            tracer.onPhase("commit", submittedNanos, applyStartNanos);
            tracer.onPhase("apply", applyStartNanos, applyEndNanos);
        }
    }

    public final CommandType type() {
        return type;
    }

    public final long submittedNanos() {
        return submittedNanos;
    }

    final byte[] body() {
        return body;
    }

    public final Executor eventLoop() {
        return eventLoop;
    }

    final int encodedBytes() {
        return CommandCodec.encodedSize(caller, body);
    }

    final void setSpaceGuard(SpaceGuard spaceGuard) {
        this.spaceGuard = spaceGuard;
    }

    final void markSubmitted(long nowNanos) {
        submittedNanos = nowNanos;
    }

    final void markApplied(long startNanos) {
        if (tracer != null) {
            applyStartNanos = startNanos;
            applyEndNanos = System.nanoTime();
        }
    }

    /**
     * Completes the write on its event loop. A second result, such as one that follows a timeout, is dropped. Never
     * throws, because the same task completes other writes.
     */
    final void finish(Result result) {
        if (finished) {
            result.discard();
            return;
        }
        finished = true;
        try {
            onFinished.run();
            complete(result);
        } catch (RuntimeException e) {
            LOG.atError().setCause(e).log("failed to respond to a {}", type);
        }
    }

    /** Fails a write on its event loop. */
    public final void fail(ApiError error) {
        if (error == ApiError.NO_SPACE && spaceGuard != null) {
            spaceGuard.onRejected(eventLoop, reported -> finish(new Result.Failed(reported)));
        } else {
            finish(new Result.Failed(error));
        }
    }

    /** Fails writes from any thread, with one task per event loop. */
    static void failAll(List<PendingWrite> writes, ApiError error) {
        IdentityHashMap<Executor, List<PendingWrite>> groups = new IdentityHashMap<>();
        for (PendingWrite write : writes) {
            groups.computeIfAbsent(write.eventLoop, _ -> new ArrayList<>()).add(write);
        }
        groups.forEach((eventLoop, group) -> eventLoop.execute(() -> group.forEach(write -> write.fail(error))));
    }

    static ByteBuffer encodeEntry(EntryOrigin origin, List<PendingWrite> writes) {
        int bytes = CommandCodec.ENTRY_HEADER_BYTES;
        for (PendingWrite write : writes) {
            bytes += write.encodedBytes();
        }
        ByteBuffer entry = ByteBuffer.allocate(bytes);
        CommandCodec.writeEntryHeader(entry, origin, writes.size());
        for (PendingWrite write : writes) {
            CommandCodec.writeCommand(entry, write.type, write.caller, write.body);
        }
        return entry.flip();
    }
}
