/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

/**
 * The result of one connection's TLS handshake.
 *
 * <p>Handlers get this instead of the {@code SSLSession}, which must not hold an identity. With BoringSSL, Netty shares a
 * session's ID and values with every TLS 1.2 client that offers that ID, even if the session is not resumed.
 *
 * @param clientName the name in the client's verified certificate; empty if there is none
 */
public record TlsSession(String clientName) {}
