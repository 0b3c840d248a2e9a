/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.network.tls;

import dev.nightjar.base.tls.AlternativeNames;
import dev.nightjar.base.tls.CertificateRejectedException;
import dev.nightjar.base.tls.ChainTrustManager;
import dev.nightjar.base.tls.TlsFiles;
import dev.nightjar.base.tls.TlsFilesException;
import dev.nightjar.config.TlsConfig;
import io.netty.handler.ssl.OpenSslCertificateException;
import io.netty.handler.ssl.ReferenceCountedOpenSslEngine;
import io.netty.handler.ssl.ResumableX509ExtendedTrustManager;
import java.math.BigInteger;
import java.nio.file.Path;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.InstantSource;
import java.util.List;
import java.util.Set;
import javax.net.ssl.SSLEngine;

/**
 * The trust manager of the listeners and of connections to peers. Accepts a certificate that has a valid chain, is not
 * revoked and has an allowed name. Resumed sessions are checked again. Thread-safe; called during handshakes.
 *
 * <p>Netty and the JDK call only the methods with an {@link SSLEngine}.
 */
final class CertificateTrustManager extends ChainTrustManager implements ResumableX509ExtendedTrustManager {
    private static final String UNKNOWN_AUTH_TYPE = "UNKNOWN";
    private static final int X509_V_ERR_CERT_REJECTED = 28;

    private final Set<BigInteger> revoked;
    private final TlsConfig.Verification rules;

    /**
     * Loads the CA file and the CRL.
     *
     * @param serverName the name that a server's certificate must match; empty for the host being connected to
     */
    CertificateTrustManager(TlsConfig.Verification rules, String serverName, InstantSource clock)
            throws TlsFilesException {
        super(TrustAnchors.load(rules.trustedCaFile(), System.getenv()), serverName, clock);
        this.revoked = rules.crlFile().isEmpty() ? Set.of() : TlsFiles.revokedSerials(Path.of(rules.crlFile()));
        this.rules = rules;
    }

    private void checkAllowed(X509Certificate[] chain) throws CertificateException {
        X509Certificate leaf = chain[0];
        for (X509Certificate certificate : chain) {
            BigInteger serial = certificate.getSerialNumber();
            if (revoked.contains(serial)) {
                throw new CertificateRejectedException(
                        "transport: certificate serial " + serial.toString(16) + " revoked", leaf);
            }
        }
        List<String> hostnames = rules.allowedHostnames();
        boolean nameAllowed = (hostnames.isEmpty() && rules.allowedCommonNames().isEmpty())
                || hostnames.stream().anyMatch(AlternativeNames.of(leaf)::matches)
                || rules.allowedCommonNames().contains(CertificateNames.commonName(leaf));
        if (!nameAllowed) {
            throw new CertificateRejectedException("client certificate authentication failed", leaf);
        }
    }

    /** Makes BoringSSL send the alert {@code bad_certificate} instead of {@code internal_error}. */
    private static CertificateException withAlert(CertificateException cause, SSLEngine engine) {
        return engine instanceof ReferenceCountedOpenSslEngine
                ? new OpenSslCertificateException(cause.getMessage(), cause, X509_V_ERR_CERT_REJECTED)
                : cause;
    }

    void checkClientChain(X509Certificate[] chain) throws CertificateException {
        checkClientTrusted(chain, UNKNOWN_AUTH_TYPE);
        checkAllowed(chain);
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String authType, SSLEngine engine)
            throws CertificateException {
        try {
            checkClientChain(chain);
        } catch (CertificateException e) {
            throw withAlert(e, engine);
        }
    }

    @Override
    public void resumeClientTrusted(X509Certificate[] chain, SSLEngine engine) throws CertificateException {
        checkClientChain(chain);
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String authType, SSLEngine engine)
            throws CertificateException {
        try {
            super.checkServerTrusted(chain, authType, engine);
            checkAllowed(chain);
        } catch (CertificateException e) {
            throw withAlert(e, engine);
        }
    }

    @Override
    public void resumeServerTrusted(X509Certificate[] chain, SSLEngine engine) throws CertificateException {
        checkServerTrusted(chain, UNKNOWN_AUTH_TYPE, engine);
    }
}
