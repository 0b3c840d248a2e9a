/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.inprocess;

import dev.nightjar.base.Supervisor;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.RawHandler;
import dev.nightjar.wire.grpc.MessageDeframer;
import dev.nightjar.wire.inprocess.InProcessChannel.InProcessConnection;
import dev.nightjar.wire.memory.CallAccount;
import dev.nightjar.wire.memory.RequestReservation;
import dev.nightjar.wire.memory.Resource;
import dev.nightjar.wire.memory.ResourcePool;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.EventLoop;
import io.netty.handler.codec.http2.Http2Headers;
import java.net.SocketAddress;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The server side of an in-process call. Not thread-safe; confined to the event loop of its connection. */
final class InProcessCall implements RawCall, CallAccount.Owner, RequestReservation.Receiver {
    private static final Logger LOG = LoggerFactory.getLogger(InProcessCall.class);

    private final InProcessConnection connection;
    private final String method;
    private final long maxResponseBytes;
    private final InProcessResponses responses;
    private final RequestReservation reservation;
    private final CallAccount memory;
    private final long startNanos = System.nanoTime();

    private Listener listener = Listener.NOOP;
    private boolean open;
    private boolean autoRead = true;

    /** The request message; null after delivery. */
    private byte @Nullable [] request;

    /** The response that is being assembled from parts. */
    private @Nullable ByteBuf partial;

    InProcessCall(InProcessConnection connection, String method, byte[] request, long maxResponseBytes) {
        this.maxResponseBytes = maxResponseBytes;
        this.connection = connection;
        this.method = method;
        this.request = request;
        responses =
                new InProcessResponses(() -> runLater(this::onCapacity), () -> runLater(() -> fail(Status.CANCELLED)));
        memory = connection.newAccount(this);
        reservation = memory.request();
    }

    /** Returns the client side of the call. Thread-safe. */
    InProcessResponses responses() {
        return responses;
    }

    void start(RawHandler handler, Http2Headers headers) {
        Status rejection;
        try {
            rejection = connection.add(this);
        } catch (Error e) {
            reject(InProcessConnection.CLOSED);
            throw e;
        }
        if (rejection != null) {
            reject(rejection);
            return;
        }
        open = true;
        connection.observer().callStarted(method);
        runGuarded(() -> listener = handler.start(this, headers));
        runGuarded(this::deliver);
    }

    /**
     * Ends a call that has not opened, and drops its request, which the caller's responses would keep alive. Any thread may
     * call this instead of {@link #start}.
     */
    void reject(Status status) {
        request = null;
        responses.end(status);
    }

    private void deliver() {
        byte[] message = request;
        if (!open || !autoRead || message == null) {
            return;
        }
        if (!reservation.tryReserve(RequestReservation.arrayBytes(message.length), this)) {
            return;
        }
        request = null;
        var _ = reservation.tryDeliver(message.length); // it is reserved
        connection.observer().messageReceived(method, message.length);
        listener.onMessage(Unpooled.wrappedBuffer(message));
        if (open) {
            listener.onHalfClose();
        }
    }

    @Override
    public void onRequestMemory() {
        runGuarded(this::deliver);
    }

    @Override
    public void onRequestEvicted() {
        fail(ResourcePool.TOO_MANY_BYTES);
    }

    @Override
    public void onMemoryAvailable() {
        runGuarded(this::onCapacity);
    }

    @Override
    public void evict() {
        responses.discard();
        fail(ResourcePool.UNREAD_RESPONSES);
    }

    @Override
    public boolean isBlocked() {
        return !responses.hasCapacity();
    }

    /** Listeners of the host application may block for seconds. */
    @Override
    public boolean isPatient() {
        return true;
    }

    /** Tells the pool what the caller has taken, and asks to be called again while a significant amount is left. */
    private void updateMemory() {
        long takenBytes = memory.queuedBytes() - (open ? responses.queuedBytesOrNotify() : 0);
        memory.onRead(takenBytes);
        memory.onSent(takenBytes);
    }

    private void onCapacity() {
        updateMemory();
        if (isWritable()) {
            listener.onWritable();
        }
    }

    /** Thread-safe. The event loop rejects tasks only after the connection has failed all its calls. */
    private void runLater(Runnable task) {
        var _ = connection.execute(() -> runGuarded(task));
    }

    private void runGuarded(Runnable task) {
        try {
            task.run();
        } catch (RuntimeException | Error e) {
            Supervisor.reportIfFatal(e);
            LOG.error("{} failed", method, e);
            fail(listener.statusOf(e, HANDLER_FAILED));
        }
    }

    /** Fails the call on behalf of the transport and notifies the handler. */
    void fail(Status status) {
        if (open) {
            reservation.releaseWhenProcessed();
            end(status);
            runLater(() -> listener.onCancel(status)); // the handler may be on the stack
        }
    }

    @Override
    public void finish(Status status) {
        reservation.release();
        if (open) {
            end(status);
        }
    }

    private void end(Status status) {
        open = false;
        request = null;
        partial = null;
        try {
            updateMemory();
            memory.close();
            connection.remove(this);
            connection.observer().callEnded(method, status.getCode(), System.nanoTime() - startNanos);
        } finally {
            responses.end(status);
        }
    }

    @Override
    public void send(ByteBuf framedMessages, int messages) {
        append(framedMessages);
    }

    @Override
    public void sendPart(ByteBuf part, boolean first) {
        append(part);
    }

    /** Consumes and releases a buffer that holds complete messages or a part of one. */
    private void append(ByteBuf bytes) {
        try {
            while (open && bytes.isReadable()) {
                ByteBuf message = partial == null ? allocate(bytes) : partial;
                if (message == null) {
                    return;
                }
                message.writeBytes(bytes, Math.min(message.writableBytes(), bytes.readableBytes()));
                partial = message.isWritable() ? message : null;
                if (partial == null) {
                    connection.observer().messagesSent(method, 1, message.capacity());
                    responses.add(message.array());
                    memory.onQueued(message.capacity());
                    updateMemory();
                }
            }
        } finally {
            bytes.release();
        }
    }

    /** Reads the prefix of a message and allocates its buffer; fails the call and returns null if it is too large. */
    private @Nullable ByteBuf allocate(ByteBuf bytes) {
        long length = bytes.getUnsignedInt(bytes.readerIndex() + 1);
        bytes.skipBytes(MessageDeframer.PREFIX_BYTES);
        long limit = Math.min(maxResponseBytes, Integer.MAX_VALUE - 8);
        if (length > limit) {
            fail(Status.RESOURCE_EXHAUSTED.withDescription("a response of " + length
                    + " bytes does not fit into the limit of " + limit + ", which is a sixth of the memory budget"));
            return null;
        }
        return Unpooled.wrappedBuffer(new byte[(int) length]).clear();
    }

    /** Stays true until a partial message is complete, because the caller can only consume whole messages. */
    @Override
    public boolean isWritable() {
        return open && (partial != null || (responses.hasCapacity() && memory.isWritable()));
    }

    @Override
    public void setAutoRead(boolean enabled) {
        autoRead = enabled;
        if (enabled && request != null) {
            runLater(this::deliver);
        }
    }

    /** Runs the task immediately: calls share no outbound queue, and the caller is waiting for this response. */
    @Override
    public void reserveResponse(long expectedBytes, Runnable task) {
        if (open) {
            runGuarded(task);
        }
    }

    @Override
    public long queuedBytes() {
        return responses.queuedBytes();
    }

    @Override
    public Resource buffers() {
        return Resource.HEAP;
    }

    @Override
    public ByteBuf buffer(int initialCapacity) {
        return Unpooled.buffer(initialCapacity);
    }

    @Override
    public EventLoop eventLoop() {
        return connection.eventLoop();
    }

    @Override
    public String transportName() {
        return "in-process";
    }

    @Override
    public SocketAddress remoteAddress() {
        return InProcessConnection.ADDRESS;
    }

    @Override
    public CallAccount memory() {
        return memory;
    }
}
