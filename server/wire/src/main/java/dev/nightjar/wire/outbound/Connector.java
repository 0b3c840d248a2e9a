/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.outbound;

import dev.nightjar.wire.EventLoops;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.EventLoop;
import io.netty.util.NetUtil;
import io.netty.util.concurrent.Future;
import io.netty.util.concurrent.FutureListener;
import io.netty.util.concurrent.Promise;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.UnknownHostException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Connects to whichever address of a host accepts first. Not thread-safe; confined to the event loop.
 *
 * <p>Attempts are staggered as in RFC 8305. While they are pending, the name is resolved again, because the previous
 * address of a host that has moved often drops packets silently.
 */
@SuppressWarnings("FutureReturnValueIgnored") // every outcome is reported through the promise
final class Connector {

    /** The delay before the next address is tried while earlier attempts are pending. */
    private static final long STAGGER_MILLIS = 250;

    private final EventLoops loops;
    private final EventLoop eventLoop;
    private final Resolver resolver;
    private final Destination destination;
    private final Promise<Channel> connected;
    private final Set<InetAddress> seen = new HashSet<>();
    private final Queue<SocketAddress> untried = new ArrayDeque<>();
    private final Set<Channel> pending = new HashSet<>();
    private @Nullable Throwable firstFailure;
    private boolean resolving;

    private Connector(EventLoops loops, EventLoop eventLoop, Resolver resolver, Destination destination) {
        this.loops = loops;
        this.eventLoop = eventLoop;
        this.resolver = resolver;
        this.destination = destination;
        this.connected = eventLoop.newPromise();
    }

    /**
     * Starts connecting; may be called from any thread. There is no timeout, so the caller must {@link #abort}.
     *
     * @param listener receives an active channel without handlers, and must add them. It runs before the first read,
     *     unlike a listener that is added to the result.
     */
    static Future<Channel> connect(
            EventLoops loops,
            EventLoop eventLoop,
            Resolver resolver,
            Destination destination,
            FutureListener<Channel> listener) {
        Connector connector = new Connector(loops, eventLoop, resolver, destination);
        connector.connected.addListener(listener);
        eventLoop.execute(connector::start);
        return connector.connected;
    }

    /** Cancels the attempt, or closes the channel if it has succeeded. */
    static void abort(Future<Channel> connectFuture) {
        if (!connectFuture.cancel(false) && connectFuture.isSuccess()) {
            connectFuture.getNow().close();
        }
    }

    private void start() {
        connected.addListener(_ -> List.copyOf(pending).forEach(Channel::close));
        SocketAddress target = destination.address();
        if (!(target instanceof InetSocketAddress inet) || !inet.isUnresolved()) {
            attempt(target);
            return;
        }
        InetAddress literal = NetUtil.createInetAddressFromIpAddressString(inet.getHostString());
        if (literal != null && inet.getHostString().indexOf('%') < 0) {
            attempt(new InetSocketAddress(literal, inet.getPort()));
            return;
        }
        Future<?> timer =
                eventLoop.scheduleWithFixedDelay(() -> onStaggerTimer(inet), 0, STAGGER_MILLIS, TimeUnit.MILLISECONDS);
        connected.addListener(_ -> timer.cancel(false));
    }

    private void onStaggerTimer(InetSocketAddress name) {
        if (!untried.isEmpty()) {
            attempt(untried.remove());
        } else if (!resolving) {
            resolving = true;
            resolver.resolve(name.getHostString())
                    .whenComplete((resolved, failure) -> onResolved(candidates(resolved), name.getPort(), failure));
        }
    }

    /** Returns the addresses to try, in order; {@code resolved} is null if the lookup failed. Thread-safe. */
    private List<InetAddress> candidates(@Nullable List<InetAddress> resolved) {
        List<InetAddress> addresses = resolved == null ? new ArrayList<>() : new ArrayList<>(resolved);
        Collections.rotate(addresses, -destination.rotation());
        InetAddress fallback = destination.fallback();
        if (fallback != null) {
            addresses.add(fallback);
        }
        return addresses;
    }

    private void onResolved(List<InetAddress> addresses, int port, @Nullable Throwable failure) {
        if (eventLoop.isShuttingDown()) {
            return;
        }
        eventLoop.execute(() -> {
            resolving = false;
            for (InetAddress address : addresses) {
                if (seen.add(address)) {
                    untried.add(new InetSocketAddress(address, port));
                }
            }
            tryNext(failure);
        });
    }

    /** Tries the next address, or fails if no attempt is left. */
    private void tryNext(@Nullable Throwable failure) {
        if (firstFailure == null) {
            firstFailure = failure;
        }
        if (!untried.isEmpty()) {
            attempt(untried.remove());
        } else if (pending.isEmpty() && firstFailure != null) {
            connected.tryFailure(firstFailure);
        }
    }

    private void attempt(SocketAddress address) {
        if (connected.isDone()) {
            return;
        }
        ChannelFuture attempt = loops.newBootstrap(eventLoop, address)
                .handler(new ChannelInboundHandlerAdapter() {
                    @Override
                    public void channelActive(ChannelHandlerContext ctx) {
                        ctx.pipeline().remove(this);
                        pending.remove(ctx.channel());
                        if (!connected.trySuccess(ctx.channel())) {
                            ctx.channel().close();
                        }
                    }
                })
                .connect();
        pending.add(attempt.channel());
        attempt.addListener(done -> {
            if (!done.isSuccess()) {
                pending.remove(attempt.channel());
                tryNext(done.cause());
            }
        });
    }

    /**
     * Resolves host names off the event loops, with at most one pending lookup per name. Thread-safe.
     *
     * <p>The JVM serializes uncached lookups of the same name. With a slow DNS server, the lookups of abandoned
     * connection attempts would pile up until no attempt gets a result in time.
     */
    static final class Resolver {
        private final Executor executor;
        private final Map<String, CompletableFuture<List<InetAddress>>> pending = new ConcurrentHashMap<>();

        /** @param executor runs the blocking lookups */
        Resolver(Executor executor) {
            this.executor = executor;
        }

        /** The result is shared, so callers must not complete or cancel it. */
        CompletableFuture<List<InetAddress>> resolve(String host) {
            var result = new CompletableFuture<List<InetAddress>>();
            CompletableFuture<List<InetAddress>> running = pending.putIfAbsent(host, result);
            if (running != null) {
                return running;
            }
            executor.execute(() -> {
                try {
                    result.complete(lookUp(host));
                } catch (UnknownHostException | RuntimeException e) {
                    result.completeExceptionally(e);
                }
            });
            return result;
        }

        private List<InetAddress> lookUp(String host) throws UnknownHostException {
            try {
                return List.of(InetAddress.getAllByName(host));
            } finally {
                pending.remove(host);
            }
        }
    }
}
