/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.inprocess;

import dev.nightjar.common.Supervisor;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.RawHandler;
import dev.nightjar.wire.RequestBudget;
import dev.nightjar.wire.ResponsePool;
import dev.nightjar.wire.WireObserver;
import io.grpc.Status;
import io.netty.channel.EventLoop;
import io.netty.channel.local.LocalAddress;
import io.netty.handler.codec.http2.DefaultHttp2Headers;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.util.AttributeKey;
import io.netty.util.DefaultAttributeMap;
import java.net.SocketAddress;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Calls {@link RawHandler}s in the same JVM, without a socket. Calls are metered, limited and run on the event loops
 * like network calls. Thread-safe.
 */
public final class InProcessChannel {
    private final Map<String, RawHandler> handlers;
    private final List<InProcessConnection> connections;
    private final int maxMessageBytes;
    private final long maxResponseBytes;
    private final AtomicInteger nextConnection = new AtomicInteger();

    /** @param handlers by full method name */
    public InProcessChannel(
            Map<String, RawHandler> handlers,
            EventLoops loops,
            WireObserver observer,
            RequestBudget budget,
            ResponsePool responses,
            int maxMessageBytes,
            long maxResponseBytes) {
        this.handlers = Map.copyOf(handlers);
        this.connections = loops.all().stream()
                .map(loop -> new InProcessConnection(loop, observer, budget, responses))
                .toList();
        this.maxMessageBytes = maxMessageBytes;
        this.maxResponseBytes = maxResponseBytes;
    }

    /**
     * Starts a call that sends one request and then half-closes. Does not block; every failure is reported as the
     * call's status.
     *
     * @param method the full name, such as {@code etcdserverpb.KV/Put}
     * @param request the serialized message, which must not be changed afterwards
     */
    public InProcessResponses call(String method, Map<String, String> metadata, byte[] request) {
        InProcessConnection connection =
                connections.get(Math.floorMod(nextConnection.getAndIncrement(), connections.size()));
        InProcessCall call = new InProcessCall(connection, method, request, maxResponseBytes);
        RawHandler handler = handlers.get(method);
        if (handler == null) {
            call.responses().end(Status.UNIMPLEMENTED.withDescription("unknown method " + method));
        } else if (request.length > maxMessageBytes) {
            String text = "request is too large (" + request.length + " vs. " + maxMessageBytes + " bytes)";
            call.responses().end(Status.INVALID_ARGUMENT.withDescription(text));
        } else {
            Http2Headers headers = new DefaultHttp2Headers(false, 2);
            metadata.forEach(headers::add);
            if (!connection.execute(() -> call.start(handler, headers))) {
                call.responses().end(InProcessConnection.CLOSED);
            }
        }
        return call.responses();
    }

    /** Fails all current and future calls with UNAVAILABLE. Blocks, so it must not be called on an event loop. */
    public void close() {
        for (InProcessConnection connection : connections) {
            EventLoop loop = connection.eventLoop();
            if (!Supervisor.current().await(CompletableFuture.runAsync(connection::close, loop))) {
                connection.abandon();
            }
        }
    }

    /**
     * The state that all in-process calls on one event loop share, like the calls on a network connection. Not
     * thread-safe; confined to that event loop.
     */
    static final class InProcessConnection {
        static final SocketAddress ADDRESS = new LocalAddress("in-process");
        static final Status CLOSED = Status.UNAVAILABLE.withDescription("etcdserver: server stopped");

        private final EventLoop eventLoop;
        private final WireObserver observer;
        private final RequestBudget.Account account;
        private final ResponsePool responses;
        private final DefaultAttributeMap attributes = new DefaultAttributeMap();
        private final Set<InProcessCall> calls = ConcurrentHashMap.newKeySet();
        private volatile boolean closed;

        InProcessConnection(EventLoop eventLoop, WireObserver observer, RequestBudget budget, ResponsePool responses) {
            this.responses = responses;
            this.eventLoop = eventLoop;
            this.observer = observer;
            this.account = budget.open(eventLoop, ADDRESS, () -> failAll(RequestBudget.TOO_MANY_CALLS));
            account.markAuthenticated(""); // the host application is trusted; this grants no permission
        }

        EventLoop eventLoop() {
            return eventLoop;
        }

        /** Runs a task on the event loop. Returns false if it has shut down. Thread-safe. */
        boolean execute(Runnable task) {
            try {
                eventLoop.execute(task);
                return true;
            } catch (RejectedExecutionException e) {
                return false;
            }
        }

        WireObserver observer() {
            return observer;
        }

        RequestBudget.Reservation reserve(Runnable onEvicted) {
            return account.reserve(onEvicted);
        }

        ResponsePool.Account openResponseAccount(ResponsePool.Owner call) {
            return responses.open(eventLoop, ADDRESS, call);
        }

        <T> T attribute(AttributeKey<T> key, Supplier<T> factory) {
            if (!attributes.hasAttr(key)) {
                attributes.attr(key).set(factory.get());
            }
            return attributes.attr(key).get();
        }

        /** Admits a call and returns null, or returns the reason for rejecting it. */
        @Nullable
        Status add(InProcessCall call) {
            if (closed) {
                return CLOSED;
            }
            if (!account.tryOpenCall(RequestBudget.CALL_BYTES)) {
                return RequestBudget.TOO_MANY_CALLS;
            }
            calls.add(call);
            return null;
        }

        void remove(InProcessCall call) {
            calls.remove(call);
            account.closeCall(RequestBudget.CALL_BYTES);
        }

        void close() {
            closed = true;
            failAll(CLOSED);
            account.close();
        }

        /** Tells the callers, but not the handlers, if the event loop could not close the connection. Thread-safe. */
        void abandon() {
            closed = true;
            calls.forEach(call -> call.responses().end(CLOSED));
        }

        private void failAll(Status status) {
            List.copyOf(calls).forEach(call -> call.fail(status));
        }
    }
}
