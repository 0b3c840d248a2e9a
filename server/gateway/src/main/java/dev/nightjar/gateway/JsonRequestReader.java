/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.gateway;

import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.Message;
import dev.nightjar.wire.HttpCall;
import dev.nightjar.wire.memory.BufferReservation;
import dev.nightjar.wire.memory.RequestReservation;
import dev.nightjar.wire.memory.Resource;
import dev.nightjar.wire.memory.ResourcePool;
import io.grpc.Status;
import io.grpc.StatusException;
import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Parses the body of a gateway call into protobuf requests, one per JSON object, as the body arrives. Delivers nothing
 * while the handler has paused reading. Not thread-safe; confined to the event loop.
 *
 * <p>Requests of up to {@link #MAX_INLINE_BYTES} are parsed on the event loop. Larger ones can take 50 ms or more and are
 * offloaded. Reading them pauses until there is memory for the whole request. On a stream, the requests after the first
 * are parsed in time slices of about {@code MAX_INLINE_BYTES} each, because one read can hold a million small ones.
 */
final class JsonRequestReader implements RequestReservation.Receiver {

    /** Any request of this size is parsed within a millisecond. */
    static final int MAX_INLINE_BYTES = 8 * 1024;

    /** The least that a request counts against a time slice, because even an empty one has a fixed cost. */
    static final int MIN_REQUEST_BYTES = 256;

    private static final Status UNEXPECTED_EOF = Status.INVALID_ARGUMENT.withDescription("unexpected EOF");

    /** The estimated heap size of one value in the parse tree and the resulting message. */
    private static final int VALUE_BYTES = 128;

    /** The text of a request, its strings and its message. */
    private static final int REQUEST_COPIES = 3;

    /**
     * The assumed size of a large request without a content-length: the default request size limit. A higher configured
     * limit is not used here, because it may exceed the available memory.
     */
    private static final int UNKNOWN_LENGTH_BYTES = 4 << 20;

    /** Receives the parsed requests, on the event loop. */
    interface Sink {
        /** Delivers a serialized request and transfers ownership of the buffer. */
        void onRequest(ByteBuf message);

        /** Signals that there are no more requests. */
        void onLastRequest();

        /** Ends the call with an error that did not come from the handler. */
        void fail(Status status);
    }

    private final Sink sink;
    private final Consumer<Supplier<Runnable>> offloader;
    private final Executor timeSlices;
    private final HttpCall http;
    private final Route route;
    private final JsonObjectSplitter splitter;
    private final BufferReservation buffered;
    private final RequestReservation request;

    /** The size for which a large request reserves memory. Input beyond the reservation is charged as it arrives. */
    private long expectedObjectBytes;

    /** Whether {@link #request} is for the object that is being received or parsed. */
    private boolean reserved;

    private boolean awaitingMemory;
    private boolean awaitingTimeSlice;

    /** How much more JSON may be parsed before the next time slice. */
    private int remainingSliceBytes;

    private boolean parsing;

    /** The result of offloaded parsing, which is delivered next. */
    private @Nullable ByteBuf parsed;

    private boolean autoRead = true;
    private boolean delivering;

    private boolean bodyEnded;

    /** Set when no more requests will be delivered. Also read by the conversion thread. */
    private volatile boolean done;

    JsonRequestReader(
            HttpCall http, Route route, Consumer<Supplier<Runnable>> offloader, Executor timeSlices, Sink sink) {
        this.sink = sink;
        this.offloader = offloader;
        this.timeSlices = timeSlices;
        this.http = http;
        this.route = route;
        splitter = new JsonObjectSplitter(route.maxJsonBytes(), route.maxJsonValues(), http::buffer);
        expectedObjectBytes = Math.min(route.maxJsonBytes(), UNKNOWN_LENGTH_BYTES);
        buffered = http.memory().connection().newBuffer(Resource.OFF_HEAP, this::onRequestEvicted);
        request = http.memory().request();
    }

    void setContentLength(long bytes) {
        expectedObjectBytes = Math.min(route.maxJsonBytes(), bytes);
    }

    @Override
    public void onRequestMemory() {
        setAwaitingMemory(false);
        deliver();
    }

    @Override
    public void onRequestEvicted() {
        sink.fail(ResourcePool.TOO_MANY_BYTES);
    }

    private void setAwaitingMemory(boolean waiting) {
        if (awaitingMemory != waiting) {
            awaitingMemory = waiting;
            buffered.setWaitingForServer(waiting);
            http.setWaitingForMemory(waiting);
        }
    }

    void onBody(ByteBuf chunk) {
        if (!done) {
            if (reserved) {
                request.onReceived(chunk.readableBytes());
            }
            splitter.add(chunk);
        }
        deliver();
    }

    void onEnd() {
        bodyEnded = true;
        deliver();
    }

    void setAutoRead(boolean enabled) {
        autoRead = enabled;
        if (enabled) {
            deliver();
        }
    }

    /** Returns whether more requests can be delivered. */
    boolean isOpen() {
        return !done;
    }

    /** Releases all buffered input. */
    void close() {
        done = true;
        splitter.close();
        if (parsed != null) {
            parsed.release();
            parsed = null;
        }
        buffered.release();
    }

    /** Delivers the complete requests, until reading is paused or the time slice is used up. */
    private void deliver() {
        if (delivering) {
            return;
        }
        delivering = true;
        try {
            while (canDeliver() && deliverNext()) {
                // each iteration delivers or offloads one request
            }
            charge();
            if (bodyEnded && canDeliver()) {
                deliverEnd();
            }
        } catch (StatusException e) {
            sink.fail(e.getStatus());
        } finally {
            delivering = false;
        }
        if (!bodyEnded && (canDeliver() || (done && !parsing))) {
            http.read();
        }
    }

    private boolean canDeliver() {
        return autoRead && !done && !parsing && !awaitingMemory && !awaitingTimeSlice;
    }

    private boolean deliverNext() throws StatusException {
        ByteBuf message = parsed;
        if (message != null) {
            parsed = null;
            deliver(message);
            return true;
        }
        ByteBuf json = splitter.next();
        if (json == null) {
            reserveIfLarge();
            return false;
        }
        buffered.markProgress();
        remainingSliceBytes -= Math.max(MIN_REQUEST_BYTES, json.readableBytes());
        try {
            if (json.readableBytes() <= MAX_INLINE_BYTES) {
                deliver(toProtobuf(json));
            } else {
                long bytes = json.readableBytes() + (long) VALUE_BYTES * splitter.lastValueCount();
                if (!request.tryRetain(Math.max(bytes, (long) REQUEST_COPIES * json.readableBytes()))) {
                    throw ResourcePool.TOO_MANY_BYTES.asException();
                }
                ByteBuf retained = json.retain();
                request.addTasks(1);
                parsing = true;
                offloader.accept(() -> parseOffloaded(retained));
            }
        } finally {
            json.release();
        }
        return true;
    }

    private void reserveIfLarge() {
        if (!reserved && splitter.bufferedBytes() > MAX_INLINE_BYTES && !bodyEnded) {
            reserved = request.tryReserve(REQUEST_COPIES * expectedObjectBytes, this);
            setAwaitingMemory(!reserved);
            if (reserved) {
                request.onReceived(0);
            }
        }
    }

    private void charge() throws StatusException {
        long bytes = (long) splitter.capacity() + (parsed == null ? 0 : parsed.capacity());
        if (!buffered.tryResize(request.uncoveredBytes(bytes))) {
            throw ResourcePool.TOO_MANY_BYTES.asException();
        }
    }

    /** Runs on the conversion thread and returns the continuation for the event loop. */
    private Runnable parseOffloaded(ByteBuf json) {
        try {
            if (done) {
                return this::endParsing;
            }
            ByteBuf message = toProtobuf(json);
            return () -> onParsed(message);
        } catch (StatusException e) {
            return () -> {
                sink.fail(e.getStatus());
                endParsing();
            };
        } finally {
            json.release();
        }
    }

    /** Called when offloaded parsing has finished, successfully or not. */
    void endParsing() {
        if (parsing) {
            parsing = false;
            request.addTasks(-1);
            if (done) {
                request.release();
            }
        }
    }

    private void onParsed(ByteBuf message) {
        endParsing();
        if (done) {
            message.release();
        } else {
            parsed = message;
            deliver();
        }
    }

    private void deliverEnd() throws StatusException {
        if (splitter.bufferedBytes() > 0) {
            throw UNEXPECTED_EOF.asException();
        }
        if (route.hasUnaryRequest()) {
            deliver(http.buffer(0)); // an empty body is an empty request
        } else {
            done = true;
            sink.onLastRequest();
        }
    }

    private void deliver(ByteBuf message) {
        // The sink charges the message; the remaining input is charged again afterwards.
        reserved = false;
        buffered.release();
        var _ = request.tryRetain(RequestReservation.arrayBytes(message.readableBytes()));
        sink.onRequest(message);
        if (route.hasUnaryRequest()) {
            close(); // like etcd, ignore anything after the first object
            sink.onLastRequest();
        } else if (remainingSliceBytes <= 0) {
            awaitingTimeSlice = true;
            timeSlices.execute(this::onTimeSlice);
        }
    }

    private void onTimeSlice() {
        awaitingTimeSlice = false;
        remainingSliceBytes = MAX_INLINE_BYTES;
        if (!done) { // an ended call must not read from a connection that may serve the next one
            deliver();
        }
    }

    /** Converts JSON to a serialized request. Thread-safe. */
    private ByteBuf toProtobuf(ByteBuf json) throws StatusException {
        Message request = JsonRequestParser.parse(json, route.requestPrototype());
        int bytes = request.getSerializedSize();
        int max = route.maxMessageBytes();
        if (bytes > max) {
            throw Status.RESOURCE_EXHAUSTED
                    .withDescription("grpc: received message larger than max (" + bytes + " vs. " + max + ")")
                    .asException();
        }
        ByteBuf message = http.buffer(bytes);
        try {
            CodedOutputStream out = CodedOutputStream.newInstance(message.nioBuffer(0, bytes));
            request.writeTo(out);
            out.flush();
        } catch (IOException e) {
            message.release();
            throw new UncheckedIOException(e);
        }
        return message.writerIndex(bytes);
    }
}
