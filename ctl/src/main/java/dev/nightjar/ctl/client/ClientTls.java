/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.client;

import dev.nightjar.ctl.client.Endpoint.Security;
import io.grpc.netty.GrpcSslContexts;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.util.List;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/** Whether to use TLS, and whom to trust; stateless, any thread. */
final class ClientTls {
    private ClientTls() {}

    /**
     * For gRPC.
     *
     * @return null if the endpoints are to be reached without TLS
     * @throws CtlException if the options contradict each other or a file cannot be used
     */
    static @Nullable SslContext forCalls(ConnectionOptions options) {
        if (!isWanted(options)) {
            return null;
        }
        try {
            return GrpcSslContexts.configure(builder(options.tls())).build();
        } catch (SSLException | IllegalArgumentException e) {
            throw unusable(e);
        }
    }

    /** For pages; see {@link #forCalls}. */
    static @Nullable SSLContext forPages(ConnectionOptions options) {
        if (!isWanted(options)) {
            return null;
        }
        try {
            SslContext context =
                    builder(options.tls()).sslProvider(SslProvider.JDK).build();
            return ((JdkSslContext) context).context();
        } catch (SSLException | IllegalArgumentException e) {
            throw unusable(e);
        }
    }

    private static CtlException unusable(Exception cause) {
        return new CtlException(ExitCode.BAD_CONNECTION, "cannot set up TLS: " + cause.getMessage(), cause);
    }

    private static boolean isWanted(ConnectionOptions options) {
        List<Boolean> wishes = options.endpoints().stream()
                .map(endpoint -> switch (endpoint.security()) {
                    case Security.PLAIN -> false;
                    case Security.TLS -> true;
                    case Security.UNSAID -> options.tls().asked();
                })
                .distinct()
                .toList();
        if (wishes.size() > 1) {
            throw new CtlException(
                    ExitCode.BAD_CONNECTION, "endpoints with TLS and endpoints without cannot be used together");
        }
        return wishes.getFirst();
    }

    private static SslContextBuilder builder(ConnectionOptions.Tls tls) {
        SslContextBuilder builder = SslContextBuilder.forClient();
        if (tls.trustAll()) {
            builder.trustManager(InsecureTrustManagerFactory.INSTANCE);
        } else {
            try {
                builder.trustManager(ServerChainChecker.trustManagers(tls.trustedCertificates()));
            } catch (IOException | GeneralSecurityException e) {
                throw unusable(e);
            }
        }
        if (tls.certificate() != null && tls.key() != null) {
            builder.keyManager(tls.certificate().toFile(), tls.key().toFile());
        } else if (tls.certificate() != null || tls.key() != null) {
            throw new CtlException(ExitCode.BAD_ARGUMENTS, "--cert and --key must be given together");
        }
        return builder;
    }
}
