/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.base.tls;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;

/**
 * The extensions of a certificate that path validation needs. They are parsed here because the JDK treats a malformed
 * extension as absent unless it is critical, whereas Go rejects the certificate. Immutable.
 */
final class ParsedCertificate {
    private static final String SUBJECT_KEY_ID = "2.5.29.14";
    private static final String KEY_USAGE = "2.5.29.15";
    private static final String BASIC_CONSTRAINTS = "2.5.29.19";
    private static final String CRL_DISTRIBUTION_POINTS = "2.5.29.31";
    private static final String AUTHORITY_KEY_ID = "2.5.29.35";
    private static final String EXTENDED_KEY_USAGE = "2.5.29.37";
    private static final String AUTHORITY_INFO_ACCESS = "1.3.6.1.5.5.7.1.1";
    private static final Set<String> NEVER_CRITICAL = Set.of(SUBJECT_KEY_ID, AUTHORITY_KEY_ID, AUTHORITY_INFO_ACCESS);
    private static final int KEY_CERT_SIGN = 0x04;
    private static final int ISSUER_FIELD = 2;
    private static final int SUBJECT_FIELD = 4;
    private static final int EXTENSIONS_TAG = Der.CONTEXT_TAG + 3;

    /** The alternative names of the supported types. */
    final List<GeneralName> names;

    /** The extended key usages, as object identifiers in hexadecimal. */
    final List<String> purposes;

    /** The number of intermediates allowed below this certificate; negative if it may not sign certificates. */
    final long maxPathLength;

    final NameConstraints nameConstraints;
    final CertificatePolicies policies;
    private final Set<String> critical;

    private ParsedCertificate(X509Certificate certificate) throws CertificateException {
        Der.require(certificate.getSerialNumber().signum() >= 0, "certificate: negative serial number");
        critical = Objects.requireNonNullElse(certificate.getCriticalExtensionOIDs(), Set.of());
        Der.require(critical.stream().noneMatch(NEVER_CRITICAL::contains), "extension: must not be critical");
        checkFields(certificate.getTBSCertificate());
        checkUnusedExtensions(certificate);
        names = GeneralName.alternativeNames(certificate).stream()
                .filter(GeneralName::isSupported)
                .toList();
        names.forEach(GeneralName::checkSyntax);
        purposes = Der.extension(certificate, EXTENDED_KEY_USAGE).stream()
                .map(Der.Element::oid)
                .toList();
        long limit = pathLengthLimit(certificate);
        maxPathLength = keyUsageAllowsSigning(certificate) ? limit : -1;
        nameConstraints = new NameConstraints(certificate);
        policies = new CertificatePolicies(certificate);
    }

    static ParsedCertificate parse(X509Certificate certificate) throws CertificateException {
        try {
            return new ParsedCertificate(certificate);
        } catch (IllegalArgumentException e) {
            throw new CertificateException(
                    "x509: " + e.getMessage() + " in " + certificate.getSubjectX500Principal(), e);
        }
    }

    boolean hasUnhandledCriticalExtension() {
        return !critical.stream().allMatch(extension -> switch (extension) {
            case KEY_USAGE, BASIC_CONSTRAINTS, CRL_DISTRIBUTION_POINTS, EXTENDED_KEY_USAGE -> true;
            case CertificatePolicies.POLICIES, CertificatePolicies.MAPPINGS -> true;
            case CertificatePolicies.CONSTRAINTS, CertificatePolicies.INHIBIT_ANY -> true;
            case GeneralName.ALTERNATIVE_NAMES -> !names.isEmpty();
            case NameConstraints.EXTENSION -> nameConstraints.isSupported();
            default -> false;
        });
    }

    private static long pathLengthLimit(X509Certificate certificate) {
        Deque<Der.Element> fields = new ArrayDeque<>(Der.extension(certificate, BASIC_CONSTRAINTS));
        Der.Element flag = Der.optional(fields, Der.BOOLEAN);
        Der.Element length = Der.optional(fields, Der.INTEGER);
        boolean isCa = flag != null && flag.number() != 0;
        long limit = length == null ? Long.MAX_VALUE : length.number();
        Der.require(limit >= 0 && (flag == null || !isCa || flag.number() == -1), "basic constraints");
        return isCa ? limit : -1;
    }

    private static boolean keyUsageAllowsSigning(X509Certificate certificate) {
        Der.Element usage = Der.extensionValue(certificate, KEY_USAGE);
        if (usage == null) {
            return true;
        }
        // The first byte counts the padding bits, which must be zero. Nine usage bits are defined.
        byte[] bytes = usage.expect(Der.BIT_STRING).contents();
        Der.require(
                bytes.length > 0
                        && (bytes[0] & ~7) == 0
                        && Integer.numberOfTrailingZeros(bytes[bytes.length - 1]) >= bytes[0],
                "key usage");
        byte[] bits = Arrays.copyOfRange(bytes, 1, 3);
        return (bits[0] & KEY_CERT_SIGN) != 0 || (bits[0] == 0 && bits[1] >= 0);
    }

    /** Parses the extensions that Go parses although they do not affect validation. */
    private static void checkUnusedExtensions(X509Certificate certificate) {
        Der.Element keyId = Der.extensionValue(certificate, SUBJECT_KEY_ID);
        Der.require(keyId == null || keyId.tag() == Der.OCTET_STRING, "subject key identifier");
        Der.extension(certificate, AUTHORITY_KEY_ID);
        Der.extension(certificate, AUTHORITY_INFO_ACCESS)
                .forEach(access -> access.sequence(1).get(0).oid());
        for (Der.Element point : Der.extension(certificate, CRL_DISTRIBUTION_POINTS)) {
            Der.Element name = Der.optional(new ArrayDeque<>(point.sequence(0)), Der.CONTEXT_TAG);
            if (name != null) {
                Der.require(!name.strictChildren().isEmpty(), "CRL distribution point");
                name.firstChild().expect(Der.CONTEXT_TAG).strictChildren();
            }
        }
    }

    /** Reads the signed bytes, because the JDK normalizes names and overlooks some duplicate extensions. */
    private static void checkFields(byte[] signed) {
        Deque<Der.Element> all = new ArrayDeque<>(Der.parse(signed).sequence(0));
        Der.optional(all, Der.CONTEXT_TAG); // the version
        List<Der.Element> fields = List.copyOf(all);
        checkName(fields.get(ISSUER_FIELD));
        checkName(fields.get(SUBJECT_FIELD));
        Der.Element last = fields.get(fields.size() - 1);
        if (last.tag() == EXTENSIONS_TAG) {
            Set<String> seen = new HashSet<>();
            for (Der.Element extension : last.firstChild().sequence(0)) {
                Der.require(seen.add(extension.sequence(1).get(0).oid()), "certificate: duplicate extension");
            }
        }
    }

    /** The common name is a user name, and the JDK decodes different invalid strings to the same one. */
    private static void checkName(Der.Element name) {
        for (Der.Element attributes : name.sequence(0)) {
            for (Der.Element attribute : attributes.strictChildren()) {
                Der.require(isValidString(attribute.sequence(2).get(1)), "distinguished name");
            }
        }
    }

    private static boolean isValidString(Der.Element string) {
        byte[] bytes = string.contents();
        String latin1 = new String(bytes, StandardCharsets.ISO_8859_1);
        return switch (string.tag()) {
            case Der.UTF8_STRING ->
                Arrays.equals(bytes, new String(bytes, StandardCharsets.UTF_8).getBytes(StandardCharsets.UTF_8));
            case Der.NUMERIC_STRING -> latin1.matches("[\\d ]*");
            case Der.PRINTABLE_STRING -> latin1.matches("[\\p{Alnum} &'()*+,./:=?-]*");
            case Der.T61_STRING -> true;
            case Der.IA5_STRING -> latin1.matches("\\p{ASCII}*");
            case Der.BMP_STRING ->
                bytes.length % 2 == 0
                        && ByteBuffer.wrap(bytes)
                                .asCharBuffer()
                                .toString()
                                .matches("[\\x00-\\x{ffff}&&[^\\p{Cs}\\p{IsNoncharacter_Code_Point}]]*");
            default -> false;
        };
    }
}
