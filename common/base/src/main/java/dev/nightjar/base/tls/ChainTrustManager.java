/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.base.tls;

import dev.nightjar.base.tls.ChainVerifier.Purpose;
import java.net.Socket;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.InstantSource;
import java.util.List;
import java.util.regex.Pattern;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509ExtendedTrustManager;
import javax.net.ssl.X509TrustManager;
import org.jspecify.annotations.Nullable;

/**
 * Accepts a certificate whose chain is valid by the rules of Go's {@code crypto/x509}. A server's certificate must also
 * list the host among its alternative names. Thread-safe.
 *
 * <p>BoringSSL rejects some valid certificates without calling the trust manager.
 */
public class ChainTrustManager extends X509ExtendedTrustManager {
    private static final String VERIFY_FAILED = "tls: failed to verify certificate: ";

    /** gRPC reports {@code host:port} as the host if {@link java.net.URI} rejects the name, as with an underscore. */
    private static final Pattern HOST_AND_PORT = Pattern.compile("^([^:]+):\\d+$");

    private final ChainVerifier verifier;
    private final String serverName;

    /**
     * Creates a trust manager.
     *
     * @param caFile the trust anchors in PEM format; null for those of the Java runtime
     * @param serverName the name that a server's certificate must match; empty for the host being connected to
     * @throws TlsFilesException if the trust anchors cannot be loaded
     */
    public ChainTrustManager(@Nullable Path caFile, String serverName, InstantSource clock) throws TlsFilesException {
        this(caFile == null ? systemAnchors() : TlsFiles.certificates(caFile), serverName, clock);
    }

    /** Creates a trust manager with these trust anchors. */
    public ChainTrustManager(List<X509Certificate> anchors, String serverName, InstantSource clock) {
        verifier = new ChainVerifier(anchors, clock);
        this.serverName = serverName;
    }

    /** Returns the trust anchors of the Java runtime. */
    public static List<X509Certificate> systemAnchors() throws TlsFilesException {
        try {
            TrustManagerFactory factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
            factory.init((KeyStore) null);
            return List.of(((X509TrustManager) factory.getTrustManagers()[0]).getAcceptedIssuers());
        } catch (GeneralSecurityException e) {
            throw new TlsFilesException("cannot read the Java runtime's trust store: " + e.getMessage(), e);
        }
    }

    private void verify(X509Certificate[] chain, Purpose purpose) throws CertificateException {
        try {
            verifier.verify(chain, purpose);
        } catch (CertificateException e) {
            throw new CertificateRejectedException(VERIFY_FAILED + e.getMessage(), chain[0], e);
        }
    }

    private void verifyServer(X509Certificate[] chain, @Nullable String peerHost) throws CertificateException {
        verify(chain, Purpose.SERVER_AUTH);
        String host = serverName.isEmpty() && peerHost != null
                ? HOST_AND_PORT.matcher(peerHost).replaceFirst("$1")
                : serverName;
        AlternativeNames names = AlternativeNames.of(chain[0]);
        if (host.isEmpty() || !names.matches(host)) {
            throw new CertificateRejectedException(VERIFY_FAILED + names.describeMismatch(host), chain[0]);
        }
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String authType, SSLEngine engine)
            throws CertificateException {
        verify(chain, Purpose.CLIENT_AUTH);
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String authType, Socket socket)
            throws CertificateException {
        verify(chain, Purpose.CLIENT_AUTH);
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String authType) throws CertificateException {
        verify(chain, Purpose.CLIENT_AUTH);
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String authType, SSLEngine engine)
            throws CertificateException {
        verifyServer(chain, engine.getPeerHost());
    }

    /** Succeeds only if the server name was given to the constructor. */
    @Override
    public void checkServerTrusted(X509Certificate[] chain, String authType, Socket socket)
            throws CertificateException {
        verifyServer(chain, null);
    }

    /** Succeeds only if the server name was given to the constructor. */
    @Override
    public void checkServerTrusted(X509Certificate[] chain, String authType) throws CertificateException {
        verifyServer(chain, null);
    }

    /** Sent to clients, so that they can choose a certificate. */
    @Override
    public X509Certificate[] getAcceptedIssuers() {
        return verifier.anchors();
    }
}
