/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.protobuf.MessageLite;
import dev.nightjar.base.Supervisor;
import dev.nightjar.mvcc.read.Retention;
import dev.nightjar.replication.admission.RetentionLimiter.Registration;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.auth.Caller;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.memory.ResourcePool;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.channel.EventLoop;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.Executor;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A call with one request and one response. Confined to the call's event loop unless noted otherwise. */
public final class UnaryCall implements RawCall.Listener {

    /** Describes the request of a call. The buffer is valid only until the handler returns. */
    @FunctionalInterface
    public interface Handler {
        /** @throws IOException if the message is malformed */
        Request describe(UnaryCall call, ByteBuf message) throws IOException;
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
    private final BiConsumer<UnaryCall, Request> pipeline;
    private final long startNanos = System.nanoTime();
    private boolean requestReceived;
    private Authorization.@Nullable Permit permit;
    private boolean closed;
    private byte @Nullable [] requestBytes;
    private Authorization.@Nullable Check responseCheck;
    private @Nullable ChunkedResponse chunkedResponse;
    private @Nullable Runnable memoryWaiter;
    private @Nullable Registration registration;
    private @Nullable Runnable abortHandler;

    UnaryCall(
            RawCall call,
            Authorization authorization,
            CallLog log,
            Handler handler,
            BiConsumer<UnaryCall, Request> pipeline) {
        this.call = call;
        this.authorization = authorization;
        this.log = log;
        this.handler = handler;
        this.pipeline = pipeline;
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
        handle(message);
    }

    /** Lets the handler describe a message, and submits the result. */
    public void handle(ByteBuf message) {
        int bytes = message.readableBytes();
        try {
            Request request = handler.describe(this, message);
            submit(request.command == null ? request : request.bytes(bytes)); // as in etcd, unknown fields count
        } catch (IOException e) {
            finish(Statuses.malformed(e));
        }
    }

    /** Passes a further step of this call through the {@link RequestPipeline}. */
    public void submit(Request request) {
        pipeline.accept(this, request);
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
            Runnable waiter = memoryWaiter;
            memoryWaiter = null;
            waiter.run();
        }
    }

    /**
     * Sets a callback that runs once when a memory reservation that the call's account has denied should be retried.
     */
    void onMemoryAvailable(Runnable waiter) {
        memoryWaiter = waiter;
    }

    // Authorization

    Authorization authorization() {
        return authorization;
    }

    /** Returns the caller as of the last authorization. */
    public Caller caller() {
        return authorization.caller();
    }

    /** See {@link Authorization#writer}. */
    public Caller writer() {
        return authorization.writer();
    }

    /** Authorizes the call again after it has waited. Fails the call and returns false if it is denied. */
    public boolean reauthorize(Authorization.Check check) {
        ApiError error = authorization.check(check);
        if (error != null) {
            fail(error);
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

    /**
     * Runs {@code work} on an executor, and then a step with its result. Fails the call if the work throws.
     *
     * @return false if the executor has been shut down, which fails the call too
     */
    @CanIgnoreReturnValue
    public <T extends @Nullable Object> boolean offload(Executor executor, Supplier<T> work, Consumer<T> step) {
        boolean accepted = CallTasks.tryOffload(
                call, executor, work, result -> runStep(() -> step.accept(result)), this::failInternal);
        if (!accepted) {
            fail(ApiError.STOPPED);
        }
        return accepted;
    }

    /** Builds the response on an executor and sends it. If it is too large, it is built again once there is memory for it. */
    public void respondFrom(Executor executor, Supplier<ReadResult> read) {
        offload(executor, read, result -> {
            if (result instanceof ReadResult.TooLarge(long bytes)) {
                submit(Request.of(() -> respondFrom(executor, read)).response(ResponseSize.exactly(bytes)));
            } else {
                respond(result);
            }
        });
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

    /** Sends the result of a read, which must not be {@link ReadResult.TooLarge}. */
    public void respond(ReadResult result) {
        switch (result) {
            case ReadResult.Encoded(ByteBuf framed) -> respond(framed);
            case ReadResult.Chunked(var readers, var envelope, var body) ->
                respond(new ChunkedResponse(this, readers, envelope, body));
            case ReadResult.Failed(Status status) -> finish(status);
            case ReadResult.TooLarge _ -> throw new IllegalArgumentException("not a response: " + result);
        }
    }

    /** Starts sending a response in chunks; the last one closes the call. */
    public void respond(ChunkedResponse response) {
        if (closed || !authorizeResponse()) {
            response.cancel();
        } else {
            chunkedResponse = response;
            if (responseCheck != null) {
                permit = authorization.permit(responseCheck, this::checkPermit);
            }
            call.memory().release();
            response.start();
        }
    }

    /** Returns whether a chunked response may continue, and otherwise fails the call. */
    boolean checkPermit() {
        ApiError denied = permit == null ? null : permit.check();
        if (denied != null) {
            fail(denied);
        }
        return denied == null;
    }

    /** Fails the call with the status that its method reports for an error. */
    public void fail(ApiError error) {
        finish(authorization.status(error));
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
        if (permit != null) {
            permit.close();
        }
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
