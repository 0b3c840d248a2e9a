/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.base.tls;

import java.math.BigInteger;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The name constraints of a CA, matched as Go does: against DNS, IP, email and URI alternative names, never against the
 * subject. Immutable.
 */
final class NameConstraints {
    static final String EXTENSION = "2.5.29.30";

    private static final int MAX_COMPARISONS = 250_000;

    /** The local part, quoted or not, and the domain of an address (RFC 2821, 4.1.2). */
    private static final Pattern MAILBOX = Pattern.compile(
            "(?:\"((?:[ !#-\\[\\]-~]|\\\\[ -~])*+)\"|((?:[\\w!#$%&'*+/=?^`{|}~.-]|\\\\[ -~])++))@([^@]*)");

    private static final Pattern IP_LITERAL =
            Pattern.compile("\\d+\\.\\d+\\.\\d+\\.\\d+|(\\p{XDigit}*:){2}[\\p{XDigit}:.]*");

    private final List<GeneralName> permitted = new ArrayList<>();
    private final List<GeneralName> excluded = new ArrayList<>();

    /** Reads the constraints, if any. Throws {@link IllegalArgumentException} if they are malformed. */
    NameConstraints(X509Certificate issuer) {
        int minTag = Der.CONTEXT_TAG;
        for (Der.Element subtrees : Der.extension(issuer, EXTENSION)) {
            Der.require(subtrees.tag() >= minTag && subtrees.tag() <= Der.CONTEXT_TAG + 1, "name constraints");
            minTag = subtrees.tag() + 1;
            for (Der.Element subtree : subtrees.strictChildren()) {
                GeneralName base = GeneralName.of(subtree.sequence(1).get(0));
                Der.require(!base.isSupported() || isValidBase(base), "name constraint");
                (subtrees.tag() == Der.CONTEXT_TAG ? permitted : excluded).add(base);
            }
        }
        Der.require(!isEmpty() || issuer.getExtensionValue(EXTENSION) == null, "name constraints");
    }

    private static boolean isValidBase(GeneralName base) {
        if (base.tag() == GeneralName.IP) {
            int length = base.value().length;
            BigInteger mask = new BigInteger(1, Arrays.copyOfRange(base.value(), length / 2, length));
            boolean isPrefix = mask.signum() == 0 || mask.bitCount() + mask.getLowestSetBit() == length / 2 * Byte.SIZE;
            return (length == 8 || length == 32) && isPrefix && !base.isIpv4Mapped();
        }
        String text = base.text();
        if (base.tag() == GeneralName.EMAIL && text.contains("@")) {
            return Mailbox.parse(text) != null;
        }
        return GeneralName.isDomain(text.replaceFirst("^\\.(?=.)", ""))
                && !(base.tag() == GeneralName.URI && IP_LITERAL.matcher(text).matches());
    }

    private boolean isEmpty() {
        return permitted.isEmpty() && excluded.isEmpty();
    }

    /** Returns whether all constraints are for types of names that {@link #check} matches. */
    boolean isSupported() {
        return Stream.concat(permitted.stream(), excluded.stream()).allMatch(GeneralName::isSupported);
    }

    /** Applies the constraints to the well-formed, supported names of all certificates below the issuer. */
    void check(List<GeneralName> names) throws CertificateException {
        if (isEmpty()) {
            return;
        }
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
            Mailbox mailbox = Mailbox.parse(domain);
            domain = mailbox == null ? null : mailbox.domain();
        } else if (name.tag() == GeneralName.URI) {
            String host = name.uriHost();
            domain = host.isEmpty() || IP_LITERAL.matcher(host).matches() ? null : host;
        }
        if (domain == null || !GeneralName.isDomain(domain)) {
            throw unauthorized(describe(name) + " cannot be matched against constraints");
        }
        return domain.toLowerCase(Locale.ROOT);
    }

    private static boolean matches(GeneralName base, GeneralName name, String domain) {
        if (name.tag() == GeneralName.IP) {
            return inNetwork(name.value(), base.value());
        }
        String constraint = base.text().toLowerCase(Locale.ROOT);
        if (name.tag() == GeneralName.EMAIL && constraint.contains("@")) {
            return Objects.equals(Mailbox.parse(name.text()), Mailbox.parse(base.text()));
        }
        return constraint.isEmpty()
                || domain.equals(constraint)
                || domain.endsWith(constraint.startsWith(".") ? constraint : "." + constraint);
    }

    /** For example, {@code *.example.com} is valid for the excluded {@code db.example.com}. */
    private static boolean wildcardCovers(String domain, GeneralName base) {
        if (!domain.startsWith("*")
                || (base.tag() == GeneralName.EMAIL && base.text().contains("@"))) {
            return false;
        }
        String constraint = base.text().toLowerCase(Locale.ROOT);
        int dot = constraint.indexOf('.');
        return dot >= 0 && domain.replaceFirst("[^.]*", "").equals(constraint.substring(dot));
    }

    /** An email address without quoting, and with its domain in lower case. */
    private record Mailbox(String localPart, String domain) {
        static @Nullable Mailbox parse(String text) {
            Matcher parts = MAILBOX.matcher(text);
            if (!parts.matches() || !GeneralName.isDomain(parts.group(3))) {
                return null;
            }
            boolean quoted = parts.group(1) != null;
            String local = parts.group(quoted ? 1 : 2).replaceAll("\\\\(.)", "$1");
            return !quoted && ("." + local + ".").contains("..")
                    ? null
                    : new Mailbox(local, parts.group(3).toLowerCase(Locale.ROOT));
        }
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
