/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The HTTP endpoints other than the JSON gateway: health, version, metrics and {@code /debug/}, with etcd's paths,
 * bodies and status codes. Handlers are called on event loops and move slow work to an executor.
 *
 * <p>Start with {@link dev.nightjar.server.http.ClientHandler}, which routes the requests of the client listeners.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.server.http;
