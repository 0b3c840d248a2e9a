/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The HTTP/2 server: streams, flow control, flushing, keepalive and graceful shutdown. Internal to the wire module.
 *
 * <p>Start with {@link dev.nightjar.wire.http2.Http2ServerHandler}. Calls are built on
 * {@link dev.nightjar.wire.http2.ServerStream}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.wire.http2;
