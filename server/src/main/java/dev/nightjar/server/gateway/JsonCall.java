/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.gateway;

import static dev.nightjar.server.gateway.JsonAnswer.PREFIX_BYTES;

import dev.nightjar.wire.HttpCall;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.RequestBudget;
import dev.nightjar.wire.TimeSlicedQueue;
import io.grpc.Metadata;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.channel.EventLoop;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.util.AttributeKey;
import java.net.SocketAddress;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import javax.net.ssl.SSLSession;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Adapts an HTTP exchange with JSON bodies to the {@link RawCall} that gRPC handlers expect. {@link JsonInput} parses
 * the requests and {@link JsonOutput} writes the responses. Not thread-safe; confined to the event loop.
 *
 * <p>The handler is started by the first request, or by the end of an empty body (but see {@link #beginBeforeParsing}):
 *
 * <pre>
 *   AWAITED -- first request --> OPEN -- finish, failure, disconnect --> ENDED
 *   AWAITED -- malformed request, timeout, disconnect --> ENDED, without starting the handler
 * </pre>
 */
final class JsonCall implements RawCall, HttpCall.Listener, JsonInput.Sink {

    private static final Logger LOG = LoggerFactory.getLogger(JsonCall.class);

    private static final Status CANCELLED = Status.CANCELLED.withDescription("context canceled");
    private static final Status LATE = Status.DEADLINE_EXCEEDED.withDescription("context deadline exceeded");
    private static final Status BROKEN = Status.INTERNAL.withDescription("the server failed on this call");

    /** Returns offloaded conversions to the event loop; holds at most one request and one response chunk per call. */
    private static final TimeSlicedQueue COMPLETIONS = new TimeSlicedQueue();

    private enum State {
        AWAITED,
        OPEN,
        ENDED
    }

    private final HttpCall http;
    private final Target target;
    private final Http2Headers headers;
    private final JsonInput input;
    private final JsonOutput output;

    /** Charges the last delivered request, which the handler may retain until it finishes the call. */
    private final RequestBudget.Reservation delivered;

    private final long startNanos = System.nanoTime();

    private State state = State.AWAITED;
    private boolean beginsEarly;
    private Listener listener = Listener.DEAF;
    private @Nullable Future<?> deadline;

    JsonCall(HttpCall http, Target target, Http2Headers headers) {
        this.http = http;
        this.target = target;
        this.headers = headers;
        input = new JsonInput(http, target, this::elsewhere, this);
        output = new JsonOutput(http, target, this::elsewhere, this::onRoom);
        delivered = http.reserve(() -> fail(RequestBudget.TOO_MANY_BYTES));
        http.read();
    }

    /** Sets the deadline of the call, relative to now. */
    void endAfter(long nanos) {
        deadline = http.loop().schedule(() -> fail(LATE), nanos, TimeUnit.NANOSECONDS);
    }

    /** Starts the handler on the first bytes of the body, so that it can reject the call before they are parsed. */
    void beginBeforeParsing() {
        beginsEarly = true;
    }

    // ---- HttpCall.Listener and JsonInput.Sink ----

    @Override
    public void onBody(ByteBuf piece) {
        if (beginsEarly) {
            begin();
        }
        input.onBody(piece);
    }

    @Override
    public void onEnd() {
        input.onEnd();
    }

    @Override
    public void onInputFailed(Status status) {
        if (input.isOpen()) {
            fail(status);
        }
    }

    @Override
    public void onWritable() {
        output.advance();
        if (!output.isFull()) {
            tell(Listener::onWritable);
        }
    }

    /** Called when the backlog of unconverted responses has drained. */
    private void onRoom() {
        if (isWritable()) {
            tell(Listener::onWritable);
        }
    }

    @Override
    public void onClosed() {
        boolean open = state == State.OPEN;
        end(CANCELLED);
        output.close();
        if (open) {
            tell(ended -> ended.onCancel(CANCELLED));
        }
    }

    @Override
    public void onRequest(ByteBuf message) {
        begin();
        try {
            if (state == State.OPEN && !delivered.tryRetain(message.readableBytes())) {
                fail(RequestBudget.TOO_MANY_BYTES);
            } else if (state == State.OPEN) {
                target.observer().messageReceived(target.name(), message.readableBytes());
                tell(open -> open.onMessage(message));
            }
        } finally {
            message.release();
        }
    }

    @Override
    public void onLastRequest() {
        begin();
        if (state == State.OPEN) {
            tell(Listener::onHalfClose);
        }
    }

    private void begin() {
        if (state == State.AWAITED) {
            state = State.OPEN;
            target.observer().callStarted(target.name());
            guard(() -> listener = target.handler().start(this, headers));
        }
    }

    /**
     * Runs a conversion on the conversion executor, and then the continuation that it returns on the event loop. An
     * exception in either aborts the call.
     */
    @SuppressWarnings("ThreadPriorityCheck") // a scheduling hint that does not affect correctness
    private void elsewhere(Supplier<Runnable> work) {
        target.conversions().execute(() -> {
            Runnable then = outcome(work);
            COMPLETIONS.submit(http.loop(), () -> goOn(then));
            Thread.yield(); // with few cores, a thread on the write path may be waiting for the CPU
        });
    }

    private Runnable outcome(Supplier<Runnable> work) {
        try {
            return work.get();
        } catch (RuntimeException | Error e) {
            return () -> giveUp(e);
        }
    }

    private void goOn(Runnable then) {
        try {
            then.run();
        } catch (RuntimeException | Error e) {
            giveUp(e);
        }
    }

    private void giveUp(Throwable failure) {
        LOG.error("{} failed", target.name(), failure);
        input.endParsing();
        output.close();
        http.abort();
        fail(BROKEN);
    }

    private void tell(Consumer<Listener> event) {
        guard(() -> event.accept(listener));
    }

    /** Runs handler code, and fails the call if it throws. */
    private void guard(Runnable task) {
        try {
            task.run();
        } catch (RuntimeException | Error e) {
            LOG.error("{} failed", target.name(), e);
            fail(listener.statusOf(e, BROKEN));
        }
    }

    // ---- RawCall ----

    @Override
    public boolean tryRetain(long bytes) {
        return state == State.OPEN && delivered.tryRetain(bytes);
    }

    @Override
    public void read(boolean enabled) {
        input.read(enabled);
    }

    @Override
    public void send(ByteBuf framedMessages, int messages) {
        send(framedMessages, messages, messages * PREFIX_BYTES);
    }

    @Override
    public void sendPart(ByteBuf part, boolean first) {
        if (first) {
            output.beginParts();
        }
        send(part, first ? 1 : 0, first ? PREFIX_BYTES : 0);
    }

    @Override
    public @Nullable Consumer<ByteBuf> newMeter() {
        return output.newMeter();
    }

    private void send(ByteBuf framed, int messages, int prefixBytes) {
        if (state == State.OPEN) {
            target.observer().messagesSent(target.name(), messages, framed.readableBytes() - prefixBytes);
            output.send(framed);
        } else {
            framed.release();
        }
    }

    @Override
    public void reply(ByteBuf framedMessage) {
        delivered.release();
        if (state == State.OPEN) {
            int bytes = framedMessage.readableBytes() - PREFIX_BYTES;
            target.observer().messagesSent(target.name(), 1, bytes);
            output.reply(framedMessage);
            end(Status.OK);
        } else {
            framedMessage.release();
        }
    }

    @Override
    public void finish(Status status, Metadata trailers) {
        delivered.release();
        finish(status);
    }

    private void finish(Status status) {
        if (state != State.ENDED) {
            end(status);
            output.finish(status);
        }
    }

    @Override
    public void fail(Status status) {
        boolean open = state == State.OPEN;
        finish(status);
        if (open) {
            tell(ended -> ended.onCancel(status));
        }
    }

    private void end(Status status) {
        if (state == State.OPEN) {
            target.observer().callEnded(target.name(), status.getCode(), System.nanoTime() - startNanos);
        }
        if (state != State.ENDED) {
            delivered.releaseWhenProcessed();
        }
        state = State.ENDED;
        if (deadline != null) {
            deadline.cancel(false);
        }
        input.close();
    }

    /** Returns null: as in etcd, client certificates do not authenticate gateway calls. */
    @Override
    public @Nullable SSLSession tlsSession() {
        return null;
    }

    @Override
    public boolean isWritable() {
        return state == State.OPEN && !output.isFull() && http.isWritable();
    }

    @Override
    public void whenRoom(long expectedBytes, Runnable make) {
        http.whenRoom(expectedBytes, () -> guard(make));
    }

    @Override
    public boolean isAuthenticated() {
        return http.isAuthenticated();
    }

    @Override
    public void markAuthenticated() {
        http.markAuthenticated();
    }

    @Override
    public EventLoop loop() {
        return http.loop();
    }

    @Override
    public SocketAddress remoteAddress() {
        return http.remoteAddress();
    }

    @Override
    public <T> T ofConnection(AttributeKey<T> key, Supplier<T> first) {
        return http.ofConnection(key, first);
    }

    @Override
    public ByteBuf buffer(int initialCapacity) {
        return http.buffer(initialCapacity);
    }

    @Override
    public boolean prefersParts() {
        return http.prefersParts();
    }

    @Override
    public boolean hasMemoryFor(long bytes) {
        return http.hasMemoryFor(bytes);
    }

    @Override
    public long queuedBytes() {
        return http.queuedBytes() + output.waitingBytes();
    }

    @Override
    public boolean compresses() {
        return false;
    }

    @Override
    public ByteBuf compress(ByteBuf framedMessages) {
        return framedMessages;
    }
}
