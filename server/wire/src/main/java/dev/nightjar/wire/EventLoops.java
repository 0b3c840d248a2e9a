/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import dev.nightjar.base.Supervisor;
import io.netty.bootstrap.Bootstrap;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.ChannelOption;
import io.netty.channel.DefaultChannelId;
import io.netty.channel.EventLoop;
import io.netty.channel.IoEventLoop;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollChannelOption;
import io.netty.channel.epoll.EpollDomainSocketChannel;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.epoll.EpollServerDomainSocketChannel;
import io.netty.channel.epoll.EpollServerSocketChannel;
import io.netty.channel.epoll.EpollSocketChannel;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioChannelOption;
import io.netty.channel.socket.nio.NioDomainSocketChannel;
import io.netty.channel.socket.nio.NioServerDomainSocketChannel;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.channel.unix.DomainSocketAddress;
import io.netty.channel.unix.UnixChannelOption;
import io.netty.util.concurrent.EventExecutor;
import io.netty.util.concurrent.FastThreadLocalThread;
import io.netty.util.concurrent.ImmediateEventExecutor;
import io.netty.util.concurrent.Promise;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.Socket;
import java.net.SocketAddress;
import java.net.StandardSocketOptions;
import java.net.UnixDomainSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import jdk.net.ExtendedSocketOptions;

/** A fixed group of single-threaded event loops, on native epoll if available and on NIO otherwise. Thread-safe. */
public final class EventLoops implements AutoCloseable {

    private static final String THREAD_NAME = "nightjar-loop";

    /** Reached only if a task is blocked, as the replication loop can be by a stalled disk. */
    private static final long CLOSE_TIMEOUT_SECONDS = 5;

    /** Short, because a DNS lookup cannot be interrupted and is not worth waiting for. */
    private static final long BLOCKING_CLOSE_TIMEOUT_SECONDS = 1;

    /** The TCP keepalive interval; detects an unreachable client within minutes. */
    private static final int TCP_KEEPALIVE_SECONDS = 15;

    /** Otherwise the kernel holds megabytes for each slow reader, and reports its progress only in steps of that size. */
    private static final long MAX_UNSENT_BYTES = 256 << 10;

    private final MultiThreadIoEventLoopGroup group;
    private final List<EventLoop> all;
    private final boolean epoll;
    private final Supervisor supervisor = Supervisor.current();
    private final List<EventLoops> dedicated = new CopyOnWriteArrayList<>();
    private final List<Thread> threads = new CopyOnWriteArrayList<>();
    private final List<Thread> blockingThreads = new CopyOnWriteArrayList<>();

    private EventLoops(int loops, boolean epoll, String name) {
        this.epoll = epoll;
        group = new Group(
                loops, newThreadFactory(name), epoll ? EpollIoHandler.newFactory() : NioIoHandler.newFactory());
        List<EventLoop> members = new ArrayList<>();
        for (EventExecutor member : group) {
            members.add((EventLoop) member);
        }
        all = List.copyOf(members);
    }

    /** Loads the classes and the native library for {@link #create}, so that startup can do this in parallel. */
    public static void preload() {
        boolean _ = canUseEpoll();
        var _ = DefaultChannelId.newInstance(); // the first call enumerates the network interfaces
    }

    /** Returns whether {@link #create} uses the native transport. */
    public static boolean canUseEpoll() {
        try {
            return isNativeAccessEnabled() && Epoll.isAvailable();
        } catch (NoClassDefFoundError e) { // the embedded jar has no epoll classes
            return false;
        }
    }

    /**
     * Creates event loops, on epoll if native access is enabled and the library loads.
     *
     * @param loops the number of threads, at least 1
     */
    public static EventLoops create(int loops) {
        return new EventLoops(loops, canUseEpoll(), THREAD_NAME);
    }

    /** Creates event loops on NIO even if epoll is available. */
    public static EventLoops createNio(int loops) {
        return new EventLoops(loops, false, THREAD_NAME);
    }

    /** Creates a group of one event loop with the same transport. It is closed with this group, but shares no work. */
    public EventLoops newDedicatedLoop(String threadName) {
        EventLoops loop = new EventLoops(1, epoll, threadName);
        dedicated.add(loop);
        return loop;
    }

    /** Returns {@link #all} and the {@linkplain #newDedicatedLoop dedicated} event loops. */
    public List<EventLoop> withDedicated() {
        return Stream.concat(all.stream(), dedicated.stream().flatMap(loop -> loop.all.stream()))
                .toList();
    }

    /** Returns the event loops in a fixed order. */
    public List<EventLoop> all() {
        return all;
    }

    /** Runs a blocking task, such as a DNS lookup, on a new thread that {@link #close} waits for. */
    public void runBlocking(Runnable task) {
        blockingThreads.removeIf(thread -> thread.getState() == Thread.State.TERMINATED);
        Thread thread = Thread.ofPlatform().daemon().name("nightjar-lookup").unstarted(task);
        thread.setUncaughtExceptionHandler(supervisor);
        blockingThreads.add(thread);
        supervisor.guard(thread::start).run();
    }

    /**
     * Returns a bootstrap for listening on an address with the transport of these event loops.
     *
     * @param reusePort whether to set {@code SO_REUSEPORT} on a TCP socket
     */
    public ServerBootstrap newServerBootstrap(SocketAddress address, boolean reusePort) {
        var bootstrap = new ServerBootstrap().group(group, group).localAddress(nativeAddress(address));
        if (address instanceof DomainSocketAddress) {
            return bootstrap.channel(epoll ? EpollServerDomainSocketChannel.class : NioServerDomainSocketChannel.class);
        }
        bootstrap
                .channel(epoll ? EpollServerSocketChannel.class : NioServerSocketChannel.class)
                .childOption(ChannelOption.TCP_NODELAY, true)
                .childOption(ChannelOption.SO_KEEPALIVE, true);
        if (reusePort) {
            bootstrap.option(
                    epoll ? UnixChannelOption.SO_REUSEPORT : NioChannelOption.of(StandardSocketOptions.SO_REUSEPORT),
                    true);
        }
        if (epoll) {
            bootstrap
                    .childOption(EpollChannelOption.TCP_NOTSENT_LOWAT, MAX_UNSENT_BYTES)
                    .childOption(EpollChannelOption.TCP_KEEPIDLE, TCP_KEEPALIVE_SECONDS)
                    .childOption(EpollChannelOption.TCP_KEEPINTVL, TCP_KEEPALIVE_SECONDS);
        } else if (supportsKeepAliveTimes()) {
            bootstrap
                    .childOption(NioChannelOption.of(ExtendedSocketOptions.TCP_KEEPIDLE), TCP_KEEPALIVE_SECONDS)
                    .childOption(NioChannelOption.of(ExtendedSocketOptions.TCP_KEEPINTERVAL), TCP_KEEPALIVE_SECONDS);
        }
        return bootstrap;
    }

    /** An application's runtime may lack the module, and older versions of Windows lack the options. */
    private static boolean supportsKeepAliveTimes() {
        if (ModuleLayer.boot().findModule("jdk.net").isEmpty()) {
            return false;
        }
        try (var probe = new Socket()) {
            return probe.supportedOptions().contains(ExtendedSocketOptions.TCP_KEEPIDLE);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns a bootstrap for connecting to a resolved address from one of these event loops. */
    public Bootstrap newBootstrap(EventLoop loop, SocketAddress address) {
        var bootstrap = new Bootstrap().group(loop).disableResolver().remoteAddress(nativeAddress(address));
        if (address instanceof DomainSocketAddress) {
            return bootstrap.channel(epoll ? EpollDomainSocketChannel.class : NioDomainSocketChannel.class);
        }
        return bootstrap.channel(epoll ? EpollSocketChannel.class : NioSocketChannel.class);
    }

    /** NIO needs the JDK's address type for Unix domain sockets. */
    private SocketAddress nativeAddress(SocketAddress address) {
        return address instanceof DomainSocketAddress unix && !epoll
                ? UnixDomainSocketAddress.of(unix.path())
                : address;
    }

    /** Closes all connections abruptly and stops the threads. Waits for them unless called on an event loop. */
    @Override
    public void close() {
        dedicated.forEach(EventLoops::close);
        var _ = group.shutdownGracefully(0, CLOSE_TIMEOUT_SECONDS, TimeUnit.SECONDS);
        for (EventLoop loop : all) {
            if (loop.inEventLoop()) {
                return;
            }
        }
        join(threads, CLOSE_TIMEOUT_SECONDS);
        join(blockingThreads, BLOCKING_CLOSE_TIMEOUT_SECONDS);
    }

    private static void join(List<Thread> threads, long seconds) {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(seconds);
        boolean interrupted = false;
        for (Thread thread : threads) {
            while (thread.isAlive() && deadline - System.nanoTime() > 0) {
                try {
                    TimeUnit.NANOSECONDS.timedJoin(thread, deadline - System.nanoTime());
                } catch (InterruptedException e) {
                    interrupted = true;
                }
            }
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    private ThreadFactory newThreadFactory(String name) {
        var next = new AtomicInteger();
        return task -> {
            var thread = new FastThreadLocalThread(task, name + "-" + next.getAndIncrement());
            thread.setDaemon(true);
            thread.setUncaughtExceptionHandler(supervisor);
            threads.add(thread);
            return thread;
        };
    }

    /**
     * Returns whether native libraries may be loaded. Without {@code --enable-native-access}, the JVM prints a warning
     * for every attempt, even a failed one.
     */
    public static boolean isNativeAccessEnabled() {
        return EventLoops.class.getModule().isNativeAccessEnabled();
    }

    /**
     * A group whose event loops complete their termination futures on their own threads. Netty's default would start
     * the {@code GlobalEventExecutor} thread, which is not a daemon and lingers for a second.
     */
    private static final class Group extends MultiThreadIoEventLoopGroup {

        Group(int loops, ThreadFactory threads, IoHandlerFactory handlers) {
            super(loops, threads, handlers);
        }

        @Override
        protected IoEventLoop newChild(Executor executor, IoHandlerFactory handlers, Object... args) {
            Promise<Boolean> terminated = ImmediateEventExecutor.INSTANCE.newPromise();
            Executor reporting = loop -> executor.execute(() -> {
                try {
                    loop.run();
                } finally {
                    terminated.trySuccess(true);
                }
            });
            return new SupervisedEventLoop(this, reporting, handlers, terminated);
        }
    }
}
