/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.config;

import java.util.List;

/**
 * The TLS settings of a listener or of outgoing connections. Unset file paths are empty.
 *
 * @param certFile the certificate chain (PEM)
 * @param keyFile the private key (PEM)
 * @param reverseCertFile the certificate that this member presents on peer connections in the other direction; only
 *     affects the choice of the provider, and need not exist
 * @param autoTls whether to generate a self-signed certificate if none is configured
 */
public record TlsConfig(
        String certFile,
        String keyFile,
        String reverseCertFile,
        boolean autoTls,
        Verification verification,
        Options options) {

    /**
     * Verification of the remote certificate.
     *
     * @param certAuth whether a certificate is required and its common name is used as the user name
     * @param trustedCaFile the CA bundle (PEM); if set, a certificate is also required
     * @param crlFile the revocation list (DER)
     * @param allowedHostnames if not empty, the certificate must be valid for one of these
     * @param allowedCommonNames if not empty, the certificate must have one of these
     * @param verifyRemoteAddress whether the certificate must be valid for the connection's remote address
     */
    public record Verification(
            boolean certAuth,
            String trustedCaFile,
            String crlFile,
            List<String> allowedHostnames,
            List<String> allowedCommonNames,
            boolean verifyRemoteAddress) {

        public boolean isCertificateRequired() {
            return certAuth || !trustedCaFile.isEmpty();
        }
    }

    /**
     * Options shared by client and peer TLS.
     *
     * @param protocols protocol versions by their JSSE names
     * @param cipherSuites TLS 1.2 suites by their IANA names; empty for the defaults
     * @param selfSignedYears validity of generated certificates
     * @param jdkOnly whether to use the JDK's provider even where BoringSSL is available
     */
    public record Options(List<String> protocols, List<String> cipherSuites, int selfSignedYears, boolean jdkOnly) {}

    /** Returns whether a certificate is configured or will be generated. */
    public boolean isConfigured() {
        return autoTls || hasFiles();
    }

    /** Returns whether a certificate or key file is configured. */
    public boolean hasFiles() {
        return !certFile.isEmpty() || !keyFile.isEmpty();
    }
}
