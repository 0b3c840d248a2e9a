/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.base.tls;

/** Thrown if a certificate, key or CRL file is missing or invalid. */
public final class TlsFilesException extends Exception {
    private static final long serialVersionUID = 1;

    public TlsFilesException(String message) {
        super(message);
    }

    public TlsFilesException(String message, Throwable cause) {
        super(message, cause);
    }
}
