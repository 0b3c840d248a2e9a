/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.network.tls;

import dev.nightjar.base.tls.AlternativeNames;
import dev.nightjar.base.tls.CertificateRejectedException;
import dev.nightjar.network.dns.ReverseResolver;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import javax.naming.NamingException;

/**
 * Verifies that a peer connects from an address that its certificate names, by etcd's rules. Thread-safe.
 */
record PeerAddressVerifier(ReverseResolver reverse) {
    /** Returns whether the names permit the address without a lookup: they list it, or there are none. */
    static boolean matchesLiterally(AlternativeNames names, String literal) {
        return names.isEmpty() || names.matches(literal);
    }

    /**
     * Accepts an address that matches literally, that a listed name resolves to, or that has a listed name among its
     * reverse names. May block on DNS.
     *
     * @param literal the peer's IP address
     */
    void verify(X509Certificate certificate, String literal) throws CertificateRejectedException {
        AlternativeNames names = AlternativeNames.of(certificate);
        if (matchesLiterally(names, literal)) {
            return;
        }
        List<String> listed = names.dnsNames();
        if (listed.isEmpty()) {
            throw new CertificateRejectedException(names.describeMismatch(literal), certificate);
        }
        InetAddress address = InetAddress.ofLiteral(literal);
        if (listed.stream().anyMatch(name -> !isWildcard(name) && resolvesTo(name, address))) {
            return;
        }
        String reason = "tls: \"" + literal + "\" does not match any of DNSNames "
                + listed.stream().collect(Collectors.joining("\" \"", "[\"", "\"]"));
        try {
            if (reverse.names(address).stream()
                    .noneMatch(host -> listed.stream().anyMatch(name -> covers(name, host)))) {
                throw new CertificateRejectedException(reason, certificate);
            }
        } catch (NamingException e) {
            throw new CertificateRejectedException(reason + " (" + e.getMessage() + ")", certificate);
        }
    }

    private static boolean isWildcard(String name) {
        return name.startsWith("*.");
    }

    /** Unlike in host name verification, etcd lets a wildcard match any number of labels here. */
    private static boolean covers(String name, String host) {
        String normalized = name.toLowerCase(Locale.ROOT);
        return isWildcard(normalized) ? host.endsWith(normalized.substring(1)) : host.equals(normalized);
    }

    private static boolean resolvesTo(String host, InetAddress address) {
        try {
            // InetAddress resolves the empty name to the loopback address.
            return !host.isEmpty() && List.of(InetAddress.getAllByName(host)).contains(address);
        } catch (UnknownHostException e) {
            return false;
        }
    }
}
