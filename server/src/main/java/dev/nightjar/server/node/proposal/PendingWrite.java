/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.proposal;

import dev.nightjar.api.etcdserverpb.AlarmRequest;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.CommandCodec;
import dev.nightjar.core.apply.CommandType;
import dev.nightjar.core.apply.Result;
import dev.nightjar.core.auth.Caller;
import dev.nightjar.server.node.maintenance.StoreQuota;
import java.nio.ByteBuffer;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One write on its way through the log: a client's, created and finished on its loop, or one of the member's own, on
 * its ticker. In between it only passes through queues.
 */
public abstract class PendingWrite {
    private static final Logger LOG = LoggerFactory.getLogger(PendingWrite.class);

    private final CommandType type;
    private final byte[] body;
    private final Executor loop;
    private Caller caller = Caller.ANONYMOUS;
    private long submittedNanos;
    private @Nullable Steps steps;
    private long turnNanos;
    private long appliedNanos;
    private boolean finished;
    private @Nullable StoreQuota quota;

    /**
     * @param body the request's bytes
     * @param loop where {@link #complete} is to be called
     */
    protected PendingWrite(CommandType type, byte[] body, Executor loop) {
        this.type = type;
        this.body = body;
        this.loop = loop;
    }

    /**
     * One of the writes that are few, so that an object more does not matter.
     *
     * @param then takes the outcome, see {@link #complete}
     */
    public static PendingWrite of(CommandType type, byte[] body, Executor loop, Consumer<Result> then) {
        return new PendingWrite(type, body, loop) {
            @Override
            protected void complete(Result result) {
                then.accept(result);
            }
        };
    }

    /** Notes who sent it, before it is submitted. */
    public final PendingWrite by(Caller sender) {
        caller = sender;
        return this;
    }

    /** One that changes nothing: a look at the alarms. */
    public static PendingWrite ofNothing(Executor loop, Consumer<Result> then) {
        return of(CommandType.ALARM, AlarmRequest.getDefaultInstance().toByteArray(), loop, then);
    }

    public final CommandType type() {
        return type;
    }

    public final byte[] body() {
        return body;
    }

    /** Bytes that it takes of a log entry. */
    final int entryBytes() {
        return CommandCodec.bytes(caller, body);
    }

    final void encode(ByteBuffer entry) {
        CommandCodec.putCommand(entry, type, caller, body);
    }

    final Executor loop() {
        return loop;
    }

    /** Notes when the write entered the queue; before other threads see it. */
    public final void submitted(long nanos) {
        submittedNanos = nanos;
    }

    public final long submittedNanos() {
        return submittedNanos;
    }

    /** Is told of the steps of a write; the times are those of {@link System#nanoTime}. */
    @FunctionalInterface
    public interface Steps {
        void done(String name, long fromNanos, long untilNanos);
    }

    /** Has the steps of this write told before it is complete. */
    public final void trace(Steps told) {
        steps = told;
    }

    /**
     * Notes when it was carried out, if anybody wants to know; on the apply thread, before it is finished.
     *
     * @param turnNanos when its entry had its turn
     */
    public final void applied(long turnNanos) {
        if (steps != null) {
            this.turnNanos = turnNanos;
            appliedNanos = System.nanoTime();
        }
    }

    /** How long it waited for the log, and how long it took to carry out; nothing unless it was. */
    protected final void tellSteps() {
        Steps told = steps;
        if (told != null && appliedNanos != 0) {
            told.done("commit", submittedNanos, turnNanos);
            told.done("apply", turnNanos, appliedNanos);
        }
    }

    /**
     * Hands over the outcome; later calls do nothing, as a result may come after a time-out. On the loop. Throws
     * nothing, as other writes are finished in the same task.
     */
    public final void finish(Result result) {
        if (finished) {
            result.drop();
            return;
        }
        finished = true;
        try {
            complete(result);
        } catch (RuntimeException e) {
            LOG.atError().setCause(e).log("a {} could not be answered", type);
        }
    }

    /** Sets, before it is submitted, what raises the alarm if the write is rejected for a full disk. */
    public final void subjectTo(StoreQuota storeQuota) {
        quota = storeQuota;
    }

    /** Finishes a write that was not applied. */
    final void fail(ApiError error) {
        if (error == ApiError.NO_SPACE && quota != null) {
            quota.rejectForFullDisk(loop, reported -> finish(new Result.Failed(reported)));
        } else {
            finish(new Result.Failed(error));
        }
    }

    /** The write's outcome, once, on the loop. */
    protected abstract void complete(Result result);
}
