/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.inprocess;

import dev.nightjar.base.Supervisor;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.RawHandler;
import dev.nightjar.wire.WireObserver;
import dev.nightjar.wire.memory.CallAccount;
import dev.nightjar.wire.memory.ConnectionAccount;
import dev.nightjar.wire.memory.ResourcePool;
import io.grpc.Status;
import io.netty.channel.EventLoop;
import io.netty.channel.local.LocalAddress;
import io.netty.handler.codec.http2.DefaultHttp2Headers;
import io.netty.handler.codec.http2.Http2Headers;
import java.net.SocketAddress;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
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
            ResourcePool pool,
            int maxMessageBytes,
            long maxResponseBytes) {
        this.handlers = Map.copyOf(handlers);
        this.connections = loops.all().stream()
                .map(loop -> new InProcessConnection(loop, observer, pool))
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
            call.reject(Status.UNIMPLEMENTED.withDescription("unknown method " + method));
        } else if (request.length > maxMessageBytes) {
            String text = "request is too large (" + request.length + " vs. " + maxMessageBytes + " bytes)";
            call.reject(Status.INVALID_ARGUMENT.withDescription(text));
        } else {
            Http2Headers headers = new DefaultHttp2Headers(false, 2);
            metadata.forEach(headers::add);
            if (!connection.execute(() -> call.start(handler, headers))) {
                call.reject(InProcessConnection.CLOSED);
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
        private final ConnectionAccount account;
        private final Set<InProcessCall> calls = ConcurrentHashMap.newKeySet();
        private volatile boolean closed;

        InProcessConnection(EventLoop eventLoop, WireObserver observer, ResourcePool pool) {
            this.eventLoop = eventLoop;
            this.observer = observer;
            this.account = pool.open(ADDRESS);
            eventLoop.execute(() -> {
                account.start(eventLoop, () -> failAll(ResourcePool.TOO_MANY_CALLS));
                account.markAuthenticated(""); // the host application is trusted; this grants no permission
                account.admit();
            });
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

        CallAccount newAccount(CallAccount.Owner call) {
            return account.newCall(ConnectionAccount.CALL_BYTES, call);
        }

        /** Admits a call and returns null, or returns the reason for rejecting it. */
        @Nullable
        Status add(InProcessCall call) {
            if (closed) {
                return CLOSED;
            }
            if (!account.tryOpenCall(ConnectionAccount.CALL_BYTES)) {
                return ResourcePool.TOO_MANY_CALLS;
            }
            calls.add(call);
            return null;
        }

        void remove(InProcessCall call) {
            calls.remove(call);
            account.addCall(-ConnectionAccount.CALL_BYTES);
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
