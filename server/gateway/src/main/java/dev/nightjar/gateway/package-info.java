/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The JSON gateway, which exposes the gRPC services over HTTP and WebSocket like etcd's grpc-gateway. It calls the gRPC
 * handlers in process, on the connection's event loop, and offloads only the conversion of large messages.
 *
 * <p>Start with {@link dev.nightjar.gateway.Gateway}, then {@link dev.nightjar.gateway.JsonCall}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.gateway;
