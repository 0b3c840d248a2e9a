/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * TLS for client and peer connections: building and reloading contexts, and etcd's checks of revocation, names and
 * peer addresses on top of {@link dev.nightjar.base.tls}.
 *
 * <p>Start with {@link dev.nightjar.network.tls.TlsEndpoint};
 * {@link dev.nightjar.network.tls.CertificateTrustManager} decides which certificates are accepted. Private
 * keys never appear in log lines, exceptions or {@code toString}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.network.tls;
