/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.security.tls;

import dev.nightjar.server.config.TlsConfig;
import io.grpc.ChannelCredentials;
import io.grpc.TlsChannelCredentials;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import java.time.InstantSource;
import java.util.List;
import java.util.Set;
import javax.net.ssl.KeyManager;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.TrustManager;

/** Builds the TLS credentials for connections to a discovery service. */
public final class DiscoveryTls {
    /** Required by the key store API; the store exists only in memory. */
    private static final char[] PASSWORD = "none".toCharArray();

    private static final TlsConfig.Verification ANY_NAME =
            new TlsConfig.Verification(false, "", "", List.of(), List.of(), false);

    private DiscoveryTls() {}

    /**
     * Loads the PEM files and returns the credentials for a gRPC channel.
     *
     * @param certFile the client certificate; empty for none
     * @param keyFile the private key of the client certificate
     * @param caFile the trusted CAs; empty for those of the Java runtime
     * @param insecureSkipVerify whether to accept any server certificate
     */
    public static ChannelCredentials credentials(
            String certFile, String keyFile, String caFile, boolean insecureSkipVerify) throws TlsFilesException {
        var builder = TlsChannelCredentials.newBuilder();
        try {
            if (!certFile.isEmpty()) {
                builder.keyManager(keyManagers(certFile, keyFile));
            }
            builder.trustManager(
                    insecureSkipVerify
                            ? InsecureTrustManagerFactory.INSTANCE.getTrustManagers()[0]
                            : trustManager(caFile));
        } catch (IOException | GeneralSecurityException e) {
            throw TlsContextFactory.unusable(e);
        }
        return builder.build();
    }

    private static KeyManager[] keyManagers(String certFile, String keyFile)
            throws TlsFilesException, IOException, GeneralSecurityException {
        X509Certificate[] chain = TlsContextFactory.readCertificates(certFile).toArray(X509Certificate[]::new);
        KeyStore store = KeyStore.getInstance("PKCS12");
        store.load(null, null);
        store.setKeyEntry("client", TlsContextFactory.readPrivateKey(keyFile), PASSWORD, chain);
        KeyManagerFactory factory = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        factory.init(store, PASSWORD);
        return factory.getKeyManagers();
    }

    private static TrustManager trustManager(String caFile) throws TlsFilesException, GeneralSecurityException {
        List<X509Certificate> anchors = caFile.isEmpty() ? List.of() : TlsContextFactory.readCertificates(caFile);
        return new CertificateTrustManager(anchors, Set.of(), ANY_NAME, "", InstantSource.system());
    }
}
