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
 * An event loop group whose loops report their termination on their own threads. Netty's start the thread of {@code
 * GlobalEventExecutor} for that, which is not a daemon and stays for another second.
 */
final class LoopGroup extends MultiThreadIoEventLoopGroup {

    LoopGroup(int loops, ThreadFactory threads, IoHandlerFactory handlers) {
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
