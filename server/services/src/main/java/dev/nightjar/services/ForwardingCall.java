/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.TlsSession;
import dev.nightjar.wire.memory.CallAccount;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.channel.EventLoop;
import java.net.SocketAddress;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Base class of call decorators; delegates every method. Confined to the call's event loop. */
public abstract class ForwardingCall implements RawCall {
    private final RawCall call;

    protected ForwardingCall(RawCall call) {
        this.call = call;
    }

    /** Called when the call finishes or is canceled, possibly more than once. */
    protected abstract void onClose(Status status);

    /** Wraps a listener so that a cancellation also invokes {@link #onClose}. */
    public final Listener wrapListener(Listener listener) {
        return new Listener() {
            @Override
            public void onMessage(ByteBuf message) {
                listener.onMessage(message);
            }

            @Override
            public void onHalfClose() {
                listener.onHalfClose();
            }

            @Override
            public void onCancel(Status status) {
                listener.onCancel(status);
                onClose(status);
            }

            @Override
            public void onWritable() {
                listener.onWritable();
            }
        };
    }

    @Override
    public void finish(Status status) {
        call.finish(status);
        onClose(status);
    }

    @Override
    public void sendAndFinish(ByteBuf framedMessage) {
        call.sendAndFinish(framedMessage);
        onClose(Status.OK);
    }

    @Override
    public EventLoop eventLoop() {
        return call.eventLoop();
    }

    @Override
    public String transportName() {
        return call.transportName();
    }

    @Override
    public SocketAddress remoteAddress() {
        return call.remoteAddress();
    }

    @Override
    public @Nullable TlsSession tlsSession() {
        return call.tlsSession();
    }

    @Override
    public ByteBuf buffer(int initialCapacity) {
        return call.buffer(initialCapacity);
    }

    @Override
    public boolean isWritable() {
        return call.isWritable();
    }

    @Override
    public void reserveResponse(long expectedBytes, Runnable task) {
        call.reserveResponse(expectedBytes, task);
    }

    @Override
    public long queuedBytes() {
        return call.queuedBytes();
    }

    @Override
    public void send(ByteBuf framedMessages, int messages) {
        call.send(framedMessages, messages);
    }

    @Override
    public void sendPart(ByteBuf part, boolean first) {
        call.sendPart(part, first);
    }

    @Override
    public @Nullable Consumer<ByteBuf> newMeter() {
        return call.newMeter();
    }

    @Override
    public boolean isCompressionEnabled() {
        return call.isCompressionEnabled();
    }

    @Override
    public ByteBuf compress(ByteBuf framedMessages) {
        return call.compress(framedMessages);
    }

    @Override
    public void setAutoRead(boolean enabled) {
        call.setAutoRead(enabled);
    }

    @Override
    public CallAccount memory() {
        return call.memory();
    }
}
