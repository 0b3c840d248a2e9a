/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.driver;

import java.util.List;

/** How clients connect and authenticate to a server. */
public enum SecurityMode {
    /** Plaintext, with password authentication. */
    PLAIN,
    /** TLS, with password authentication. */
    TLS,
    /** TLS with client certificates; the common name is the user name. */
    CERTIFICATE;

    /** Returns the server flags for this mode. */
    public List<String> flags(CertificateFiles files) {
        if (this == PLAIN) {
            return List.of();
        }
        String certificate = "--cert-file=" + files.certificate("server");
        String key = "--key-file=" + files.key("server");
        return this == TLS
                ? List.of(certificate, key)
                : List.of(certificate, key, "--client-cert-auth", "--trusted-ca-file=" + files.authority());
    }

    /** Returns whether users authenticate with passwords rather than certificates. */
    public boolean usesPasswords() {
        return this != CERTIFICATE;
    }
}
