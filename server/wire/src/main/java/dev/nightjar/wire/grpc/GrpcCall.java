/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.grpc;

import dev.nightjar.base.Supervisor;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.RawHandler;
import dev.nightjar.wire.http2.ServerStream;
import dev.nightjar.wire.memory.BufferReservation;
import dev.nightjar.wire.memory.CallAccount;
import dev.nightjar.wire.memory.RequestReservation;
import dev.nightjar.wire.memory.Resource;
import dev.nightjar.wire.memory.ResourcePool;
import dev.nightjar.wire.transport.AbstractCall;
import dev.nightjar.wire.transport.PortConfig;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.util.concurrent.Future;
import java.io.IOException;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A gRPC call on an HTTP/2 stream. Not thread-safe; confined to the event loop.
 *
 * <p>The call is open until the handler finishes it, the transport fails it, or the stream is closed; the client's
 * half-close does not end it. Afterwards, input and further output are discarded, but queued output is still sent.
 *
 * <p>Delivery of request messages stops while the handler has paused it, while the call waits for the
 * memory of the next one, and while a message waits to be inflated. Undelivered bytes are withheld from the receive window.
 */
final class GrpcCall extends AbstractCall
        implements RawCall, ServerStream.Listener, MessageDeframer.Listener, RequestReservation.Receiver {
    static final long NO_TIMEOUT = Long.MAX_VALUE;

    /** The queue limit while a message is sent in parts: enough to saturate a network, yet small per call. */
    static final int MAX_QUEUED_PART_BYTES = 256 * 1024;

    private static final Logger LOG = LoggerFactory.getLogger(GrpcCall.class);
    private static final Status UNEXPECTED_EOF = Status.INTERNAL.withDescription("unexpected EOF");

    /**
     * A message that expands by more than this factor is inflated in a time slice of its own. One read can hold
     * hundreds of messages that each expand a thousandfold, which would block the event loop for seconds.
     */
    private static final int MAX_INLINE_EXPANSION = 16;

    /** Compressing a larger message would block the event loop for a millisecond or more. */
    private static final int MAX_INLINE_DEFLATE_BYTES = 64 * 1024;

    private final ServerStream stream;
    private final PortConfig config;
    private final ByteBufAllocator alloc;
    private final String fullMethod;
    private final boolean gzip;
    private final long timeoutNanos;
    private final long startNanos = System.nanoTime();
    private final MessageDeframer deframer;

    /** Input that has not been delivered yet. */
    private final BufferReservation buffered;

    /** The message that is being received, or else the last one, which the handler may retain until it finishes. */
    private final RequestReservation request;

    private RawCall.Listener listener = RawCall.Listener.NOOP;
    private @Nullable Future<?> deadlineTimer;
    private boolean headersSent;
    private boolean autoRead = true;
    private boolean awaitingMemory;

    /** Whether {@link #request} is for the message that is being received. */
    private boolean reserved;

    private boolean halfClosed;
    private boolean halfCloseDelivered;

    /** Bytes that were received but not yet returned to the receive window. */
    private int withheldBytes;

    /** A compressed message that waits for its time slice. Later messages queue behind it. */
    private @Nullable ByteBuf deferred;

    GrpcCall(ServerStream stream, String fullMethod, boolean gzip, long timeoutNanos) {
        super(stream.connection());
        this.stream = stream;
        this.fullMethod = fullMethod;
        this.gzip = gzip;
        this.timeoutNanos = timeoutNanos;
        config = connection().config();
        alloc = connection().channel().alloc();
        deframer = new MessageDeframer(alloc, this);
        buffered = connection().account().newBuffer(Resource.OFF_HEAP, this::onRequestEvicted);
        request = stream.memory().request();
    }

    // ---- Lifecycle

    void start(RawHandler handler, Http2Headers headers) {
        stream.setListener(this);
        config.observer().callStarted(fullMethod);
        if (timeoutNanos != NO_TIMEOUT) {
            deadlineTimer = connection().schedule(() -> fail(DEADLINE_EXCEEDED), timeoutNanos);
        }
        try {
            listener = handler.start(this, headers);
        } catch (RuntimeException | Error e) {
            Supervisor.reportIfFatal(e);
            onHandlerFailure(e);
        }
    }

    private boolean isOpen() {
        return stream.isOpen();
    }

    @Override
    public void finish(Status status) {
        assert eventLoop().inEventLoop();
        request.release(); // may still be charged if the call was cancelled
        if (isOpen()) {
            close(status);
            writeTrailers(status);
        }
    }

    /** Fails the call on behalf of the transport and notifies the handler. */
    private void fail(Status status) {
        if (isOpen()) {
            close(status);
            writeTrailers(status);
            notifyListener(target -> target.onCancel(status));
        }
    }

    @Override
    public void onStreamClosed() {
        abandon(CANCELLED);
    }

    @Override
    public Http2Headers onEvicted() {
        abandon(ResourcePool.UNREAD_RESPONSES);
        return trailers(ResourcePool.UNREAD_RESPONSES);
    }

    /** Like {@link #fail}, but writes nothing. */
    private void abandon(Status status) {
        if (isOpen()) {
            close(status);
            notifyListener(target -> target.onCancel(status));
        }
    }

    private void close(Status status) {
        stream.closeOutput();
        if (deadlineTimer != null) {
            deadlineTimer.cancel(false);
            deadlineTimer = null;
        }
        deframer.close();
        releaseDeferred();
        buffered.release();
        request.releaseWhenProcessed();
        config.observer().callEnded(fullMethod, status.getCode(), System.nanoTime() - startNanos);
    }

    private void notifyListener(Consumer<RawCall.Listener> event) {
        try {
            event.accept(listener);
        } catch (RuntimeException | Error e) {
            Supervisor.reportIfFatal(e);
            onHandlerFailure(e);
        }
    }

    @Override
    public void resume(Runnable task) {
        notifyListener(_ -> task.run());
    }

    private void onHandlerFailure(Throwable failure) {
        LOG.error("{} failed", fullMethod, failure);
        fail(listener.statusOf(failure, HANDLER_FAILED));
    }

    // ---- Inbound

    @Override
    public int onData(ByteBuf data, boolean endOfStream) {
        int bytes = data.readableBytes();
        halfClosed |= endOfStream;
        if (isOpen()) {
            deframer.deframe(data);
            if (reserved && isOpen()) {
                request.onReceived(bytes);
            }
            afterDeframe();
        }
        return takeProcessedBytes(bytes);
    }

    @Override
    public void onHalfClose() {
        halfClosed = true;
        afterDeframe();
    }

    @Override
    public void setAutoRead(boolean enabled) {
        if (autoRead != enabled) {
            autoRead = enabled;
            if (enabled && deferred != null) {
                stream.requestTimeSlice();
            }
            resumeDelivery();
        }
    }

    private boolean isPaused() {
        return !autoRead || awaitingMemory || deferred != null;
    }

    private void resumeDelivery() {
        if (!isPaused() && !deframer.isDelivering()) {
            deframer.resume();
            afterDeframe();
            stream.returnProcessedBytes(takeProcessedBytes(0));
        }
    }

    /** Charges the buffered input, and delivers the half-close once all messages have been delivered. */
    private void afterDeframe() {
        if (!isOpen()) {
            return;
        }
        long bytes = (long) deframer.capacity() + (deferred == null ? 0 : deferred.capacity());
        if (reserved) {
            request.onReceived(0);
        }
        if (!buffered.tryResize(request.uncoveredBytes(bytes))) {
            fail(ResourcePool.TOO_MANY_BYTES);
            return;
        }
        if (halfClosed && !halfCloseDelivered && !deframer.isDelivering() && deferred == null) {
            if (deframer.pendingBytes() == 0) {
                halfCloseDelivered = true;
                notifyListener(RawCall.Listener::onHalfClose);
            } else if (!isPaused()) {
                fail(UNEXPECTED_EOF);
            }
        }
    }

    /** Returns how many bytes go back to the receive window: all except those that a paused call has buffered. */
    private int takeProcessedBytes(int receivedBytes) {
        int total = withheldBytes + receivedBytes;
        withheldBytes = isPaused() && isOpen() ? Math.min(total, deframer.pendingBytes()) : 0;
        return total - withheldBytes;
    }

    @Override
    public boolean isReady() {
        return !isPaused() && isOpen();
    }

    @Override
    public boolean checkPrefix(int flag, long length) {
        int maxBytes = config.limits().maxMessageBytes();
        if (flag > 1) {
            fail(Status.INTERNAL.withDescription("grpc: received unexpected payload format " + flag));
        } else if (flag == 1 && !gzip) {
            fail(Status.INTERNAL.withDescription("grpc: compressed flag set with identity or empty encoding"));
        } else if (length > maxBytes) {
            fail(Status.RESOURCE_EXHAUSTED.withDescription(
                    "grpc: received message larger than max (" + length + " vs. " + maxBytes + ")"));
        } else if (!reserved && tryReserve(flag == 0 ? length : Math.min(maxBytes, MAX_INLINE_EXPANSION * length))) {
            reserved = true;
            if (length > RequestReservation.INLINE_BYTES) {
                stream.expandWindow(MessageDeframer.PREFIX_BYTES + (int) length);
            }
        }
        return isOpen();
    }

    private boolean tryReserve(long messageBytes) {
        setAwaitingMemory(!request.tryReserve(RequestReservation.arrayBytes(messageBytes), this));
        stream.setWaitingForMemory(awaitingMemory);
        return !awaitingMemory;
    }

    private void setAwaitingMemory(boolean waiting) {
        if (awaitingMemory != waiting) {
            awaitingMemory = waiting;
            buffered.setWaitingForServer(waiting);
        }
    }

    @Override
    public void onRequestMemory() {
        if (!isOpen()) {
            return;
        }
        setAwaitingMemory(false);
        if (deferred != null) {
            stream.requestTimeSlice();
        }
        resumeDelivery();
    }

    @Override
    public void onRequestEvicted() {
        fail(ResourcePool.TOO_MANY_BYTES);
    }

    @Override
    public void onMessage(int flag, ByteBuf message) {
        reserved = false;
        if (flag == 0) {
            deliver(message);
        } else {
            inflate(message, (long) MAX_INLINE_EXPANSION * message.readableBytes());
        }
    }

    /** Inflates and delivers a message, or defers it if it expands to more than {@code maxInlineBytes}. */
    private void inflate(ByteBuf compressed, long maxInlineBytes) {
        int maxBytes = config.limits().maxMessageBytes();
        ByteBuf message;
        try {
            message = Gzip.inflate(compressed, alloc, (int) Math.min(maxBytes, maxInlineBytes));
        } catch (IOException e) {
            fail(Status.INTERNAL.withDescription("grpc: failed to decompress the received message: " + e.getMessage()));
            return;
        }
        if (message != null) {
            try {
                deliver(message);
            } finally {
                message.release();
            }
        } else if (maxInlineBytes < maxBytes) {
            deferred = compressed.copy();
            stream.requestTimeSlice();
        } else {
            fail(Status.RESOURCE_EXHAUSTED.withDescription(
                    "grpc: received message after decompression larger than max " + maxBytes));
        }
    }

    /**
     * Delivers the deferred message and those behind it. If paused, {@link #setAutoRead} requests another time slice.
     */
    @Override
    public void onTimeSlice() {
        if (!autoRead || !tryReserve(config.limits().maxMessageBytes())) {
            return;
        }
        inflate(Objects.requireNonNull(deferred), Long.MAX_VALUE);
        releaseDeferred(); // only now, or the handler could receive the next message while it handles this one
        resumeDelivery();
        afterDeframe();
    }

    private void releaseDeferred() {
        if (deferred != null) {
            deferred.release();
            deferred = null;
            stream.cancelTimeSlice();
        }
    }

    private void deliver(ByteBuf message) {
        buffered.release(); // afterDeframe charges the remainder again
        if (request.tryDeliver(message.readableBytes())) {
            config.observer().messageReceived(fullMethod, message.readableBytes());
            notifyListener(target -> target.onMessage(message));
        } else {
            fail(ResourcePool.TOO_MANY_BYTES);
        }
    }

    // ---- Outbound

    @Override
    public void send(ByteBuf framedMessages, int messages) {
        if (prepareWrite(framedMessages, Integer.MAX_VALUE)) {
            int bytes = framedMessages.readableBytes() - messages * MessageDeframer.PREFIX_BYTES;
            config.observer().messagesSent(fullMethod, messages, bytes);
            stream.writeData(
                    gzip ? Gzip.deflateFrames(framedMessages, MAX_INLINE_DEFLATE_BYTES, alloc) : framedMessages, false);
        }
    }

    @Override
    public void sendPart(ByteBuf part, boolean first) {
        if (prepareWrite(part, MAX_QUEUED_PART_BYTES)) {
            int bytes = part.readableBytes() - (first ? MessageDeframer.PREFIX_BYTES : 0);
            config.observer().messagesSent(fullMethod, first ? 1 : 0, bytes);
            stream.writeData(part, false);
        }
    }

    /**
     * Sends the response headers before the first data. Releases the data and returns false if it is empty or the
     * call has ended.
     */
    private boolean prepareWrite(ByteBuf data, int maxQueuedBytes) {
        assert eventLoop().inEventLoop();
        if (!isOpen() || !data.isReadable()) {
            data.release();
            return false;
        }
        stream.setMaxQueuedBytes(maxQueuedBytes);
        stream.releaseReservation();
        if (!headersSent) {
            headersSent = true;
            stream.writeHeaders(gzip ? GrpcHeaders.GZIP_RESPONSE_HEADERS : GrpcHeaders.RESPONSE_HEADERS, false);
        }
        return true;
    }

    @Override
    public void sendAndFinish(ByteBuf framedMessage) {
        stream.cork();
        try {
            if (!trySendWhole(framedMessage)) {
                RawCall.super.sendAndFinish(framedMessage);
            }
        } finally {
            stream.uncork();
        }
    }

    private boolean trySendWhole(ByteBuf framedMessage) {
        int bytes = framedMessage.readableBytes() - MessageDeframer.PREFIX_BYTES;
        if (!isOpen()
                || !halfClosed
                || headersSent
                || gzip
                || !stream.tryWriteResponse(
                        GrpcHeaders.RESPONSE_HEADERS, framedMessage, GrpcHeaders.trailers(Status.OK))) {
            return false;
        }
        config.observer().messagesSent(fullMethod, 1, bytes);
        request.release();
        if (isOpen()) { // a failed write has closed it
            close(Status.OK);
        }
        return true;
    }

    private void writeTrailers(Status status) {
        stream.writeHeaders(trailers(status), true);
    }

    private Http2Headers trailers(Status status) {
        return headersSent ? GrpcHeaders.trailers(status) : GrpcHeaders.trailersOnly(200, status);
    }

    @Override
    public boolean isCompressionEnabled() {
        return gzip;
    }

    @Override
    public ByteBuf compress(ByteBuf framedMessages) {
        return Gzip.deflateFrames(framedMessages, Integer.MAX_VALUE, alloc);
    }

    @Override
    public void reserveResponse(long expectedBytes, Runnable task) {
        stream.acquire(expectedBytes, task);
    }

    @Override
    public boolean isWritable() {
        return stream.isWritable();
    }

    @Override
    public void onWritable() {
        notifyListener(RawCall.Listener::onWritable);
    }

    @Override
    public CallAccount memory() {
        return stream.memory();
    }
}
