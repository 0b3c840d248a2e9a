/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import io.netty.channel.ChannelHandler;
import io.netty.channel.EventLoop;
import io.netty.handler.codec.http.HttpRequest;
import java.net.SocketAddress;
import java.util.Map;

/** Decides whether an HTTP/1.1 connection may switch to another protocol (RFC 9110, section 7.8). */
@FunctionalInterface
public interface UpgradeHandler {
    /** Called on the connection's event loop with a request that has no body. Must not block. */
    Decision onUpgrade(HttpRequest request, SocketAddress client);

    /** The response to an upgrade request. */
    sealed interface Decision {}

    /**
     * Switches protocols. The connection counts as authenticated from now on, so the handler must limit what it buffers.
     *
     * @param eventLoop the event loop that the connection moves to
     * @param handler added to the pipeline on that event loop, unless the connection closes first
     */
    record Accept(EventLoop eventLoop, ChannelHandler handler) implements Decision {}

    /** Responds with an HTTP status and a reason in plain text, and closes the connection. */
    record Reject(int status, String reason, Map<String, String> headers) implements Decision {}
}
