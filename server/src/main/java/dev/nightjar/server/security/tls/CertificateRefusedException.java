/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.security.tls;

import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import org.jspecify.annotations.Nullable;

/** A certificate that does not let its owner in; the message says why. */
final class CertificateRefusedException extends CertificateException {
    private static final long serialVersionUID = 1;

    private final X509Certificate certificate;

    CertificateRefusedException(String message, X509Certificate certificate, @Nullable CertificateException cause) {
        super(message, cause);
        this.certificate = certificate;
    }

    X509Certificate certificate() {
        return certificate;
    }
}
