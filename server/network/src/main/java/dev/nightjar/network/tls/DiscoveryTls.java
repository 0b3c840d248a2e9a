/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.network.tls;

import dev.nightjar.base.tls.ChainTrustManager;
import dev.nightjar.base.tls.TlsFilesException;
import io.grpc.ChannelCredentials;
import io.grpc.netty.GrpcSslContexts;
import io.grpc.netty.NettySslContextChannelCredentials;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import java.time.InstantSource;
import javax.net.ssl.SSLException;

/** Builds the TLS credentials for connections to a discovery service. */
public final class DiscoveryTls {
    private DiscoveryTls() {}

    /**
     * Loads the PEM files and returns the credentials for a gRPC channel.
     *
     * @param certFile the client certificate; empty for none
     * @param keyFile the private key of the client certificate
     * @param caFile the trusted CAs; empty for those of the Java runtime
     * @param insecureSkipVerify whether to accept any server certificate
     * @throws TlsFilesException if the files are missing or invalid
     */
    public static ChannelCredentials credentials(
            String certFile, String keyFile, String caFile, boolean insecureSkipVerify) throws TlsFilesException {
        SslContextBuilder builder = GrpcSslContexts.configure(SslContextBuilder.forClient(), SslProvider.JDK);
        if (!certFile.isEmpty() || !keyFile.isEmpty()) {
            builder.keyManager(TlsContextFactory.keyMaterial(certFile, keyFile));
        }
        if (insecureSkipVerify) {
            builder.trustManager(InsecureTrustManagerFactory.INSTANCE);
        } else {
            builder.trustManager(
                    new ChainTrustManager(TrustAnchors.load(caFile, System.getenv()), "", InstantSource.system()));
        }
        try {
            return NettySslContextChannelCredentials.create(builder.build());
        } catch (SSLException e) {
            throw TlsContextFactory.unusable(e);
        }
    }
}
