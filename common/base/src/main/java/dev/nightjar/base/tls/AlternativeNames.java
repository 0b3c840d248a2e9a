/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.base.tls;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The subject alternative names of a certificate that identify hosts. Immutable.
 *
 * @param dnsNames as listed, possibly with wildcards
 * @param ipAddresses literals in the format of {@link InetAddress#getHostAddress}
 */
public record AlternativeNames(List<String> dnsNames, List<String> ipAddresses) {
    /** Returns the names of a certificate; none if the extension is malformed, which also fails chain verification. */
    public static AlternativeNames of(X509Certificate certificate) {
        try {
            List<GeneralName> names = GeneralName.alternativeNames(certificate);
            return new AlternativeNames(ofType(names, GeneralName.DNS), ofType(names, GeneralName.IP));
        } catch (IllegalArgumentException e) {
            return new AlternativeNames(List.of(), List.of());
        }
    }

    private static List<String> ofType(List<GeneralName> names, int tag) {
        return names.stream()
                .filter(name -> name.tag() == tag)
                .map(GeneralName::text)
                .toList();
    }

    /** Returns whether there is neither a DNS name nor an IP address. */
    public boolean isEmpty() {
        return dnsNames.isEmpty() && ipAddresses.isEmpty();
    }

    /** Returns whether a host name or IP address is listed. A wildcard matches exactly one leftmost label. */
    public boolean matches(String host) {
        InetAddress address = address(host);
        if (address != null) {
            return ipAddresses.stream().map(AlternativeNames::address).anyMatch(address::equals);
        }
        String normalized = (host.endsWith(".") ? host.substring(0, host.length() - 1) : host).toLowerCase(Locale.ROOT);
        String wildcard = "*" + normalized.substring(Math.max(0, normalized.indexOf('.')));
        return dnsNames.stream()
                .map(listed -> listed.toLowerCase(Locale.ROOT))
                .anyMatch(listed -> listed.equalsIgnoreCase(host)
                        || listed.equals(normalized)
                        || (normalized.indexOf('.') > 0 && listed.equals(wildcard)));
    }

    /** Parses an IP literal. The JDK never looks up text in brackets, and converts an IPv4-mapped address to IPv4. */
    private static @Nullable InetAddress address(String text) {
        String ipv6 = text.matches("\\d+(\\.\\d+){3}") ? "::ffff:" + text : text;
        try {
            return InetAddress.getByName(ipv6.startsWith("[") ? ipv6 : "[" + ipv6 + "]");
        } catch (UnknownHostException e) {
            return null;
        }
    }

    /** Returns Go's error message for a host that is not listed. */
    public String describeMismatch(String host) {
        return isEmpty()
                ? "x509: certificate is not valid for any names, but wanted to match " + host
                : Stream.concat(dnsNames.stream(), ipAddresses.stream())
                        .collect(Collectors.joining(", ", "x509: certificate is valid for ", ", not " + host));
    }
}
