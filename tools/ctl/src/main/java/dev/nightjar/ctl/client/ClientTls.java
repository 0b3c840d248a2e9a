/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.client;

import dev.nightjar.common.tls.ChainTrustManager;
import dev.nightjar.common.tls.KeyMaterial;
import dev.nightjar.common.tls.TlsFilesException;
import dev.nightjar.ctl.client.Endpoint.Security;
import io.grpc.netty.GrpcSslContexts;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import java.time.InstantSource;
import java.util.List;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/** Builds client TLS contexts from the connection options. */
final class ClientTls {
    private ClientTls() {}

    /**
     * Returns the TLS context for gRPC, or null if the endpoints use plaintext.
     *
     * @throws CtlException if the options conflict or a certificate or key file is unusable
     */
    static @Nullable SslContext forGrpc(ConnectionOptions options) {
        if (!isTlsEnabled(options)) {
            return null;
        }
        try {
            return GrpcSslContexts.configure(builder(options.tls(), ""), SslProvider.JDK)
                    .build();
        } catch (SSLException | TlsFilesException e) {
            throw setupFailure(e);
        }
    }

    /** Returns the equivalent of {@link #forGrpc} for HTTP requests to one endpoint. */
    static @Nullable SSLContext forHttp(ConnectionOptions options, Endpoint endpoint) {
        if (!isTlsEnabled(options.withEndpoint(endpoint))) {
            return null;
        }
        try {
            SslContext context = builder(options.tls(), endpoint.host())
                    .sslProvider(SslProvider.JDK)
                    .build();
            return ((JdkSslContext) context).context();
        } catch (SSLException | TlsFilesException e) {
            throw setupFailure(e);
        }
    }

    private static CtlException setupFailure(Exception cause) {
        return new CtlException(ExitCode.BAD_CONNECTION, "cannot set up TLS: " + cause.getMessage(), cause);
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

    private static SslContextBuilder builder(ConnectionOptions.Tls tls, String serverName) throws TlsFilesException {
        SslContextBuilder builder = SslContextBuilder.forClient();
        if (tls.trustAll()) {
            builder.trustManager(InsecureTrustManagerFactory.INSTANCE);
        } else {
            builder.trustManager(new ChainTrustManager(tls.trustedCertificates(), serverName, InstantSource.system()));
        }
        if (tls.certificate() != null && tls.key() != null) {
            builder.keyManager(KeyMaterial.load(tls.certificate(), tls.key()));
        } else if (tls.certificate() != null || tls.key() != null) {
            throw new CtlException(ExitCode.BAD_ARGUMENTS, "--cert and --key must be given together");
        }
        return builder;
    }
}
