/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.base.tls;

import java.security.cert.X509Certificate;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The policy extensions of one certificate. Policies are object identifiers in hexadecimal. Immutable. */
final class CertificatePolicies {
    static final String POLICIES = "2.5.29.32";
    static final String MAPPINGS = "2.5.29.33";
    static final String CONSTRAINTS = "2.5.29.36";
    static final String INHIBIT_ANY = "2.5.29.54";

    private static final String ANY = "551d2000";
    private static final int REQUIRE_EXPLICIT_TAG = 0x80;
    private static final int INHIBIT_MAPPING_TAG = 0x81;
    private static final long NEVER = Long.MAX_VALUE;

    private record Mapping(String from, String to) {}

    private final Set<String> policies = new HashSet<>();
    private final List<Mapping> mappings = new ArrayList<>();
    private final boolean selfIssued;

    // The number of further certificates after which each restriction applies.
    private final long requireExplicit;
    private final long inhibitMapping;
    private final long inhibitAny;

    /** Throws {@link IllegalArgumentException} if an extension is malformed. */
    CertificatePolicies(X509Certificate certificate) {
        for (Der.Element policy : Der.extension(certificate, POLICIES)) {
            Der.require(policies.add(policy.sequence(1).get(0).oid()), "certificate policies");
        }
        for (Der.Element mapping : Der.extension(certificate, MAPPINGS)) {
            List<Der.Element> pair = mapping.sequence(2);
            mappings.add(new Mapping(pair.get(0).oid(), pair.get(1).oid()));
        }
        Deque<Der.Element> constraints = new ArrayDeque<>(Der.extension(certificate, CONSTRAINTS));
        requireExplicit = count(Der.optional(constraints, REQUIRE_EXPLICIT_TAG));
        inhibitMapping = count(Der.optional(constraints, INHIBIT_MAPPING_TAG));
        Der.Element any = Der.extensionValue(certificate, INHIBIT_ANY);
        inhibitAny = any == null ? NEVER : count(any.expect(Der.INTEGER));
        selfIssued = Arrays.equals(
                certificate.getIssuerX500Principal().getEncoded(),
                certificate.getSubjectX500Principal().getEncoded());
    }

    private static long count(Der.@Nullable Element value) {
        return value == null || value.number() < 0 ? NEVER : value.number();
    }

    /**
     * Applies RFC 5280, 6.1. Since the caller accepts every policy, it only matters whether the policy tree ends up
     * empty, so its deepest level is enough.
     *
     * @param path from the leaf upwards, without the trust anchor
     */
    static boolean isValid(List<CertificatePolicies> path) {
        Set<String> valid = Set.of(ANY);
        boolean allHavePolicies = true;
        long untilExplicit = NEVER;
        long untilNoMapping = NEVER;
        long untilNoAny = NEVER;
        for (int i = path.size() - 1; i > 0; i--) {
            CertificatePolicies ca = path.get(i);
            allHavePolicies &= !ca.policies.isEmpty();
            if (allHavePolicies
                    && untilNoMapping > 0
                    && ca.mappings.stream().anyMatch(pair -> pair.from.equals(ANY) || pair.to.equals(ANY))) {
                return false;
            }
            valid = ca.map(ca.intersect(valid, untilNoAny > 0 || ca.selfIssued), untilNoMapping > 0);
            int step = ca.selfIssued ? 0 : 1;
            untilExplicit = Math.min(untilExplicit - step, ca.requireExplicit);
            untilNoMapping = Math.min(untilNoMapping - step, ca.inhibitMapping);
            untilNoAny = Math.min(untilNoAny - step, ca.inhibitAny);
        }
        return path.isEmpty()
                || (untilExplicit > 1 && path.get(0).requireExplicit > 0)
                || !path.get(0).intersect(valid, untilNoAny > 0).isEmpty();
    }

    private Set<String> intersect(Set<String> expected, boolean anyAllowed) {
        Set<String> valid = new HashSet<>(policies);
        boolean hasAny = valid.remove(ANY);
        if (!expected.contains(ANY)) {
            valid.retainAll(expected);
        }
        if (hasAny && anyAllowed) {
            valid.addAll(expected);
        }
        return valid;
    }

    private Set<String> map(Set<String> valid, boolean mappingAllowed) {
        Set<String> expected = new HashSet<>(valid);
        mappings.forEach(pair -> expected.remove(pair.from));
        for (Mapping pair : mappings) {
            if (mappingAllowed && (valid.contains(pair.from) || valid.contains(ANY))) {
                expected.add(pair.to);
            }
        }
        return expected;
    }
}
