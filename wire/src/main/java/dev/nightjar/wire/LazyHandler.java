/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import io.grpc.ServerMethodDefinition;
import io.netty.handler.codec.http2.Http2Headers;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Serves one method of a generated service that is made when it is first called. Any loop. */
public final class LazyHandler implements RawHandler {
    private final Supplier<ServerMethodDefinition<?, ?>> method;
    private @Nullable RawHandler made;

    public LazyHandler(Supplier<ServerMethodDefinition<?, ?>> method) {
        this.method = method;
    }

    @Override
    public RawCall.Listener start(RawCall call, Http2Headers headers) {
        return made().start(call, headers);
    }

    /** Loops may call at the same time; it is made once, which takes some milliseconds. */
    private synchronized RawHandler made() {
        RawHandler handler = made;
        if (handler == null) {
            handler = new ServiceHandler<>(method.get(), null);
            made = handler;
        }
        return handler;
    }
}
