/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The gRPC protocol on top of HTTP/2 streams: routing, message framing, compression and headers.
 *
 * <p>Start with {@link dev.nightjar.wire.grpc.GrpcRouter}, which creates a {@link dev.nightjar.wire.grpc.GrpcCall} for
 * each stream.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.wire.grpc;
