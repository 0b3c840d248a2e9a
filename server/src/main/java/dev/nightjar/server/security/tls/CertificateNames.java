/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.security.tls;

import io.netty.util.NetUtil;
import java.net.InetAddress;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;
import javax.naming.InvalidNameException;
import javax.naming.NamingException;
import javax.naming.directory.Attribute;
import javax.naming.ldap.LdapName;
import javax.naming.ldap.Rdn;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSession;
import org.jspecify.annotations.Nullable;

/** Whom certificates name. Stateless. */
public final class CertificateNames {
    /** Under which a session keeps the name, so that it is read once for a connection and not for each call. */
    private static final String KNOWN = "nightjar.common-name";

    private CertificateNames() {}

    /**
     * The common name of the client at the other end of a call; null in plaintext and if the port asks for no
     * certificate. A port that asks for one has checked it. A certificate without common name gives an empty text.
     */
    public static @Nullable String commonName(@Nullable SSLSession session) {
        if (session == null) {
            return null;
        }
        if (session.getValue(KNOWN) instanceof String known) {
            return known;
        }
        try {
            String name = commonName((X509Certificate) session.getPeerCertificates()[0]);
            session.putValue(KNOWN, name);
            return name;
        } catch (SSLPeerUnverifiedException e) {
            return null;
        }
    }

    /** The last common name of a certificate's subject, which is the one that etcd takes; empty if there is none. */
    static String commonName(X509Certificate certificate) {
        String found = "";
        try {
            for (Rdn part : new LdapName(certificate.getSubjectX500Principal().getName()).getRdns()) {
                Attribute name = part.toAttributes().get("CN");
                if (name != null) {
                    found = name.get().toString();
                }
            }
        } catch (InvalidNameException e) {
            throw new IllegalStateException("a name that Java wrote and cannot read", e);
        } catch (NamingException e) {
            throw new IllegalStateException("an attribute without value", e);
        }
        return found;
    }

    /**
     * Whether a certificate is for a host, by the names and addresses it lists; a star stands for one first part of a
     * name.
     */
    static boolean isValidFor(X509Certificate certificate, String host) {
        InetAddress address = address(host);
        if (address != null) {
            return addresses(certificate).stream().anyMatch(listed -> address.equals(address(listed)));
        }
        String asked = (host.endsWith(".") ? host.substring(0, host.length() - 1) : host).toLowerCase(Locale.ROOT);
        String anyFirst = "*" + asked.substring(Math.max(0, asked.indexOf('.')));
        return hosts(certificate).stream()
                .map(listed -> listed.toLowerCase(Locale.ROOT))
                .anyMatch(listed -> listed.equalsIgnoreCase(host)
                        || listed.equals(asked)
                        || (asked.indexOf('.') > 0 && listed.equals(anyFirst)));
    }

    private static @Nullable InetAddress address(String text) {
        try {
            return InetAddress.ofLiteral(text);
        } catch (IllegalArgumentException e) {
            return null;
        }
    }

    static List<String> hosts(X509Certificate certificate) {
        return alternatives(certificate, GeneralName.DNS).map(GeneralName::text).toList();
    }

    static List<String> addresses(X509Certificate certificate) {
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
            return Stream.empty(); // PathValidator refuses such a certificate
        }
    }
}
