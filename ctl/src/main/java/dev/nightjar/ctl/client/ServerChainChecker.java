/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.client;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.AlgorithmParameters;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertPathValidatorException;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.PKIXBuilderParameters;
import java.security.cert.PKIXCertPathChecker;
import java.security.cert.TrustAnchor;
import java.security.cert.X509CertSelector;
import java.security.cert.X509Certificate;
import java.security.spec.PSSParameterSpec;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import javax.net.ssl.CertPathTrustManagerParameters;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509TrustManager;
import org.jspecify.annotations.Nullable;

/**
 * Adds what etcdctl checks and the JDK's PKIX validator does not: validity and constraints of the trust anchor,
 * extended key usage of issuers, and weak digests. The validator clones it for each path.
 */
final class ServerChainChecker extends PKIXCertPathChecker {
    private static final String EXTENDED_KEY_USAGE = "2.5.29.37";
    private static final String NAME_CONSTRAINTS = "2.5.29.30";
    private static final String SERVER_AUTH = "1.3.6.1.5.5.7.3.1";
    private static final String ANY_PURPOSE = "2.5.29.37.0";
    private static final int KEY_CERT_SIGN = 5;
    private static final int DNS_NAME = 2;
    private static final int IP_ADDRESS = 7;
    private static final Pattern PEM_CERTIFICATE = Pattern.compile("-----BEGIN CERTIFICATE-----([^-]+)-----END");
    private static final Pattern WEAK_SIGNATURE = Pattern.compile("(MD\\d|SHA-?1|SHA-?224)(with.*)?");

    /** Key usage, alternative names, basic, name and policy constraints, and related extensions. */
    private static final Pattern KNOWN_EXTENSION = Pattern.compile("2\\.5\\.29\\.(15|17|19|30|31|32|33|36|37|54)");

    private final List<X509Certificate> anchors;

    /** The anchors whose constraints permit the path checked so far. */
    private List<X509Certificate> candidates = List.of();

    private int depth;

    private ServerChainChecker(List<X509Certificate> anchors) {
        this.anchors = anchors;
    }

    /**
     * Returns trust managers that apply this checker.
     *
     * @param file PEM file of trust anchors, or null for the JDK's default trust store
     */
    static TrustManagerFactory trustManagers(@Nullable Path file) throws IOException, GeneralSecurityException {
        List<X509Certificate> anchors = new ArrayList<>();
        for (X509Certificate certificate : file == null ? systemAnchors() : read(file)) {
            // The JDK runs no checker on a server certificate that is itself an anchor.
            if (isUsable(certificate)) {
                anchors.add(certificate);
            }
        }
        if (anchors.isEmpty()) {
            throw new CertificateException("no trusted certificate is valid now and allows server authentication");
        }
        var parameters = new PKIXBuilderParameters(
                anchors.stream().map(anchor -> new TrustAnchor(anchor, null)).collect(Collectors.toSet()), null);
        parameters.setRevocationEnabled(false);
        parameters.addCertPathChecker(new ServerChainChecker(anchors));
        TrustManagerFactory factory = TrustManagerFactory.getInstance("PKIX");
        factory.init(new CertPathTrustManagerParameters(parameters));
        return factory;
    }

    private static List<X509Certificate> systemAnchors() throws GeneralSecurityException {
        TrustManagerFactory factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        factory.init((KeyStore) null);
        return List.of(((X509TrustManager) factory.getTrustManagers()[0]).getAcceptedIssuers());
    }

    private static List<X509Certificate> read(Path file) throws IOException, CertificateException {
        String text = Files.readString(file, StandardCharsets.ISO_8859_1);
        CertificateFactory factory = CertificateFactory.getInstance("X.509");
        List<X509Certificate> certificates = new ArrayList<>();
        for (var block = PEM_CERTIFICATE.matcher(text); block.find(); ) {
            byte[] der = Base64.getMimeDecoder().decode(block.group(1));
            certificates.add((X509Certificate) factory.generateCertificate(new ByteArrayInputStream(der)));
        }
        return certificates;
    }

    private static boolean isUsable(X509Certificate anchor) throws CertificateException {
        Instant now = Instant.now();
        Set<String> critical = anchor.getCriticalExtensionOIDs();
        return !now.isBefore(anchor.getNotBefore().toInstant())
                && !now.isAfter(anchor.getNotAfter().toInstant())
                && allowsServers(anchor)
                && (critical == null || critical.stream().allMatch(KNOWN_EXTENSION.asMatchPredicate()));
    }

    private static boolean allowsServers(X509Certificate certificate) throws CertificateException {
        List<String> purposes = certificate.getExtendedKeyUsage();
        return purposes == null
                ? certificate.getExtensionValue(EXTENDED_KEY_USAGE) == null
                : purposes.contains(SERVER_AUTH) || purposes.contains(ANY_PURPOSE);
    }

    @Override
    public void init(boolean forward) {
        candidates = anchors;
        depth = 0;
    }

    @Override
    public boolean isForwardCheckingSupported() {
        return false;
    }

    @Override
    public Set<String> getSupportedExtensions() {
        return Set.of();
    }

    /** Called for each certificate below the anchor, from the top down. */
    @Override
    public void check(Certificate next, Collection<String> unresolved) throws CertPathValidatorException {
        X509Certificate certificate = (X509Certificate) next;
        try {
            if (!allowsServers(certificate)) {
                throw new CertPathValidatorException("certificate specifies an incompatible key usage");
            }
            if (hasWeakSignature(certificate)) {
                throw new CertPathValidatorException("insecure algorithm " + certificate.getSigAlgName());
            }
            List<X509Certificate> remaining = new ArrayList<>();
            for (X509Certificate anchor : candidates) {
                if ((depth > 0 || hasSigned(anchor, certificate)) && allows(anchor, certificate)) {
                    remaining.add(anchor);
                }
            }
            candidates = remaining;
        } catch (GeneralSecurityException | IOException e) {
            throw new CertPathValidatorException(e.getMessage(), e);
        }
        if (candidates.isEmpty()) {
            throw new CertPathValidatorException("the trusted certificate is not authorized to sign this chain");
        }
        depth++;
    }

    private static boolean hasWeakSignature(X509Certificate certificate) throws GeneralSecurityException, IOException {
        String algorithm = certificate.getSigAlgName();
        if (algorithm.equals("RSASSA-PSS")) {
            AlgorithmParameters parameters = AlgorithmParameters.getInstance(algorithm);
            parameters.init(certificate.getSigAlgParams());
            algorithm = parameters.getParameterSpec(PSSParameterSpec.class).getDigestAlgorithm();
        }
        return WEAK_SIGNATURE.matcher(algorithm).matches();
    }

    private static boolean hasSigned(X509Certificate anchor, X509Certificate certificate) {
        if (!anchor.getSubjectX500Principal().equals(certificate.getIssuerX500Principal())) {
            return false;
        }
        try {
            certificate.verify(anchor.getPublicKey());
            return true;
        } catch (GeneralSecurityException e) {
            return false;
        }
    }

    private boolean allows(X509Certificate anchor, X509Certificate certificate)
            throws CertificateException, IOException {
        boolean[] usage = anchor.getKeyUsage();
        return isUsable(anchor)
                && (anchor.getVersion() < 3 || anchor.getBasicConstraints() >= depth)
                && (usage == null || usage[KEY_CERT_SIGN])
                && allowsNames(anchor, certificate);
    }

    /** Checks the types of names that identify a server. */
    private static boolean allowsNames(X509Certificate anchor, X509Certificate certificate)
            throws CertificateException, IOException {
        Collection<List<?>> names = certificate.getSubjectAlternativeNames();
        if (names == null || anchor.getExtensionValue(NAME_CONSTRAINTS) == null) {
            return true;
        }
        X509CertSelector selector = new X509CertSelector();
        for (List<?> name : names) {
            if (name.getFirst().equals(DNS_NAME)) {
                selector.addPathToName(DNS_NAME, ia5String(String.valueOf(name.get(1))));
            } else if (name.getFirst().equals(IP_ADDRESS)) {
                selector.addPathToName(IP_ADDRESS, String.valueOf(name.get(1)));
            }
        }
        return selector.match(anchor);
    }

    /** Encodes a DNS name in DER, because the selector rejects wildcards and underscores in text form. */
    private static byte[] ia5String(String name) throws IOException {
        if (name.length() > 0xff) {
            throw new IOException("DNS name is too long");
        }
        String header = name.length() < 0x80 ? "\026" : "\026\201";
        return (header + (char) name.length() + name).getBytes(StandardCharsets.ISO_8859_1);
    }
}
