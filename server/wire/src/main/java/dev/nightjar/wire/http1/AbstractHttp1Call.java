/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.http1;

import dev.nightjar.wire.HttpCall;
import dev.nightjar.wire.memory.CallAccount;
import dev.nightjar.wire.transport.AbstractCall;
import dev.nightjar.wire.transport.Connection;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelOutboundInvoker;
import java.util.function.Function;

/**
 * Base class of the streaming HTTP/1.1 and WebSocket calls, which use their connection exclusively. Tracks queued
 * bytes and writability. Not thread-safe; confined to the event loop.
 */
abstract class AbstractHttp1Call extends AbstractCall implements HttpCall, CallAccount.Owner {
    final Listener listener;
    private final Http1Reader reader;
    private final CallAccount memory;
    private boolean blocked;
    private boolean recheckScheduled;
    private boolean closed;

    AbstractHttp1Call(Connection connection, Http1Reader reader, long callBytes, Function<HttpCall, Listener> handler) {
        super(connection);
        this.reader = reader;
        memory = connection.account().newCall(callBytes, this);
        listener = handler.apply(this);
    }

    /** Returns false once the response has ended or the client has disconnected. */
    final boolean isOpen() {
        return !closed;
    }

    /** Marks the call as ended. Returns false if it already was. */
    final boolean tryClose() {
        boolean wasOpen = !closed;
        closed = true;
        memory.close();
        return wasOpen;
    }

    final void onClosed() {
        if (tryClose()) {
            listener.onClosed();
        }
    }

    @Override
    public final void read() {
        reader.readLater();
    }

    /** Writes and flushes a message, and counts its {@code bytes} as queued until the write completes. */
    final ChannelFuture write(ChannelOutboundInvoker out, Object message, int bytes) {
        memory.onQueued(bytes);
        return out.writeAndFlush(message).addListener(_ -> {
            memory.onRead(bytes);
            memory.onSent(bytes);
            if (blocked && !recheckScheduled && hasCapacity()) {
                recheckScheduled = true;
                eventLoop().execute(this::recheck);
            }
        });
    }

    private void recheck() {
        recheckScheduled = false;
        if (hasCapacity()) {
            blocked = false;
            listener.onWritable();
        }
    }

    private boolean hasCapacity() {
        int maxQueuedBytes = connection().config().limits().streamQueueBytes();
        return !closed && memory.queuedBytes() < maxQueuedBytes && memory.isWritable();
    }

    @Override
    public final boolean isWritable() {
        boolean writable = hasCapacity();
        blocked |= !writable;
        return writable;
    }

    /** Runs the task immediately, because the previous response on this connection has already been written. */
    @Override
    public final void reserveResponse(long expectedBytes, Runnable task) {
        task.run();
    }

    @Override
    public final CallAccount memory() {
        return memory;
    }

    @Override
    public final void onMemoryAvailable() {
        blocked = true;
        recheck();
    }

    /** An error could not overtake the unread data. Clients retry after a truncated response. */
    @Override
    public final void evict() {
        connection().abort();
    }
}
