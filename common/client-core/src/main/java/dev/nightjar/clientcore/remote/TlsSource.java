/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.remote;

import dev.nightjar.base.tls.ChainTrustManager;
import dev.nightjar.base.tls.KeyMaterial;
import dev.nightjar.base.tls.TlsFilesException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.time.InstantSource;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;
import org.jspecify.annotations.Nullable;

/** Provides the TLS context for each new connection, so that rotated certificates take effect. Thread-safe. */
@FunctionalInterface
public interface TlsSource {
    /**
     * Returns the context for a connection to a host.
     *
     * @throws IllegalArgumentException if a certificate or key is unusable
     */
    SSLContext create(String host);

    /**
     * Reads PEM files, and verifies servers by the rules of etcd's own client.
     *
     * @param trusted null for the trust anchors of the Java runtime
     * @param certificate null, as is {@code key}, for no client certificate
     */
    static TlsSource ofPemFiles(@Nullable Path trusted, @Nullable Path certificate, @Nullable Path key) {
        return host -> {
            try {
                return context(new ChainTrustManager(trusted, host, InstantSource.system()), certificate, key);
            } catch (TlsFilesException | GeneralSecurityException e) {
                throw new IllegalArgumentException("cannot set up TLS: " + e.getMessage(), e);
            }
        };
    }

    /** Returns a context that presents the client certificate in the PEM files, if there is one. */
    static SSLContext context(TrustManager trust, @Nullable Path certificate, @Nullable Path key)
            throws TlsFilesException, GeneralSecurityException {
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(
                certificate == null || key == null ? null : new KeyManager[] {KeyMaterial.load(certificate, key)},
                new TrustManager[] {trust},
                null);
        return context;
    }
}
