/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Listens on ports, negotiates TLS and the HTTP version for each connection, and shuts down gracefully. Start with
 * {@link dev.nightjar.wire.server.WireServer}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.wire.server;
