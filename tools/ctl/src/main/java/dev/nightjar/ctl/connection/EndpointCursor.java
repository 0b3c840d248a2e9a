/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.connection;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.clientcore.remote.MemberConnection;
import io.grpc.Status;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/**
 * The connection in use, which moves through every address of every endpoint in order. A name is resolved again in each
 * round, so a member that has moved is found. Thread-safe.
 */
final class EndpointCursor {

    /** A blocking host name lookup. */
    interface HostLookup {
        InetAddress[] addresses(String host) throws UnknownHostException;
    }

    private final List<Endpoint> endpoints;
    private final HostLookup lookup;
    private final Executor executor;
    private final BiFunction<Endpoint, InetAddress, MemberConnection> factory;
    private final Queue<InetAddress> untried = new ConcurrentLinkedQueue<>();

    @GuardedBy("this")
    private @Nullable CompletableFuture<MemberConnection> current;

    @GuardedBy("this")
    private long position;

    @GuardedBy("this")
    private int index;

    @GuardedBy("this")
    private boolean closed;

    EndpointCursor(
            List<Endpoint> endpoints,
            HostLookup lookup,
            Executor executor,
            BiFunction<Endpoint, InetAddress, MemberConnection> factory) {
        this.endpoints = endpoints;
        this.lookup = lookup;
        this.executor = executor;
        this.factory = factory;
    }

    int size() {
        return endpoints.size();
    }

    /** Returns how often the cursor has moved to the next endpoint. */
    synchronized long position() {
        return position;
    }

    /** Returns the connection, once its address is known. Starts again at the first endpoint if it was lost. */
    synchronized CompletableFuture<MemberConnection> current() {
        if (closed) {
            return CompletableFuture.failedFuture(new RpcException(Errors.CLIENT_CLOSED, false));
        }
        if (current != null
                && current.state() == Future.State.SUCCESS
                && current.resultNow().isLost()) {
            current.resultNow().shutdown();
            current = null;
            index = 0;
            untried.clear();
        }
        if (current == null) {
            Endpoint endpoint = endpoints.get(index);
            current = CompletableFuture.supplyAsync(() -> factory.apply(endpoint, nextAddress(endpoint)), executor);
        }
        return current;
    }

    private InetAddress nextAddress(Endpoint endpoint) {
        try {
            if (untried.isEmpty()) {
                untried.addAll(List.of(lookup.addresses(endpoint.host())));
            }
            return untried.remove();
        } catch (UnknownHostException e) {
            throw new RpcException(Status.UNAVAILABLE.withDescription("unresolved address"), false);
        }
    }

    /** Moves to the next address or endpoint, unless another call has already left that connection. */
    @SuppressWarnings("ReferenceEquality") // The future identifies the connection.
    synchronized void advance(CompletableFuture<MemberConnection> from, boolean skipEndpoint) {
        if (from == current) {
            var _ = from.thenAccept(MemberConnection::shutdown);
            current = null;
            if (skipEndpoint || untried.isEmpty()) {
                untried.clear();
                position++;
                index = (index + 1) % size();
            }
        }
    }

    synchronized void close() {
        closed = true;
        if (current != null) {
            var _ = current.thenAccept(connection -> connection.close(Errors.CLIENT_CLOSED));
        }
    }
}
