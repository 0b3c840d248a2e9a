/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.base.tls;

import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;

/** Thrown if the other side's certificate is rejected. Keeps the certificate, so that its names can be logged. */
public final class CertificateRejectedException extends CertificateException {
    private static final long serialVersionUID = 1;

    private final X509Certificate certificate;

    public CertificateRejectedException(String message, X509Certificate certificate) {
        super(message);
        this.certificate = certificate;
    }

    CertificateRejectedException(String message, X509Certificate certificate, CertificateException cause) {
        super(message, cause);
        this.certificate = certificate;
    }

    /** Returns the leaf of the rejected chain. */
    public X509Certificate certificate() {
        return certificate;
    }
}
