/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.connection;

import dev.nightjar.base.tls.ChainTrustManager;
import dev.nightjar.base.tls.TlsFilesException;
import dev.nightjar.clientcore.remote.TlsSource;
import dev.nightjar.ctl.connection.Endpoint.Security;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import java.security.GeneralSecurityException;
import java.time.InstantSource;
import java.util.List;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;
import org.jspecify.annotations.Nullable;

/** Builds client TLS contexts from the connection options. */
final class ClientTls {
    private ClientTls() {}

    /**
     * Returns the TLS context, or null if the endpoints use plaintext.
     *
     * @throws CtlException if the options conflict or a certificate or key file is unusable
     */
    static @Nullable SSLContext context(ConnectionOptions options) {
        if (!isTlsEnabled(options)) {
            return null;
        }
        ConnectionOptions.Tls tls = options.tls();
        if ((tls.certificate() == null) != (tls.key() == null)) {
            throw new CtlException(ExitCode.BAD_ARGUMENTS, "--cert and --key must be given together");
        }
        try {
            TrustManager trust = tls.trustAll()
                    ? InsecureTrustManagerFactory.INSTANCE.getTrustManagers()[0]
                    : new ChainTrustManager(tls.trustedCertificates(), "", InstantSource.system());
            return TlsSource.context(trust, tls.certificate(), tls.key());
        } catch (TlsFilesException | GeneralSecurityException e) {
            throw new CtlException(ExitCode.BAD_CONNECTION, "cannot set up TLS: " + e.getMessage(), e);
        }
    }

    private static boolean isTlsEnabled(ConnectionOptions options) {
        List<Boolean> modes = options.endpoints().stream()
                .map(endpoint -> switch (endpoint.security()) {
                    case Security.PLAIN -> false;
                    case Security.TLS -> true;
                    case Security.UNSPECIFIED -> options.tls().isConfigured();
                })
                .distinct()
                .toList();
        if (modes.size() > 1) {
            throw new CtlException(ExitCode.BAD_CONNECTION, "TLS and plaintext endpoints cannot be used together");
        }
        return modes.getFirst();
    }
}
