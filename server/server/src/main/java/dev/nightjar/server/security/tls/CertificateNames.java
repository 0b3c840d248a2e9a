/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.security.tls;

import java.security.cert.X509Certificate;
import javax.naming.NamingException;
import javax.naming.directory.Attribute;
import javax.naming.ldap.LdapName;
import javax.naming.ldap.Rdn;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSession;
import org.jspecify.annotations.Nullable;

/** Reads the common name of certificates. */
public final class CertificateNames {
    /** The session attribute that caches the common name, so that it is parsed once per connection. */
    private static final String COMMON_NAME_ATTRIBUTE = "nightjar.common-name";

    private CertificateNames() {}

    /**
     * Returns the common name of the client's verified certificate; empty if it has none. Returns null for plaintext
     * connections and for listeners that do not request client certificates.
     */
    public static @Nullable String commonName(@Nullable SSLSession session) {
        if (session == null) {
            return null;
        }
        if (session.getValue(COMMON_NAME_ATTRIBUTE) instanceof String cached) {
            return cached;
        }
        try {
            String name = commonName((X509Certificate) session.getPeerCertificates()[0]);
            session.putValue(COMMON_NAME_ATTRIBUTE, name);
            return name;
        } catch (SSLPeerUnverifiedException e) {
            return null;
        }
    }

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
