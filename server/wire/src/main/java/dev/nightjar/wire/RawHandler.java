/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import io.netty.handler.codec.http2.Http2Headers;

/** Serves one gRPC method on serialized messages. */
@FunctionalInterface
public interface RawHandler {

    /**
     * Starts a call and returns its listener. Runs on the call's event loop and must not block.
     *
     * @param headers the request headers, valid only until this method returns
     */
    RawCall.Listener start(RawCall call, Http2Headers headers);
}
