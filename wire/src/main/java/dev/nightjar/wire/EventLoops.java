/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import io.netty.channel.Channel;
import io.netty.channel.ChannelOption;
import io.netty.channel.DefaultChannelId;
import io.netty.channel.EventLoop;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.ServerChannel;
import io.netty.channel.epoll.Epoll;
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
import java.net.SocketAddress;
import java.net.StandardSocketOptions;
import java.net.UnixDomainSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/** The event loops of a process, one thread each; made and closed by any other thread. Native epoll where it loads. */
public final class EventLoops implements AutoCloseable {

    /** Longest wait for the loops to end what they are doing; nothing on a loop may block, so it is never used up. */
    private static final long CLOSE_SECONDS = 5;

    /** A name lookup cannot be interrupted, and is not worth a long wait. */
    private static final long HELPER_CLOSE_SECONDS = 1;

    private final MultiThreadIoEventLoopGroup group;
    private final List<EventLoop> all;
    private final boolean epoll;
    private final List<Thread> threads = new CopyOnWriteArrayList<>();
    private final List<Thread> helpers = new CopyOnWriteArrayList<>();

    private EventLoops(int loops, boolean epoll) {
        this.epoll = epoll;
        group = new LoopGroup(loops, loopThreads(), epoll ? EpollIoHandler.newFactory() : NioIoHandler.newFactory());
        List<EventLoop> members = new ArrayList<>();
        for (EventExecutor member : group) {
            members.add((EventLoop) member);
        }
        all = List.copyOf(members);
    }

    /** Loads what {@link #create} needs, which takes a while: for a thread beside the one that will make the loops. */
    public static void load() {
        boolean _ = canUseEpoll();
        var _ = DefaultChannelId.newInstance(); // the first one reads the network interfaces
    }

    private static boolean canUseEpoll() {
        try {
            return EventLoops.isNativeAccessEnabled() && Epoll.isAvailable();
        } catch (NoClassDefFoundError absent) { // the embedded jar has no epoll classes
            return false;
        }
    }

    /**
     * Makes loops, on epoll if native access is enabled and its library loads, else on NIO.
     *
     * @param loops number of threads, at least one
     */
    public static EventLoops create(int loops) {
        return new EventLoops(loops, canUseEpoll());
    }

    /** Makes loops on NIO, as {@link #create} does where epoll is missing. */
    public static EventLoops createNio(int loops) {
        return new EventLoops(loops, false);
    }

    /** Every loop, in a fixed order. */
    public List<EventLoop> all() {
        return all;
    }

    /** Runs a task that a loop must not wait for, such as a name lookup, on a new thread that {@link #close} awaits. */
    public void runBlocking(Runnable task) {
        helpers.removeIf(thread -> thread.getState() == Thread.State.TERMINATED);
        Thread thread = Thread.ofPlatform().daemon().name("nightjar-lookup").unstarted(task);
        helpers.add(thread);
        thread.start();
    }

    public EventLoopGroup group() {
        return group;
    }

    public boolean isEpoll() {
        return epoll;
    }

    /** The kind of channel that listens on an address. */
    public Class<? extends ServerChannel> serverChannel(SocketAddress address) {
        if (address instanceof DomainSocketAddress) {
            return epoll ? EpollServerDomainSocketChannel.class : NioServerDomainSocketChannel.class;
        }
        return epoll ? EpollServerSocketChannel.class : NioServerSocketChannel.class;
    }

    /** The kind of channel that connects to an address. */
    public Class<? extends Channel> clientChannel(SocketAddress address) {
        if (address instanceof DomainSocketAddress) {
            return epoll ? EpollDomainSocketChannel.class : NioDomainSocketChannel.class;
        }
        return epoll ? EpollSocketChannel.class : NioSocketChannel.class;
    }

    /** The address as the loops' channels take it: NIO names unix sockets by the JDK's class. */
    public SocketAddress nativeAddress(SocketAddress address) {
        return address instanceof DomainSocketAddress unix && !epoll
                ? UnixDomainSocketAddress.of(unix.path())
                : address;
    }

    /** Lets several sockets listen on one port. */
    public ChannelOption<Boolean> reusePort() {
        return epoll ? UnixChannelOption.SO_REUSEPORT : NioChannelOption.of(StandardSocketOptions.SO_REUSEPORT);
    }

    /** Closes every connection of the loops hard and ends their threads; waits for that unless called on a loop. */
    @Override
    public void close() {
        var _ = group.shutdownGracefully(0, CLOSE_SECONDS, TimeUnit.SECONDS);
        for (EventLoop loop : all) {
            if (loop.inEventLoop()) {
                return;
            }
        }
        join(threads, CLOSE_SECONDS);
        join(helpers, HELPER_CLOSE_SECONDS);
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

    private ThreadFactory loopThreads() {
        var next = new AtomicInteger();
        return task -> {
            var thread = new FastThreadLocalThread(task, "nightjar-loop-" + next.getAndIncrement());
            thread.setDaemon(true);
            threads.add(thread);
            return thread;
        };
    }

    /** Returns whether native libraries may be used. */
    public static boolean isNativeAccessEnabled() {
        return EventLoops.class.getModule().isNativeAccessEnabled();
    }
}
