/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.client;

import dev.nightjar.wire.EventLoops;
import io.netty.bootstrap.Bootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.EventLoop;
import io.netty.util.NetUtil;
import io.netty.util.concurrent.Future;
import io.netty.util.concurrent.Promise;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Opens one connection to whichever address of a host accepts first. Confined to its event loop.
 *
 * <p>Attempts are staggered as in RFC 8305. While they get no response the name is resolved again, because the previous
 * address of a host that has moved often drops packets silently.
 */
@SuppressWarnings("FutureReturnValueIgnored") // every outcome is reported through the promise
final class Connector {

    /** The delay before the next address is tried while earlier attempts are pending. */
    private static final long STAGGER_MILLIS = 250;

    private final EventLoops loops;
    private final EventLoop loop;
    private final Lookups lookups;
    private final Destination destination;
    private final Promise<Channel> connected;
    private final Set<InetAddress> known = new HashSet<>();
    private final Queue<SocketAddress> untried = new ArrayDeque<>();
    private final Set<Channel> pending = new HashSet<>();
    private @Nullable Throwable firstFailure;
    private boolean resolving;

    /**
     * @param address unresolved, if there is only a name
     * @param rotation selects the address of a name that is tried first
     * @param fallback is tried after the addresses of a name
     */
    record Destination(
            SocketAddress address, int rotation, @Nullable InetAddress fallback) {}

    private Connector(EventLoops loops, EventLoop loop, Lookups lookups, Destination destination) {
        this.loops = loops;
        this.loop = loop;
        this.lookups = lookups;
        this.destination = destination;
        this.connected = loop.newPromise();
    }

    /**
     * Starts to connect, from any thread. There is no timeout: the caller has to {@link #abort}.
     *
     * @return an active channel without handlers; listeners added on the loop run before anything is read
     */
    static Future<Channel> connect(EventLoops loops, EventLoop loop, Lookups lookups, Destination destination) {
        Connector connector = new Connector(loops, loop, lookups, destination);
        loop.execute(connector::start);
        return connector.connected;
    }

    /** Stops connecting, or closes the connection. */
    static void abort(Future<Channel> connecting) {
        if (!connecting.cancel(false) && connecting.isSuccess()) {
            connecting.getNow().close();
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
        Future<?> timer = loop.scheduleWithFixedDelay(() -> advance(inet), 0, STAGGER_MILLIS, TimeUnit.MILLISECONDS);
        connected.addListener(_ -> timer.cancel(false));
    }

    private void advance(InetSocketAddress name) {
        if (!untried.isEmpty()) {
            attempt(untried.remove());
        } else if (!resolving) {
            resolving = true;
            lookups.resolve(name.getHostString())
                    .whenComplete((found, failure) -> resolved(candidates(found), name.getPort(), failure));
        }
    }

    /** The addresses to try, in order; {@code found} is null if the lookup failed. Any thread. */
    private List<InetAddress> candidates(@Nullable List<InetAddress> found) {
        List<InetAddress> addresses = found == null ? new ArrayList<>() : new ArrayList<>(found);
        Collections.rotate(addresses, -destination.rotation());
        InetAddress fallback = destination.fallback();
        if (fallback != null) {
            addresses.add(fallback);
        }
        return addresses;
    }

    private void resolved(List<InetAddress> addresses, int port, @Nullable Throwable failure) {
        if (loop.isShuttingDown()) {
            return;
        }
        loop.execute(() -> {
            resolving = false;
            for (InetAddress address : addresses) {
                if (known.add(address)) {
                    untried.add(new InetSocketAddress(address, port));
                }
            }
            next(failure);
        });
    }

    /** Tries the next address, or fails if no attempt is left. */
    private void next(@Nullable Throwable failure) {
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
        ChannelFuture attempt = new Bootstrap()
                .group(loop)
                .channel(loops.clientChannel(address))
                .disableResolver()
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
                .connect(loops.nativeAddress(address));
        pending.add(attempt.channel());
        attempt.addListener(done -> {
            if (!done.isSuccess()) {
                pending.remove(attempt.channel());
                next(done.cause());
            }
        });
    }
}
