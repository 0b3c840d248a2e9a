/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.connection;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The event loops of all connections of the process. Thread-safe.
 *
 * <p>An exiting JVM waits 300 ms for threads in native code, such as an event loop in its selector. gRPC's default event
 * loops keep running for a second after their last channel, and cannot be stopped earlier.
 */
public final class EventLoops {

    /** Few commands have more than one busy connection. */
    private static final int THREADS = 2;

    /** Reached only if an event loop is blocked, for example in a write to a file. */
    private static final long SHUTDOWN_TIMEOUT_MILLIS = 300;

    @GuardedBy("EventLoops.class")
    private static @Nullable EventLoopGroup group;

    private EventLoops() {}

    static synchronized EventLoopGroup group() {
        if (group == null) {
            group = new MultiThreadIoEventLoopGroup(
                    THREADS, new DefaultThreadFactory("nightjar-ctl-io", true), NioIoHandler.newFactory());
        }
        return group;
    }

    /** Closes all sockets and stops the event loops, if any were created. A later connection gets new ones. */
    public static synchronized void shutdown() {
        if (group != null) {
            var _ = group.shutdownGracefully(0, SHUTDOWN_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS)
                    .awaitUninterruptibly(SHUTDOWN_TIMEOUT_MILLIS);
            group = null;
        }
    }
}
