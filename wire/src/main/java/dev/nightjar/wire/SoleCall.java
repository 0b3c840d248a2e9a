/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.EventLoop;
import io.netty.util.AttributeKey;
import java.net.SocketAddress;
import java.util.function.Function;
import java.util.function.Supplier;
import javax.net.ssl.SSLSession;
import org.jspecify.annotations.Nullable;

/**
 * What HTTP/1.1 and WebSocket have in common: a call has its connection to itself, and what is on the way is counted
 * here. Owned by the connection's loop.
 */
abstract class SoleCall implements HttpCall {

    private final Http1Connection connection;
    private final ChannelHandlerContext ctx;
    private final PortConfig config;
    private final Listener listener;

    private long queuedBytes;
    private boolean blocked;
    private boolean waking;
    private boolean over;

    SoleCall(Http1Connection connection, ChannelHandlerContext ctx, Function<HttpCall, Listener> handler) {
        this.connection = connection;
        this.ctx = ctx;
        config = connection.config();
        listener = handler.apply(this);
    }

    final ChannelHandlerContext ctx() {
        return ctx;
    }

    final Listener listener() {
        return listener;
    }

    /** Whether the answer has ended, or the client has gone. */
    final boolean isOver() {
        return over;
    }

    /** Notes that nothing more is sent. */
    final void over() {
        over = true;
    }

    final void onClosed() {
        if (!over) {
            over = true;
            listener.onClosed();
        }
    }

    @Override
    public final void read() {
        connection.readLater(ctx);
    }

    @Override
    public final RequestBudget.Reservation reserve(Runnable onEvicted) {
        return connection.account().reserve(onEvicted);
    }

    /** Tells the listener that nothing more can be read. */
    final void onInputFailed(Status status) {
        if (!over) {
            listener.onInputFailed(status);
        }
    }

    /** Writes a message that has so many bytes of an answer. */
    final ChannelFuture write(Object message, int bytes) {
        queuedBytes += bytes;
        config.unread().add(bytes);
        return ctx.writeAndFlush(message).addListener(written -> {
            queuedBytes -= bytes;
            config.unread().add(-bytes);
            wakeLater();
        });
    }

    private void wakeLater() {
        if (blocked && !waking && !over && takesMore()) {
            waking = true;
            ctx.executor().execute(this::wake);
        }
    }

    private void wake() {
        waking = false;
        if (!over && takesMore()) {
            blocked = false;
            listener.onWritable();
        }
    }

    private boolean takesMore() {
        return queuedBytes
                < Math.min(config.limits().streamQueueBytes(), config.unread().share());
    }

    @Override
    public final boolean isWritable() {
        boolean writable = !over && takesMore();
        blocked |= !writable;
        return writable;
    }

    @Override
    public final void keeps(int bytes) {
        config.unread().add(bytes);
    }

    /** The answer before this one has left already. */
    @Override
    public final void whenRoom(long expectedBytes, Runnable make) {
        make.run();
    }

    @Override
    public final boolean hasMemoryFor(long bytes) {
        return config.tuning().answers().admit(ctx.alloc(), bytes);
    }

    @Override
    public final boolean prefersParts() {
        return config.unread().isSpent();
    }

    @Override
    public final long queuedBytes() {
        return queuedBytes;
    }

    @Override
    public final EventLoop loop() {
        return ctx.channel().eventLoop();
    }

    @Override
    public final SocketAddress remoteAddress() {
        return Peers.remoteAddress(ctx.channel());
    }

    @Override
    public final @Nullable SSLSession tlsSession() {
        return Peers.tlsSession(ctx.channel());
    }

    @Override
    public final boolean isAuthenticated() {
        return connection.account().isAuthenticated();
    }

    @Override
    public final void markAuthenticated() {
        connection.account().markAuthenticated();
    }

    @Override
    public final <T> T ofConnection(AttributeKey<T> key, Supplier<T> first) {
        return Peers.shared(ctx.channel(), key, first);
    }

    @Override
    public final ByteBuf buffer(int initialCapacity) {
        return ctx.alloc().directBuffer(initialCapacity);
    }
}
