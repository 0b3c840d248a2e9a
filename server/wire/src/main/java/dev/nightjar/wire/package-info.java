/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The API of Nightjar's network layer, which serves gRPC, HTTP/2, HTTP/1.1 and WebSocket on one port. It deals in
 * serialized messages and is independent of etcd's API.
 *
 * <p>Services implement {@link dev.nightjar.wire.RawHandler} for gRPC or {@link dev.nightjar.wire.HttpHandler} for
 * plain HTTP, and are registered with {@code server.WireServer}. Every connection and its calls are confined to one of
 * the {@link dev.nightjar.wire.EventLoops}. Start with {@link dev.nightjar.wire.RawCall}.
 *
 * <p>The sub-packages, each depending only on those before it, are {@code transport}, {@code http1}, {@code http2},
 * {@code grpc}, {@code server}, {@code outbound} and {@code inprocess}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.wire;
