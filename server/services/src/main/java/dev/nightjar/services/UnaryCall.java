/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import dev.nightjar.base.Supervisor;
import dev.nightjar.mvcc.Retention;
import dev.nightjar.node.WritePath;
import dev.nightjar.node.admission.RetentionLimiter.Registration;
import dev.nightjar.node.admission.StateGrowth;
import dev.nightjar.node.admission.StoreQuota;
import dev.nightjar.node.proposal.PendingWrite;
import dev.nightjar.node.proposal.ReadBarrier;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.ProtoParser;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.Result;
import dev.nightjar.state.auth.Caller;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.memory.CallAccount;
import dev.nightjar.wire.memory.ResourcePool;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.channel.EventLoop;
import java.nio.ByteBuffer;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A call with one request and one response. Confined to the call's event loop unless noted otherwise. */
public final class UnaryCall implements RawCall.Listener {

    /** Handles the request of a call. The buffer is valid only until the handler returns. */
    @FunctionalInterface
    public interface Handler {
        void handle(UnaryCall call, ByteBuf request);
    }

    /** A call that records its steps as trace spans. */
    public interface TracedCall extends RawCall {
        /** Records a step, with times from {@link System#nanoTime}. Called on the event loop or a reader thread. */
        void step(String name, long startNanos, long endNanos);
    }

    private static final Logger LOG = LoggerFactory.getLogger(UnaryCall.class);
    private static final String DESCRIPTION = "a unary call";
    private static final byte[] EMPTY = {};

    private final RawCall call;
    private final Authorization authorization;
    private final CallLog log;
    private final Handler handler;
    private final long startNanos = System.nanoTime();
    private boolean requestReceived;
    private boolean closed;
    private byte @Nullable [] requestBytes;
    private Authorization.@Nullable Check responseCheck;
    private @Nullable ChunkedResponse chunkedResponse;
    private @Nullable Runnable memoryWaiter;
    private @Nullable Registration registration;
    private @Nullable Runnable abortHandler;
    private @Nullable Runnable releaseActions;

    UnaryCall(RawCall call, Authorization authorization, CallLog log, Handler handler) {
        this.call = call;
        this.authorization = authorization;
        this.log = log;
        this.handler = handler;
    }

    public RawCall raw() {
        return call;
    }

    /** Returns the call's event loop. Thread-safe. */
    public EventLoop eventLoop() {
        return call.eventLoop();
    }

    @Override
    public void onMessage(ByteBuf message) {
        if (requestReceived) {
            call.memory().request().holdUntilProcessed();
            finish(Statuses.tooManyMessages(DESCRIPTION));
            return;
        }
        requestReceived = true;
        handler.handle(this, message);
    }

    @Override
    public void onHalfClose() {
        if (!requestReceived) {
            finish(Statuses.missingMessage(DESCRIPTION));
        }
    }

    @Override
    public void onCancel(Status status) {
        // A write that was already proposed continues; the transport drops its response.
        logCall(null, null);
        close();
        runAbortHandler();
    }

    @Override
    public void onWritable() {
        if (chunkedResponse != null) {
            chunkedResponse.advance();
        } else if (memoryWaiter != null) {
            memoryWaiter.run();
        }
    }

    /** Returns the parsed request, or fails the call and returns null. */
    public <M extends Message> @Nullable M parse(Parser<M> parser, ByteBuf message) {
        try {
            return ProtoParser.parseRequest(parser, message.nioBuffer());
        } catch (InvalidProtocolBufferException e) {
            finish(Statuses.malformed(e));
            return null;
        }
    }

    // Authorization

    /** Returns the caller as of the last authorization. */
    public Caller caller() {
        return authorization.caller();
    }

    /** See {@link Authorization#writer}. */
    public Caller writer() {
        return authorization.writer();
    }

    /**
     * Authorizes a write before the handler has acted on it. If this returns false the handler must return: either the
     * call has failed, or the request will be handled again after a read barrier.
     */
    public boolean authorizeWrite(Authorization.Check check) {
        return authorize(check, true);
    }

    /** Like {@link #authorizeWrite}, for a request that can be rejected without a quorum. */
    public boolean authorizeRead(Authorization.Check check) {
        return authorize(check, false);
    }

    private boolean authorize(Authorization.Check check, boolean needsQuorum) {
        ApiError error = authorization.check(check);
        if (error != null && authorization.retryAfterBarrier(needsQuorum)) {
            requestReceived = false;
        } else if (error != null) {
            finish(authorization.status(error));
        }
        return error == null;
    }

    /** Authorizes the call again after it has waited. Fails the call and returns false if it is denied. */
    public boolean reauthorize(Authorization.Check check) {
        ApiError error = authorization.check(check);
        if (error != null) {
            finish(authorization.status(error));
        }
        return error == null;
    }

    /** Like {@link #reauthorize(Authorization.Check)}, with only the method's access policy. */
    public boolean reauthorize() {
        return reauthorize(Authorization.Check.NONE);
    }

    /** Returns whether the caller has a permission that the call can do without. */
    public boolean isPermitted(Authorization.Check check) {
        return authorization.check(check) == null;
    }

    /** Sets a check to repeat just before the response is sent, for reads that may wait in a queue. */
    public void reauthorizeBeforeResponse(Authorization.Check check) {
        responseCheck = check;
    }

    private boolean authorizeResponse() {
        return responseCheck == null || reauthorize(responseCheck);
    }

    /** Fails the call if its read retains too much before the call is closed. Call at most once, on an open call. */
    public void limitRetention(Supplier<Retention> retention) {
        registration = authorization.limitRetention(retention, () -> finish(ChunkedResponse.TOO_SLOW));
        registration.markNotResumable();
    }

    // Asynchronous steps

    /** Runs a step outside {@link #onMessage}, and fails the call if it throws. */
    public void runStep(Runnable step) {
        try {
            step.run();
        } catch (RuntimeException | Error e) {
            Supervisor.reportIfFatal(e);
            failInternal(e);
        }
    }

    /** Runs the step that sends the response, and then {@link #release}. */
    public void runFinalStep(Runnable step) {
        runStep(step);
        release();
    }

    /**
     * Runs a step once the call has memory for its response, unless the call is closed first.
     *
     * @param tryReserve asks the call's {@link RawCall#memory() account}
     */
    public void afterReserving(Predicate<CallAccount> tryReserve, Runnable step) {
        memoryWaiter = null;
        if (closed) {
            return;
        }
        if (tryReserve.test(call.memory())) {
            step.run();
        } else {
            memoryWaiter = () -> afterReserving(tryReserve, step);
        }
    }

    /** Runs a step once all acknowledged writes are readable, if the caller is still authorized. */
    public void afterReadBarrier(ReadBarrier barrier, Runnable step) {
        barrier.await(call.eventLoop(), onBarrier(step));
    }

    /** Like {@link #afterReadBarrier}, with {@link ReadBarrier#awaitKeys}. */
    public void afterKeyBarrier(ReadBarrier barrier, Runnable step) {
        barrier.awaitKeys(call.eventLoop(), onBarrier(step));
    }

    private Consumer<@Nullable ApiError> onBarrier(Runnable step) {
        long barrierStartNanos = isTraced() ? System.nanoTime() : 0;
        return error -> {
            if (isTraced()) {
                recordStep("read barrier", barrierStartNanos, System.nanoTime());
            }
            if (error != null) {
                fail(error);
            } else if (reauthorize()) {
                runStep(step);
            }
        };
    }

    /**
     * Runs a step once the store has space for a write, which is normally at once. A waiting request is charged with its size,
     * so the step must not retain more than the message.
     */
    public void afterQuotaCheck(WritePath writes, long costBytes, Consumer<ApiError> onRejected, Runnable step) {
        StoreQuota.SpaceRequest request = writes.requestSpace(costBytes);
        if (request == null) {
            step.run();
        } else {
            awaitSpace(request, error -> runStep(error == null ? step : () -> onRejected.accept(error)));
        }
    }

    private void awaitSpace(StoreQuota.SpaceRequest request, Consumer<@Nullable ApiError> callback) {
        if (!closed && !request.tryComplete(call.eventLoop(), result -> runStep(() -> callback.accept(result)))) {
            CallTasks.retryLater(call, () -> runStep(() -> awaitSpace(request, callback)));
        }
    }

    /** Like {@link CallTasks#tryOffload}, but fails the call if the work is rejected or throws. */
    public void offload(Executor executor, Supplier<Runnable> work) {
        boolean accepted = CallTasks.tryOffload(call, executor, () -> {
            try {
                return work.get();
            } catch (RuntimeException | Error e) {
                Supervisor.reportIfFatal(e);
                return () -> runFinalStep(() -> failInternal(e));
            }
        });
        if (!accepted) {
            runFinalStep(() -> fail(ApiError.STOPPED));
        }
    }

    /** Proposes a command in the caller's name. The result is delivered on the event loop. */
    public void propose(WritePath writes, CommandType type, byte[] body, Consumer<Result> callback) {
        propose(writes, type, body, StateGrowth.NONE, callback);
    }

    public void propose(
            WritePath writes, CommandType type, byte[] body, StateGrowth growth, Consumer<Result> callback) {
        writes.submit(
                PendingWrite.of(type, body, call.eventLoop(), callback).withCaller(writer()), growth, this::isClosed);
    }

    /** Replaces the action that runs if the call is canceled or fails. It runs at once if the call is closed. */
    public void onAbort(Runnable action) {
        abortHandler = action;
        if (closed) {
            runAbortHandler();
        }
    }

    private void runAbortHandler() {
        Runnable action = abortHandler;
        if (action != null) {
            abortHandler = null;
            action.run();
        }
    }

    /** Adds an action that frees memory acquired for building the response. */
    public void onRelease(Runnable action) {
        Runnable previous = releaseActions;
        releaseActions = previous == null
                ? action
                : () -> {
                    previous.run();
                    action.run();
                };
    }

    /** Runs the {@link #onRelease} actions once, when the response has been built or is no longer needed. */
    public void release() {
        Runnable actions = releaseActions;
        if (actions != null) {
            releaseActions = null;
            actions.run();
        }
    }

    // Completion

    /** Sends the response and closes the call. */
    public void respond(MessageLite response) {
        respond(ProtoEncoding.frame(call, response));
    }

    /** Sends a response that is already framed and closes the call. Takes ownership of the buffer. */
    public void respond(ByteBuf framed) {
        if (!call.memory().admits(framed.readableBytes())) {
            framed.release();
            finish(ResourcePool.UNREAD_RESPONSES);
        } else if (authorizeResponse()) {
            logCall(framed, null);
            close();
            call.sendAndFinish(framed);
            abortHandler = null;
        } else {
            framed.release();
        }
    }

    /** Starts sending a response in chunks; the last one closes the call. */
    public void respond(ChunkedResponse response) {
        if (closed || !authorizeResponse()) {
            response.cancel();
        } else {
            chunkedResponse = response;
            call.memory().release();
            response.start();
        }
    }

    public void fail(ApiError error) {
        finish(Statuses.status(error));
    }

    /** Logs an unexpected exception, caused by a bug or by corrupt files, and fails the call. */
    public void failInternal(Throwable cause) {
        LOG.atError().setCause(cause).log("call failed");
        finish(Statuses.status(cause, Statuses.INTERNAL_ERROR));
    }

    public void finish(Status status) {
        logCall(null, status.isOk() ? chunkedResponse : null);
        close();
        call.finish(status);
        if (!status.isOk()) {
            runAbortHandler();
        }
    }

    public boolean isClosed() {
        return closed;
    }

    private void close() {
        closed = true;
        if (registration != null) {
            registration.close();
        }
        call.memory().release();
        ChunkedResponse response = chunkedResponse;
        if (response != null) {
            chunkedResponse = null;
            response.cancel();
        }
    }

    /** Retains the request for logging. It must not contain unknown fields. */
    public void recordRequest(byte[] request) {
        requestBytes = request;
    }

    /** Returns the recorded request, or an empty array. */
    public byte[] recordedRequest() {
        return requestBytes == null ? EMPTY : requestBytes;
    }

    public boolean isTraced() {
        return call instanceof TracedCall;
    }

    /** See {@link TracedCall#step}. */
    public void recordStep(String name, long stepStartNanos, long stepEndNanos) {
        if (call instanceof TracedCall traced) {
            traced.step(name, stepStartNanos, stepEndNanos);
        }
    }

    private void logCall(@Nullable ByteBuf framed, @Nullable ChunkedResponse chunked) {
        long nanos = System.nanoTime() - startNanos;
        if (closed || !log.isEnabled(nanos)) {
            return;
        }
        if (framed != null) {
            int bytes = framed.readableBytes() - ProtoEncoding.PREFIX_BYTES;
            log.log(
                    call,
                    nanos,
                    requestBytes,
                    framed.nioBuffer(framed.readerIndex() + ProtoEncoding.PREFIX_BYTES, bytes),
                    bytes);
        } else if (chunked != null) {
            ChunkedResponse.Envelope envelope = chunked.envelope();
            log.log(call, nanos, requestBytes, ByteBuffer.wrap(envelope.tail()), envelope.messageBytes());
        } else {
            log.log(call, nanos, requestBytes, null, 0);
        }
    }
}
