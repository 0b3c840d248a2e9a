/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import io.netty.channel.IoEventLoop;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.SingleThreadIoEventLoop;
import io.netty.util.concurrent.Future;
import io.netty.util.concurrent.ImmediateEventExecutor;
import io.netty.util.concurrent.Promise;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadFactory;

/**
 * A group whose event loops complete their termination futures on their own threads. Netty's default would start the
 * {@code GlobalEventExecutor} thread, which is not a daemon and lingers for a second.
 */
final class Group extends MultiThreadIoEventLoopGroup {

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
        return new SingleThreadIoEventLoop(this, reporting, handlers) {
            @Override
            public Future<?> terminationFuture() {
                return terminated;
            }
        };
    }
}
