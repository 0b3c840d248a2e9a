/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.security.tls;

import io.netty.util.NetUtil;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;
import javax.naming.NamingException;
import javax.naming.directory.Attribute;
import javax.naming.ldap.LdapName;
import javax.naming.ldap.Rdn;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSession;
import org.jspecify.annotations.Nullable;

/** Reads and matches the common name and subject alternative names of certificates. */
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

    /**
     * Returns whether the subject alternative names match a host name or IP address. A wildcard matches exactly one
     * leftmost label.
     */
    static boolean isValidFor(X509Certificate certificate, String host) {
        InetAddress address = address(host);
        if (address != null) {
            return ipAddresses(certificate).stream().anyMatch(listed -> address.equals(address(listed)));
        }
        String normalized = (host.endsWith(".") ? host.substring(0, host.length() - 1) : host).toLowerCase(Locale.ROOT);
        String wildcard = "*" + normalized.substring(Math.max(0, normalized.indexOf('.')));
        return dnsNames(certificate).stream()
                .map(listed -> listed.toLowerCase(Locale.ROOT))
                .anyMatch(listed -> listed.equalsIgnoreCase(host)
                        || listed.equals(normalized)
                        || (normalized.indexOf('.') > 0 && listed.equals(wildcard)));
    }

    private static @Nullable InetAddress address(String text) {
        try {
            return InetAddress.ofLiteral(text);
        } catch (IllegalArgumentException e) {
            return null;
        }
    }

    static List<String> dnsNames(X509Certificate certificate) {
        return alternatives(certificate, GeneralName.DNS).map(GeneralName::text).toList();
    }

    static List<String> ipAddresses(X509Certificate certificate) {
        return alternatives(certificate, GeneralName.IP)
                .map(GeneralName::value)
                .filter(bytes -> bytes.length == 4 || bytes.length == 16)
                .map(NetUtil::bytesToIpAddress)
                .toList();
    }

    private static Stream<GeneralName> alternatives(X509Certificate certificate, int tag) {
        try {
            return GeneralName.alternativeNames(certificate).stream().filter(name -> name.tag() == tag);
        } catch (IllegalArgumentException e) {
            return Stream.empty(); // ChainVerifier rejects such a certificate
        }
    }

    /**
     * An alternative name of a certificate, or the base of a name constraint (RFC 5280, 4.2.1.6).
     *
     * @param tag the DER tag, which gives the type of the name
     */
    record GeneralName(int tag, byte[] value) {
        static final String ALTERNATIVE_NAMES = "2.5.29.17";

        static final int EMAIL = 0x81;
        static final int DNS = 0x82;
        static final int URI = 0x86;
        static final int IP = 0x87;

        /**
         * Reads the extension itself, because the JDK reports no names at all if it cannot parse one of them.
         *
         * @throws IllegalArgumentException if the extension is malformed
         */
        static List<GeneralName> alternativeNames(X509Certificate certificate) {
            return Der.extension(certificate, ALTERNATIVE_NAMES).stream()
                    .map(GeneralName::of)
                    .toList();
        }

        static GeneralName of(Der.Element element) {
            return new GeneralName(element.tag(), element.contents());
        }

        boolean isSupported() {
            return tag == EMAIL || tag == DNS || tag == URI || tag == IP;
        }

        String text() {
            return new String(value, StandardCharsets.ISO_8859_1);
        }
    }
}
