/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.common.tls;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.security.AlgorithmParameters;
import java.security.GeneralSecurityException;
import java.security.PublicKey;
import java.security.cert.CertPathValidator;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.PKIXParameters;
import java.security.cert.TrustAnchor;
import java.security.cert.X509Certificate;
import java.security.interfaces.EdECPublicKey;
import java.security.interfaces.RSAPublicKey;
import java.security.spec.PSSParameterSpec;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Date;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Builds and validates certification paths by the rules of Go's {@code crypto/x509}, which etcd uses. Immutable.
 *
 * <p>Paths are built from issuer names alone, and signatures are checked from the trust anchor down. A peer therefore
 * cannot make the server verify signatures with arbitrary, possibly slow, keys.
 *
 * <p>The JDK's PKIX validator cannot be configured to match Go. It checks nothing on the trust anchor and no extended
 * key usage on issuers, and it applies DNS name constraints to the common name, which here is a user name. It is used
 * only for certificate policies.
 */
final class ChainVerifier {
    /** Bounds the search: certificates with equal names form a factorial number of paths. */
    private static final int MAX_PATHS = 100;

    private static final String UNKNOWN_AUTHORITY = "x509: certificate signed by unknown authority";

    private static final String KEY_USAGE = "2.5.29.15";

    private static final String BASIC_CONSTRAINTS = "2.5.29.19";

    private static final String CRL_DISTRIBUTION_POINTS = "2.5.29.31";

    private static final String CERTIFICATE_POLICIES = "2.5.29.32";

    private static final String POLICY_MAPPINGS = "2.5.29.33";

    private static final String POLICY_CONSTRAINTS = "2.5.29.36";

    private static final String EXTENDED_KEY_USAGE = "2.5.29.37";

    private static final String INHIBIT_ANY_POLICY = "2.5.29.54";

    private static final Set<String> KNOWN_EXTENSIONS = Set.of(
            KEY_USAGE,
            GeneralName.ALTERNATIVE_NAMES,
            BASIC_CONSTRAINTS,
            NameConstraints.EXTENSION,
            CRL_DISTRIBUTION_POINTS,
            CERTIFICATE_POLICIES,
            POLICY_MAPPINGS,
            POLICY_CONSTRAINTS,
            EXTENDED_KEY_USAGE,
            INHIBIT_ANY_POLICY);

    private static final String ANY_PURPOSE = "2.5.29.37.0";

    private static final int KEY_CERT_SIGN = 5;

    private static final int MIN_RSA_BITS = 1024;

    private static final String RSA_PSS = "RSASSA-PSS";

    /** The allowed digests, each with its size in bytes, which the salt must have too. */
    private static final Map<String, Integer> PSS_SALT_BYTES = Map.of("SHA-256", 32, "SHA-384", 48, "SHA-512", 64);

    private static final Set<String> SIGNATURE_ALGORITHMS = Set.of(
            "SHA256withRSA",
            "SHA384withRSA",
            "SHA512withRSA",
            "SHA256withECDSA",
            "SHA384withECDSA",
            "SHA512withECDSA",
            "Ed25519");

    /** The extended key usage that every certificate of a path must allow. */
    enum Purpose {
        SERVER_AUTH("1.3.6.1.5.5.7.3.1"),
        CLIENT_AUTH("1.3.6.1.5.5.7.3.2");

        private final String oid;

        Purpose(String oid) {
            this.oid = oid;
        }
    }

    private final Set<X509Certificate> anchors;
    private final Map<ByteBuffer, List<X509Certificate>> anchorsBySubject;
    private final InstantSource clock;

    ChainVerifier(List<X509Certificate> anchors, InstantSource clock) {
        this.anchors = Set.copyOf(anchors);
        this.anchorsBySubject = bySubject(anchors);
        this.clock = clock;
    }

    X509Certificate[] anchors() {
        return anchors.toArray(X509Certificate[]::new);
    }

    /**
     * Succeeds if any path is valid.
     *
     * @param presented the leaf, then intermediates in any order
     */
    void verify(X509Certificate[] presented, Purpose purpose) throws CertificateException {
        Instant now = clock.instant();
        CertificateException firstFailure = null;
        for (List<X509Certificate> path : paths(Arrays.asList(presented))) {
            try {
                validate(path, purpose, now);
                return;
            } catch (CertificateException e) {
                firstFailure = firstFailure == null ? e : firstFailure;
            }
        }
        throw firstFailure == null ? new CertificateException(UNKNOWN_AUTHORITY) : firstFailure;
    }

    /** Returns candidate paths from the leaf to an anchor, shortest first. */
    private List<List<X509Certificate>> paths(List<X509Certificate> presented) {
        List<X509Certificate> leaf = presented.subList(0, 1);
        if (anchors.contains(leaf.get(0))) {
            return List.of(leaf);
        }
        var intermediates = bySubject(presented.subList(1, presented.size()));
        List<List<X509Certificate>> complete = new ArrayList<>();
        Deque<List<X509Certificate>> partial = new ArrayDeque<>(List.of(leaf));
        for (int visited = 1; !partial.isEmpty(); visited++) {
            List<X509Certificate> path = partial.removeFirst();
            complete.addAll(extend(path, anchorsBySubject, Integer.MAX_VALUE));
            partial.addAll(extend(path, intermediates, MAX_PATHS - visited - partial.size()));
        }
        return complete;
    }

    private static List<List<X509Certificate>> extend(
            List<X509Certificate> path, Map<ByteBuffer, List<X509Certificate>> issuers, int limit) {
        ByteBuffer name = ByteBuffer.wrap(
                path.get(path.size() - 1).getIssuerX500Principal().getEncoded());
        return issuers.getOrDefault(name, List.of()).stream()
                .filter(issuer -> path.stream().noneMatch(member -> sameEntity(member, issuer)))
                .limit(limit)
                .map(issuer -> {
                    List<X509Certificate> longer = new ArrayList<>(path);
                    longer.add(issuer);
                    return longer;
                })
                .toList();
    }

    /** Detects loops, including those through cross-signed certificates. */
    private static boolean sameEntity(X509Certificate a, X509Certificate b) {
        return a.getSubjectX500Principal().equals(b.getSubjectX500Principal())
                && a.getPublicKey().equals(b.getPublicKey())
                && Arrays.equals(
                        a.getExtensionValue(GeneralName.ALTERNATIVE_NAMES),
                        b.getExtensionValue(GeneralName.ALTERNATIVE_NAMES));
    }

    private static Map<ByteBuffer, List<X509Certificate>> bySubject(List<X509Certificate> certificates) {
        return certificates.stream()
                .distinct()
                .collect(Collectors.groupingBy(certificate ->
                        ByteBuffer.wrap(certificate.getSubjectX500Principal().getEncoded())));
    }

    /** Validates a path from the leaf to the trust anchor, which may be the same certificate. */
    private static void validate(List<X509Certificate> path, Purpose purpose, Instant now) throws CertificateException {
        int anchor = path.size() - 1;
        for (int i = anchor; i > 0; i--) {
            checkIssuer(path.get(i), i == anchor, i - 1);
            checkSignature(path.get(i - 1), path.get(i));
        }
        for (int i = 0; i <= anchor; i++) {
            checkValidity(path.get(i), now);
            checkEncoding(path.get(i));
            checkKey(path.get(i).getPublicKey());
            checkPurpose(path.get(i), purpose);
            NameConstraints.check(path.get(i), path.subList(0, i));
        }
        checkPolicies(path.subList(0, anchor), path.get(path.size() - 1), now);
    }

    private static void checkIssuer(X509Certificate issuer, boolean isAnchor, int intermediatesBelow)
            throws CertificateException {
        // Certificates before version 3 have no basic constraints extension.
        int maxPathLength = isAnchor && issuer.getVersion() < 3 ? Integer.MAX_VALUE : issuer.getBasicConstraints();
        if (maxPathLength < 0 || !canSignCertificates(issuer)) {
            throw new CertificateException("x509: certificate is not authorized to sign other certificates");
        }
        if (intermediatesBelow > maxPathLength) {
            throw new CertificateException("x509: too many intermediates for path length constraint");
        }
    }

    private static boolean canSignCertificates(X509Certificate issuer) {
        boolean[] usage = issuer.getKeyUsage();
        if (usage == null) {
            return !hasExtension(issuer, KEY_USAGE); // the JDK hides a malformed extension unless it is critical
        }
        return usage[KEY_CERT_SIGN] || IntStream.range(0, usage.length).noneMatch(bit -> usage[bit]);
    }

    private static void checkSignature(X509Certificate certificate, X509Certificate issuer)
            throws CertificateException {
        if (!hasSecureAlgorithm(certificate)) {
            throw new CertificateException(
                    "x509: cannot verify signature: insecure algorithm " + certificate.getSigAlgName());
        }
        try {
            certificate.verify(issuer.getPublicKey());
        } catch (GeneralSecurityException e) {
            throw new CertificateException(UNKNOWN_AUTHORITY, e);
        }
    }

    private static boolean hasSecureAlgorithm(X509Certificate certificate) throws CertificateException {
        byte[] encoded = certificate.getSigAlgParams();
        if (!certificate.getSigAlgName().equals(RSA_PSS) || encoded == null) {
            return SIGNATURE_ALGORITHMS.contains(certificate.getSigAlgName());
        }
        try {
            AlgorithmParameters parameters = AlgorithmParameters.getInstance(RSA_PSS);
            parameters.init(encoded);
            PSSParameterSpec pss = parameters.getParameterSpec(PSSParameterSpec.class);
            return Objects.equals(PSS_SALT_BYTES.get(pss.getDigestAlgorithm()), pss.getSaltLength());
        } catch (GeneralSecurityException | IOException e) {
            throw new CertificateException("x509: malformed signature parameters", e);
        }
    }

    private static void checkValidity(X509Certificate certificate, Instant now) throws CertificateException {
        Instant from = certificate.getNotBefore().toInstant();
        Instant until = certificate.getNotAfter().toInstant();
        if (now.isBefore(from) || now.isAfter(until)) {
            // Without the current time, so that repeated log lines are equal and can be rate-limited.
            throw new CertificateException("x509: certificate has expired or is not yet valid: "
                    + certificate.getSubjectX500Principal() + " is valid from " + from + " to " + until);
        }
    }

    private static void checkEncoding(X509Certificate certificate) throws CertificateException {
        Set<String> critical = certificate.getCriticalExtensionOIDs();
        if (critical != null && !KNOWN_EXTENSIONS.containsAll(critical)) {
            throw new CertificateException("x509: unhandled critical extension");
        }
        try {
            GeneralName.alternativeNames(certificate).forEach(GeneralName::text);
        } catch (IllegalArgumentException e) {
            throw new CertificateException("x509: invalid subject alternative names", e);
        }
        if (certificate.getSerialNumber().signum() < 0) {
            throw new CertificateException("x509: negative serial number");
        }
    }

    /** The JDK would also accept Ed448 keys, and RSA keys that are restricted to PSS. */
    private static void checkKey(PublicKey key) throws CertificateException {
        boolean supported = key instanceof EdECPublicKey edwards
                ? edwards.getParams().getName().equals("Ed25519")
                : key.getAlgorithm().equals("RSA") || key.getAlgorithm().equals("EC");
        if (!supported) {
            throw new CertificateException("x509: unsupported public key algorithm; use RSA, ECDSA or Ed25519");
        }
        if (key instanceof RSAPublicKey rsa && rsa.getModulus().bitLength() < MIN_RSA_BITS) {
            throw new CertificateException("x509: RSA keys of less than " + MIN_RSA_BITS + " bits are insecure");
        }
    }

    private static void checkPurpose(X509Certificate certificate, Purpose purpose) throws CertificateException {
        List<String> allowed = certificate.getExtendedKeyUsage();
        boolean permitted = allowed == null
                ? !hasExtension(certificate, EXTENDED_KEY_USAGE)
                : allowed.isEmpty() || allowed.contains(purpose.oid) || allowed.contains(ANY_PURPOSE);
        if (!permitted) {
            throw new CertificateException("x509: certificate specifies an incompatible key usage");
        }
    }

    /** Policies can invalidate only a path that has policy constraints or mappings. */
    private static void checkPolicies(List<X509Certificate> issued, X509Certificate anchor, Instant now)
            throws CertificateException {
        if (issued.stream()
                .noneMatch(
                        member -> hasExtension(member, POLICY_CONSTRAINTS) || hasExtension(member, POLICY_MAPPINGS))) {
            return;
        }
        try {
            var parameters = new PKIXParameters(
                    Set.of(new TrustAnchor(anchor.getSubjectX500Principal(), anchor.getPublicKey(), null)));
            parameters.setDate(Date.from(now));
            parameters.setRevocationEnabled(false);
            parameters.setPolicyQualifiersRejected(false);
            CertPathValidator.getInstance("PKIX")
                    .validate(CertificateFactory.getInstance("X.509").generateCertPath(issued), parameters);
        } catch (GeneralSecurityException e) {
            throw new CertificateException("x509: no valid chains built: " + e.getMessage(), e);
        }
    }

    private static boolean hasExtension(X509Certificate certificate, String extension) {
        return certificate.getExtensionValue(extension) != null;
    }
}
