/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.inprocess;

import dev.nightjar.wire.RequestBudget;
import dev.nightjar.wire.WireObserver;
import io.grpc.Status;
import io.netty.channel.EventLoop;
import io.netty.channel.local.LocalAddress;
import io.netty.util.AttributeKey;
import io.netty.util.DefaultAttributeMap;
import java.net.SocketAddress;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The state that all in-process calls on one event loop share, like the calls on a network connection. Not thread-safe;
 * confined to that event loop.
 */
final class InProcessConnection {
    static final SocketAddress ADDRESS = new LocalAddress("in-process");
    static final Status CLOSED = Status.UNAVAILABLE.withDescription("etcdserver: server stopped");

    private final EventLoop eventLoop;
    private final WireObserver observer;
    private final RequestBudget.Account account;
    private final DefaultAttributeMap attributes = new DefaultAttributeMap();
    private final Set<InProcessCall> calls = new HashSet<>();
    private boolean closed;

    InProcessConnection(EventLoop eventLoop, WireObserver observer, RequestBudget budget) {
        this.eventLoop = eventLoop;
        this.observer = observer;
        this.account = budget.open(eventLoop, ADDRESS, () -> failAll(RequestBudget.TOO_MANY_CALLS));
        account.markAuthenticated(); // the host application is trusted; this grants no permission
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

    private void failAll(Status status) {
        List.copyOf(calls).forEach(call -> call.fail(status));
    }
}
