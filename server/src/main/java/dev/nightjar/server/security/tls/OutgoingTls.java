/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.security.tls;

import dev.nightjar.server.config.TlsConfig;
import io.grpc.ChannelCredentials;
import io.grpc.TlsChannelCredentials;
import java.io.IOException;
import java.net.Socket;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import java.time.InstantSource;
import java.util.List;
import java.util.Set;
import javax.net.ssl.KeyManager;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.TrustManager;
import javax.net.ssl.X509ExtendedTrustManager;

/** What a member shows to a discovery service, and whom it trusts there. */
public final class OutgoingTls {
    /** A key store wants one; this one never leaves the memory. */
    private static final char[] PASSWORD = "none".toCharArray();

    private static final TlsConfig.Clients ANY_NAME = new TlsConfig.Clients(false, "", "", List.of(), List.of(), false);

    private final KeyManager[] keys;
    private final TrustManager trusted;

    private OutgoingTls(KeyManager[] keys, TrustManager trusted) {
        this.keys = keys;
        this.trusted = trusted;
    }

    /**
     * Reads the files, PEM.
     *
     * @param certificate to show; empty for none
     * @param key of the certificate
     * @param authorities that may have signed the servers' certificates; empty for those that Java knows
     * @param trustsAnybody whether any certificate will do
     */
    public static OutgoingTls open(String certificate, String key, String authorities, boolean trustsAnybody)
            throws TlsFilesException {
        try {
            return new OutgoingTls(
                    certificate.isEmpty() ? new KeyManager[0] : keys(certificate, key),
                    trustsAnybody ? new Anybody() : trusted(authorities));
        } catch (IOException | GeneralSecurityException e) {
            throw new TlsFilesException("certificate or key cannot be used: " + e.getMessage(), e);
        }
    }

    /** For gRPC's clients. */
    public ChannelCredentials credentials() {
        var builder = TlsChannelCredentials.newBuilder().trustManager(trusted);
        // The native provider fails on an empty list of key managers.
        return (keys.length == 0 ? builder : builder.keyManager(keys)).build();
    }

    private static KeyManager[] keys(String certificate, String key)
            throws TlsFilesException, IOException, GeneralSecurityException {
        List<X509Certificate> chain = TlsPem.certificates(certificate, TlsFiles.text(certificate));
        KeyStore store = emptyStore();
        store.setKeyEntry(
                "own", TlsPem.privateKey(key, TlsFiles.text(key)), PASSWORD, chain.toArray(new X509Certificate[0]));
        KeyManagerFactory factory = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        factory.init(store, PASSWORD);
        return factory.getKeyManagers();
    }

    private static TrustManager trusted(String authorities) throws TlsFilesException, GeneralSecurityException {
        List<X509Certificate> anchors =
                authorities.isEmpty() ? List.of() : TlsPem.certificates(authorities, TlsFiles.text(authorities));
        return new CertificateCheck(anchors, Set.of(), ANY_NAME, "", InstantSource.system());
    }

    private static KeyStore emptyStore() throws IOException, GeneralSecurityException {
        KeyStore store = KeyStore.getInstance("PKCS12");
        store.load(null, null);
        return store;
    }

    /** Takes any certificate, for any name: what is asked for where members make their own. */
    private static final class Anybody extends X509ExtendedTrustManager {
        @Override
        public void checkClientTrusted(X509Certificate[] chain, String kind) {}

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String kind) {}

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String kind, Socket socket) {}

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String kind, Socket socket) {}

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String kind, SSLEngine engine) {}

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String kind, SSLEngine engine) {}

        @Override
        public X509Certificate[] getAcceptedIssuers() {
            return new X509Certificate[0];
        }
    }
}
