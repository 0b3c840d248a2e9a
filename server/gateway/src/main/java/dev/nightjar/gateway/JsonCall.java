/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.gateway;

import static dev.nightjar.wire.grpc.MessageDeframer.PREFIX_BYTES;

import com.google.protobuf.Message;
import dev.nightjar.base.Supervisor;
import dev.nightjar.wire.HttpCall;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.TimeSlicedQueue;
import dev.nightjar.wire.TlsSession;
import dev.nightjar.wire.memory.CallAccount;
import dev.nightjar.wire.memory.RequestReservation;
import dev.nightjar.wire.memory.ResourcePool;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.EventLoop;
import io.netty.handler.codec.http2.Http2Headers;
import java.net.SocketAddress;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Adapts an HTTP exchange with JSON bodies to the {@link RawCall} that gRPC handlers expect. {@link JsonRequestReader}
 * parses the requests and {@link JsonResponseWriter} writes the responses. Not thread-safe; confined to the event loop.
 *
 * <p>The handler is started by the first request, or by the end of an empty body (but see {@link #startBeforeParsing}):
 *
 * <pre>
 *   NEW -- first request --> OPEN -- finish, failure, disconnect --> ENDED
 *   NEW -- malformed request, timeout, disconnect --> ENDED, without starting the handler
 * </pre>
 */
final class JsonCall implements RawCall, HttpCall.Listener, JsonRequestReader.Sink {

    private static final Logger LOG = LoggerFactory.getLogger(JsonCall.class);

    /** Holds at most two tasks per call: one for its next request, and one for a converted response chunk. */
    private static final TimeSlicedQueue TIME_SLICES = new TimeSlicedQueue();

    private enum State {
        NEW,
        OPEN,
        ENDED
    }

    private final HttpCall http;
    private final Route route;
    private final Http2Headers headers;
    private final boolean eventStream;
    private final JsonRequestReader reader;
    private final JsonResponseWriter writer;

    /** Charges the last delivered request, which the handler may retain until it finishes the call. */
    private final RequestReservation delivered;

    private final long startNanos = System.nanoTime();

    private State state = State.NEW;
    private boolean startsEarly;
    private Listener listener = Listener.NOOP;
    private @Nullable Future<?> deadline;

    JsonCall(HttpCall http, Route route, ResponseFormat format, Http2Headers headers) {
        this.http = http;
        this.route = route;
        this.headers = headers;
        eventStream = format instanceof EventStreamFormat;
        reader = new JsonRequestReader(http, route, this::offload, this::runInTimeSlice, this);
        writer = new JsonResponseWriter(http, route, format, this::offload, this::onDrained);
        delivered = http.memory().request();
        http.read();
    }

    /** Sets the deadline of the call, relative to now. */
    void setTimeout(long nanos) {
        deadline = http.eventLoop().schedule(() -> fail(DEADLINE_EXCEEDED), nanos, TimeUnit.NANOSECONDS);
    }

    /** Sets the length of the body, so that no more memory than that is reserved for a request. */
    void setContentLength(long bytes) {
        reader.setContentLength(bytes);
    }

    /** Starts the handler on the first bytes of the body, so that it can reject the call before they are parsed. */
    void startBeforeParsing() {
        startsEarly = true;
    }

    /** Delivers a request that was taken from the URL, once the HTTP call has been opened. A body is discarded. */
    void useRequest(Message request) {
        reader.close();
        http.eventLoop().execute(() -> {
            onRequest(Unpooled.wrappedBuffer(request.toByteArray()));
            onLastRequest();
        });
    }

    // ---- HttpCall.Listener and JsonRequestReader.Sink

    @Override
    public void onBody(ByteBuf chunk) {
        if (startsEarly) {
            startHandler();
        }
        reader.onBody(chunk);
    }

    @Override
    public void onEnd() {
        reader.onEnd();
    }

    @Override
    public void onInputFailed(Status status) {
        if (reader.isOpen() || !isBounded()) {
            fail(status);
        }
    }

    @Override
    public boolean isBounded() {
        return !route.isOpenEnded();
    }

    @Override
    public void onWritable() {
        writer.advance();
        if (!writer.isFull()) {
            notifyListener(Listener::onWritable);
        }
    }

    /** Called when the backlog of unconverted responses has drained. */
    private void onDrained() {
        if (isWritable()) {
            notifyListener(Listener::onWritable);
        }
    }

    @Override
    public void onClosed() {
        boolean open = state == State.OPEN;
        end(CANCELLED);
        writer.close();
        if (open) {
            notifyListener(handler -> handler.onCancel(CANCELLED));
        }
    }

    @Override
    public void onRequest(ByteBuf message) {
        startHandler();
        try {
            if (state == State.OPEN && !delivered.tryDeliver(message.readableBytes())) {
                fail(ResourcePool.TOO_MANY_BYTES);
            } else if (state == State.OPEN) {
                route.observer().messageReceived(route.name(), message.readableBytes());
                notifyListener(open -> open.onMessage(message));
            }
        } finally {
            message.release();
        }
    }

    @Override
    public void onLastRequest() {
        startHandler();
        if (state == State.OPEN) {
            notifyListener(Listener::onHalfClose);
        }
    }

    private void startHandler() {
        if (state == State.NEW) {
            state = State.OPEN;
            route.observer().callStarted(route.name());
            runGuarded(() -> listener = route.handler().start(this, headers));
        }
    }

    /**
     * Runs a conversion on the conversion executor, and then the continuation that it returns on the event loop. An
     * exception in either aborts the call.
     */
    private void offload(Supplier<Runnable> work) {
        route.conversionExecutor().execute(() -> runInTimeSlice(runConversion(work)));
    }

    private void runInTimeSlice(Runnable continuation) {
        TIME_SLICES.submit(http.eventLoop(), () -> runContinuation(continuation));
    }

    private Runnable runConversion(Supplier<Runnable> work) {
        try {
            return work.get();
        } catch (RuntimeException | Error e) {
            Supervisor.reportIfFatal(e);
            return () -> abort(e);
        }
    }

    private void runContinuation(Runnable continuation) {
        try {
            continuation.run();
        } catch (RuntimeException | Error e) {
            Supervisor.reportIfFatal(e);
            abort(e);
        }
    }

    private void abort(Throwable failure) {
        LOG.error("{} failed", route.name(), failure);
        reader.endParsing();
        writer.close();
        http.abort();
        fail(HANDLER_FAILED);
    }

    private void notifyListener(Consumer<Listener> event) {
        runGuarded(() -> event.accept(listener));
    }

    /** Runs handler code, and fails the call if it throws. */
    private void runGuarded(Runnable task) {
        try {
            task.run();
        } catch (RuntimeException | Error e) {
            Supervisor.reportIfFatal(e);
            LOG.error("{} failed", route.name(), e);
            fail(listener.statusOf(e, HANDLER_FAILED));
        }
    }

    // ---- RawCall

    @Override
    public void setAutoRead(boolean enabled) {
        reader.setAutoRead(enabled);
    }

    @Override
    public void send(ByteBuf framedMessages, int messages) {
        send(framedMessages, messages, messages * PREFIX_BYTES);
    }

    @Override
    public void sendPart(ByteBuf part, boolean first) {
        if (first) {
            writer.beginParts();
        }
        send(part, first ? 1 : 0, first ? PREFIX_BYTES : 0);
    }

    @Override
    public @Nullable Consumer<ByteBuf> newMeter() {
        return writer.newMeter();
    }

    private void send(ByteBuf framed, int messages, int prefixBytes) {
        if (state == State.OPEN) {
            route.observer().messagesSent(route.name(), messages, framed.readableBytes() - prefixBytes);
            writer.send(framed);
        } else {
            framed.release();
        }
    }

    @Override
    public void sendAndFinish(ByteBuf framedMessage) {
        delivered.release();
        if (state == State.OPEN) {
            int bytes = framedMessage.readableBytes() - PREFIX_BYTES;
            route.observer().messagesSent(route.name(), 1, bytes);
            writer.sendAndFinish(framedMessage);
            end(Status.OK);
        } else {
            framedMessage.release();
        }
    }

    @Override
    public void finish(Status status) {
        delivered.release();
        writeStatus(status);
    }

    private void writeStatus(Status status) {
        if (state != State.ENDED) {
            end(status);
            writer.finish(status);
        }
    }

    @Override
    public void fail(Status status) {
        boolean open = state == State.OPEN;
        writeStatus(status);
        if (open) {
            notifyListener(handler -> handler.onCancel(status));
        }
    }

    private void end(Status status) {
        if (state == State.OPEN) {
            route.observer().callEnded(route.name(), status.getCode(), System.nanoTime() - startNanos);
        }
        if (state != State.ENDED) {
            delivered.releaseWhenProcessed();
        }
        state = State.ENDED;
        if (deadline != null) {
            deadline.cancel(false);
        }
        reader.close();
    }

    /** Returns null: as in etcd, client certificates do not authenticate gateway calls. */
    @Override
    public @Nullable TlsSession tlsSession() {
        return null;
    }

    @Override
    public boolean isWritable() {
        return state == State.OPEN && !writer.isFull() && http.isWritable();
    }

    @Override
    public void reserveResponse(long expectedBytes, Runnable task) {
        http.reserveResponse(expectedBytes, () -> runGuarded(task));
    }

    @Override
    public EventLoop eventLoop() {
        return http.eventLoop();
    }

    @Override
    public String transportName() {
        return eventStream ? "sse" : http.transportName();
    }

    @Override
    public SocketAddress remoteAddress() {
        return http.remoteAddress();
    }

    @Override
    public ByteBuf buffer(int initialCapacity) {
        return http.buffer(initialCapacity);
    }

    @Override
    public long queuedBytes() {
        return http.queuedBytes() + writer.backlogBytes();
    }

    @Override
    public CallAccount memory() {
        return http.memory();
    }
}
