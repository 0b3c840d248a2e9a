/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.network.tls;

import java.security.cert.X509Certificate;
import javax.naming.NamingException;
import javax.naming.directory.Attribute;
import javax.naming.ldap.LdapName;
import javax.naming.ldap.Rdn;

/** Reads the common name of certificates. */
final class CertificateNames {
    private CertificateNames() {}

    /** Returns the last common name of the subject, as etcd does; empty if there is none. */
    static String commonName(X509Certificate certificate) {
        String found = "";
        try {
            for (Rdn part : new LdapName(certificate.getSubjectX500Principal().getName()).getRdns()) {
                Attribute name = part.toAttributes().get("CN");
                if (name != null) {
                    found = name.get().toString();
                }
            }
        } catch (NamingException e) {
            throw new IllegalStateException("cannot parse the certificate subject", e);
        }
        return found;
    }
}
