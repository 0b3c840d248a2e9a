/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Turns the configured URLs into listening sockets and connects them to the RPC services and the peer network.
 *
 * <p>Start with {@link dev.nightjar.server.listener.ClientListener} and
 * {@link dev.nightjar.server.listener.ClientServices} for client traffic, and
 * {@link dev.nightjar.server.listener.PeerListener} for peer traffic. Listeners are opened and closed on the server's
 * startup and shutdown threads, never on an event loop.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.server.listener;
