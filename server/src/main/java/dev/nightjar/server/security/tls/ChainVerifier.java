/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.security.tls;

import java.nio.ByteBuffer;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Finds a valid path from a peer's certificate to a trust anchor. Immutable.
 *
 * <p>Paths are built from issuer names alone, and {@link PathValidator} checks signatures from the anchor down. So a
 * peer cannot make us verify signatures with keys of its own choice, which may be slow ones.
 */
final class ChainVerifier {
    /** Certificates with equal names form a factorial number of paths. */
    private static final int MAX_PATHS = 100;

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
    void verify(X509Certificate[] presented, PathValidator.Purpose purpose) throws CertificateException {
        Instant now = clock.instant();
        CertificateException firstFailure = null;
        for (List<X509Certificate> path : paths(Arrays.asList(presented))) {
            try {
                PathValidator.validate(path, purpose, now);
                return;
            } catch (CertificateException e) {
                firstFailure = firstFailure == null ? e : firstFailure;
            }
        }
        throw firstFailure == null ? new CertificateException(PathValidator.UNKNOWN_AUTHORITY) : firstFailure;
    }

    /** Candidate paths from the leaf to an anchor, shortest first. */
    private List<List<X509Certificate>> paths(List<X509Certificate> presented) {
        List<X509Certificate> leaf = presented.subList(0, 1);
        if (anchors.contains(leaf.getFirst())) {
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
        ByteBuffer name =
                ByteBuffer.wrap(path.getLast().getIssuerX500Principal().getEncoded());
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
}
