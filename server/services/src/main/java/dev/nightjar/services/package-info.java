/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The call handling that all gRPC services share: method registration, interception, authorization, response framing
 * and error mapping. With its sub-packages, which hold the services, it corresponds to etcd's {@code api/v3rpc}.
 *
 * <p>Start with {@link dev.nightjar.services.RequestPipeline}, which names every step of a unary request.
 * {@link dev.nightjar.services.MethodRegistry} maps methods to their handlers. Code runs on the call's event loop unless noted
 * otherwise, and changes replicated state only by proposing commands.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.services;
