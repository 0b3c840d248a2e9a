/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.common.tls;

import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The name constraints of a CA, matched as Go does: against DNS, IP, email and URI alternative names, never against the
 * subject. Immutable.
 */
final class NameConstraints {
    static final String EXTENSION = "2.5.29.30";

    private static final int MAX_COMPARISONS = 250_000;
    private static final Pattern URI_HOST =
            Pattern.compile("(?:[^:/?#]+:)?//(?:[^/?#]*@)?([^:/?#@%\\[]+)(?::\\d*)?(?:[/?#].*)?");
    private static final Pattern IPV4 = Pattern.compile("\\d+\\.\\d+\\.\\d+\\.\\d+");

    private final List<GeneralName> permitted = new ArrayList<>();
    private final List<GeneralName> excluded = new ArrayList<>();

    private NameConstraints(X509Certificate issuer) throws CertificateException {
        boolean critical = issuer.getCriticalExtensionOIDs().contains(EXTENSION);
        for (Der.Element subtrees : Der.extension(issuer, EXTENSION)) {
            for (Der.Element subtree : subtrees.children()) {
                GeneralName base = GeneralName.of(subtree.firstChild());
                if (critical && !base.isSupported()) {
                    throw new CertificateException("x509: unhandled critical extension");
                }
                (subtrees.tag() == Der.CONTEXT_TAG ? permitted : excluded).add(base);
            }
        }
    }

    /** Applies the constraints of an issuer, if it has any, to all certificates below it. */
    static void check(X509Certificate issuer, List<X509Certificate> below) throws CertificateException {
        if (issuer.getExtensionValue(EXTENSION) == null) {
            return;
        }
        try {
            NameConstraints constraints = new NameConstraints(issuer);
            List<GeneralName> names = below.stream()
                    .flatMap(certificate -> GeneralName.alternativeNames(certificate).stream())
                    .filter(GeneralName::isSupported)
                    .toList();
            constraints.check(names);
        } catch (IllegalArgumentException e) {
            throw unauthorized(String.valueOf(e.getMessage()));
        }
    }

    private void check(List<GeneralName> names) throws CertificateException {
        if ((long) names.size() * (permitted.size() + excluded.size()) > MAX_COMPARISONS) {
            throw unauthorized("too many names and constraints");
        }
        for (GeneralName name : names) {
            String domain = domain(name);
            List<GeneralName> allowed = ofType(permitted, name);
            if (!allowed.isEmpty() && allowed.stream().noneMatch(base -> matches(base, name, domain))) {
                throw unauthorized(describe(name) + " is not permitted by any constraint");
            }
            if (ofType(excluded, name).stream()
                    .anyMatch(base -> matches(base, name, domain) || wildcardCovers(domain, base))) {
                throw unauthorized(describe(name) + " is excluded by a constraint");
            }
        }
    }

    private static List<GeneralName> ofType(List<GeneralName> bases, GeneralName name) {
        return bases.stream().filter(base -> base.tag() == name.tag()).toList();
    }

    /** Returns the domain part of a name in lower case; empty for an IP address. */
    private static String domain(GeneralName name) throws CertificateException {
        if (name.tag() == GeneralName.IP) {
            return "";
        }
        String domain = name.text();
        if (name.tag() == GeneralName.EMAIL) {
            int at = domain.lastIndexOf('@');
            domain = at > 0 ? domain.substring(at + 1) : "";
        } else if (name.tag() == GeneralName.URI) {
            Matcher uri = URI_HOST.matcher(domain);
            domain = uri.matches() && !IPV4.matcher(uri.group(1)).matches() ? uri.group(1) : "";
        }
        boolean hasEmptyLabel = ("." + domain + ".").contains("..");
        if (hasEmptyLabel || domain.chars().anyMatch(c -> c <= ' ' || c > '~')) {
            throw unauthorized(describe(name) + " cannot be matched against constraints");
        }
        return domain.toLowerCase(Locale.ROOT);
    }

    private static boolean matches(GeneralName base, GeneralName name, String domain) {
        if (name.tag() == GeneralName.IP) {
            return inNetwork(name.value(), base.value());
        }
        String constraint = base.text().toLowerCase(Locale.ROOT);
        int at = constraint.lastIndexOf('@');
        if (name.tag() == GeneralName.EMAIL && at >= 0) {
            return domain.equals(constraint.substring(at + 1))
                    && localPart(name).equals(localPart(base));
        }
        return constraint.isEmpty()
                || domain.equals(constraint)
                || domain.endsWith(constraint.startsWith(".") ? constraint : "." + constraint);
    }

    /** For example, {@code *.example.com} is valid for the excluded {@code db.example.com}. */
    private static boolean wildcardCovers(String domain, GeneralName base) {
        if (!domain.startsWith("*.")) {
            return false;
        }
        String constraint = base.text().toLowerCase(Locale.ROOT);
        int dot = constraint.indexOf('.');
        return dot >= 0 && domain.equals("*" + constraint.substring(dot));
    }

    private static String localPart(GeneralName mailbox) {
        String text = mailbox.text();
        return text.substring(0, text.lastIndexOf('@')).replaceAll("\\\\(.)|\"", "$1");
    }

    /** Matches an address against {@code network}, which is an address followed by its mask. */
    private static boolean inNetwork(byte[] address, byte[] network) {
        if (network.length != 2 * address.length) {
            return false;
        }
        for (int i = 0; i < address.length; i++) {
            if (((address[i] ^ network[i]) & network[address.length + i]) != 0) {
                return false;
            }
        }
        return true;
    }

    private static String describe(GeneralName name) {
        return name.tag() == GeneralName.IP ? "IP address " + name.text() : "\"" + name.text() + "\"";
    }

    private static CertificateException unauthorized(String detail) {
        return new CertificateException(
                "x509: a root or intermediate certificate is not authorized to sign for this name: " + detail);
    }
}
