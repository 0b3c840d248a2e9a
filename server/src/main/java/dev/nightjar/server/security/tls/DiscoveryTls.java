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

/** The TLS settings for connections to a discovery service. */
public final class DiscoveryTls {
    /** Required by the key store API; the store exists only in memory. */
    private static final char[] PASSWORD = "none".toCharArray();

    private static final TlsConfig.Verification ANY_NAME =
            new TlsConfig.Verification(false, "", "", List.of(), List.of(), false);

    private final KeyManager[] keys;
    private final TrustManager trustManager;

    private DiscoveryTls(KeyManager[] keys, TrustManager trustManager) {
        this.keys = keys;
        this.trustManager = trustManager;
    }

    /**
     * Loads the PEM files.
     *
     * @param certificate the client certificate; empty for none
     * @param key the private key of the client certificate
     * @param authorities the trusted CAs; empty for those of the Java runtime
     * @param insecureSkipVerify whether to accept any server certificate
     */
    public static DiscoveryTls open(String certificate, String key, String authorities, boolean insecureSkipVerify)
            throws TlsFilesException {
        try {
            return new DiscoveryTls(
                    certificate.isEmpty() ? new KeyManager[0] : keys(certificate, key),
                    insecureSkipVerify
                            ? InsecureTrustManagerFactory.INSTANCE.getTrustManagers()[0]
                            : trustManager(authorities));
        } catch (IOException | GeneralSecurityException e) {
            throw new TlsFilesException("certificate or key cannot be used: " + e.getMessage(), e);
        }
    }

    /** Returns the credentials for a gRPC channel. */
    public ChannelCredentials credentials() {
        var builder = TlsChannelCredentials.newBuilder().trustManager(trustManager);
        // The native provider fails on an empty list of key managers.
        return (keys.length == 0 ? builder : builder.keyManager(keys)).build();
    }

    private static KeyManager[] keys(String certificate, String key)
            throws TlsFilesException, IOException, GeneralSecurityException {
        List<X509Certificate> chain = TlsContextFactory.readCertificates(certificate);
        KeyStore store = KeyStore.getInstance("PKCS12");
        store.load(null, null);
        store.setKeyEntry(
                "own", TlsContextFactory.readPrivateKey(key), PASSWORD, chain.toArray(new X509Certificate[0]));
        KeyManagerFactory factory = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        factory.init(store, PASSWORD);
        return factory.getKeyManagers();
    }

    private static TrustManager trustManager(String authorities) throws TlsFilesException, GeneralSecurityException {
        List<X509Certificate> anchors =
                authorities.isEmpty() ? List.of() : TlsContextFactory.readCertificates(authorities);
        return new CertificateTrustManager(anchors, Set.of(), ANY_NAME, "", InstantSource.system());
    }
}
