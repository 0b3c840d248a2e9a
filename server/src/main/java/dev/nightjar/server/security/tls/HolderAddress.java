/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.security.tls;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Whether a certificate is for the address that its holder comes from: it lists the address, or a name that leads
 * there. A name that begins with a star stands for all to which the address leads back. Asks the system for names,
 * which may block. Stateless.
 */
final class HolderAddress {
    private HolderAddress() {}

    /**
     * What is wrong; null if nothing is, as with a certificate that lists neither addresses nor names.
     *
     * @param literal the address as text
     */
    static @Nullable String problem(X509Certificate certificate, String literal) {
        if (isListed(certificate, literal)) {
            return null;
        }
        List<String> addresses = CertificateNames.addresses(certificate);
        List<String> hosts = CertificateNames.hosts(certificate);
        if (hosts.isEmpty()) {
            return "x509: certificate is valid for " + String.join(", ", addresses) + ", not " + literal;
        }
        InetAddress address = InetAddress.ofLiteral(literal);
        boolean leads = hosts.stream()
                .anyMatch(host -> host.startsWith("*")
                        ? CertificateNames.isValidFor(certificate, address.getCanonicalHostName())
                        : leadsTo(host, address));
        return leads
                ? null
                : "tls: \"" + literal + "\" does not match any of DNSNames "
                        + hosts.stream().collect(Collectors.joining("\" \"", "[\"", "\"]"));
    }

    /** Whether the certificate permits the address without a DNS lookup. Does not block. */
    static boolean isListed(X509Certificate certificate, String literal) {
        return (CertificateNames.addresses(certificate).isEmpty()
                        && CertificateNames.hosts(certificate).isEmpty())
                || CertificateNames.isValidFor(certificate, literal);
    }

    private static boolean leadsTo(String host, InetAddress address) {
        try {
            return List.of(InetAddress.getAllByName(host)).contains(address);
        } catch (UnknownHostException e) {
            return false;
        }
    }
}
