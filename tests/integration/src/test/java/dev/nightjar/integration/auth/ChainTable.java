/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.auth;

import static dev.nightjar.integration.auth.TestCertificate.ca;
import static dev.nightjar.integration.auth.TestCertificate.leaf;

import dev.nightjar.integration.auth.TestCertificate.Template;
import java.math.BigInteger;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.UnaryOperator;
import org.bouncycastle.asn1.ASN1ObjectIdentifier;
import org.bouncycastle.asn1.DERNull;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x509.BasicConstraints;
import org.bouncycastle.asn1.x509.CertificatePolicies;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;
import org.bouncycastle.asn1.x509.GeneralSubtree;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.bouncycastle.asn1.x509.NameConstraints;
import org.bouncycastle.asn1.x509.PolicyConstraints;
import org.bouncycastle.asn1.x509.PolicyInformation;

/** Certificate chains, each with its own trust anchors, and whether etcd accepts them. */
final class ChainTable {
    private static final ASN1ObjectIdentifier PRIVATE_OID = new ASN1ObjectIdentifier("1.3.6.1.4.1.32473.1");

    /**
     * One test case.
     *
     * @param presented the chain that the peer sends, leaf first
     */
    record Row(String name, boolean accepted, List<TestCertificate> trusted, List<TestCertificate> presented) {}

    private final List<Row> rows = new ArrayList<>();

    private ChainTable() {}

    /** Returns the chains that a client presents. */
    static List<Row> clientChains() {
        return common(KeyPurposeId.id_kp_clientAuth, KeyPurposeId.id_kp_serverAuth).rows;
    }

    /** Returns the chains that a server presents. */
    static List<Row> serverChains() {
        return common(KeyPurposeId.id_kp_serverAuth, KeyPurposeId.id_kp_clientAuth).rows;
    }

    private static ChainTable common(KeyPurposeId required, KeyPurposeId other) {
        ChainTable table = new ChainTable();
        table.addCertificateRules(required, other);
        table.addIssuerRules();
        table.addLeafKeys();
        table.addNameConstraints();
        table.addGoNameMatching();
        table.addTrustedLeaves(other);
        table.addAlternativePaths(other);
        return table;
    }

    private void addCertificateRules(KeyPurposeId required, KeyPurposeId other) {
        addChain("plain", true, ca(), ca(), leaf());
        addAtEveryLevel("expired", false, Template::expired);
        addAtEveryLevel("not yet valid", false, Template::notYetValid);
        addAtEveryLevel("required purpose", true, c -> c.purposes(other, required));
        addAtEveryLevel("any purpose", true, c -> c.purposes(KeyPurposeId.anyExtendedKeyUsage));
        addAtEveryLevel("other purpose", false, c -> c.purposes(other));
        addAtEveryLevel("unknown purpose", false, c -> c.purposes(KeyPurposeId.getInstance(PRIVATE_OID)));
        addAtEveryLevel("unknown extension", true, c -> c.extension(PRIVATE_OID, false, DERNull.INSTANCE));
        addAtEveryLevel("unknown critical extension", false, c -> c.critical(PRIVATE_OID, DERNull.INSTANCE));
        Template malformed = ca().extension(Extension.extendedKeyUsage, false, DERNull.INSTANCE);
        addChain("intermediate: malformed purposes", false, ca(), malformed, leaf());
        addChain("root: SHA-1", true, ca().digest("SHA1"), leaf());
        addChain("intermediate: SHA-1", false, ca(), ca().digest("SHA1"), leaf());
        addChain("leaf: SHA-1", false, ca(), leaf().digest("SHA1"));
        addChain("leaf: SHA-224", false, ca(), leaf().digest("SHA224"));
        addChain("leaf: SHA-512", true, ca(), leaf().digest("SHA512"));
        addChain("leaf: MD5", false, ca().rsa(1024), leaf().digest("MD5"));
        addChain("leaf: RSA-PSS", true, ca().rsa(2048).pss(), leaf().pss());
        addChain("leaf: RSA-PSS with SHA-1", false, ca().rsa(1024), leaf().pss().digest("SHA1"));
        addChain("leaf: name with underscore", true, ca(), leaf().names(dns("a_b.example")));
    }

    private void addLeafKeys() {
        addChain("leaf: RSA for keyEncipherment", true, ca(), leaf().rsa(2048).keyUsage(KeyUsage.keyEncipherment));
        addChain("leaf: EC for keyEncipherment", true, ca(), leaf().keyUsage(KeyUsage.keyEncipherment));
        addChain("leaf: EC for keyAgreement", true, ca(), leaf().keyUsage(KeyUsage.keyAgreement));
        addChain("leaf: P-384", true, ca(), leaf().key("EC", 384));
        addChain("leaf: P-521", true, ca(), leaf().key("EC", 521));
        addChain("leaf: Ed25519", true, ca(), leaf().key("Ed25519", 255));
        addChain(
                "root: RSA key restricted to PSS",
                false,
                ca().key("RSASSA-PSS", 2048).pss(),
                leaf().pss());
        var spiffe = new GeneralNames(new GeneralName[] {TestCertificate.LOOPBACK, uri("spiffe://trust_domain/a")});
        addChain(
                "leaf: SPIFFE",
                true,
                ca(),
                leaf().subject(new X500Name("")).critical(Extension.subjectAlternativeName, spiffe));
    }

    private void addIssuerRules() {
        addAtIssuerLevels("not a CA", false, c -> c.critical(Extension.basicConstraints, new BasicConstraints(false)));
        addAtIssuerLevels(
                "no basic constraints",
                false,
                c -> c.without(Extension.basicConstraints).names());
        addAtIssuerLevels("keyCertSign", true, c -> c.keyUsage(KeyUsage.keyCertSign));
        addAtIssuerLevels("no keyCertSign", false, c -> c.keyUsage(KeyUsage.digitalSignature));
        addAtIssuerLevels("RSA 1024", true, c -> c.rsa(1024));
        addAtIssuerLevels("RSA 768", false, c -> c.rsa(768));
        addChain("root: version 1", true, ca().version1(), leaf());
        addChain("intermediate: version 1", false, ca(), ca().version1(), leaf());
        addChain("root: path length 0", true, ca().pathLength(0), leaf());
        addChain("root: path length 0 exceeded", false, ca().pathLength(0), ca(), leaf());
        addChain("root: path length 1", true, ca().pathLength(1), ca(), leaf());
        addChain("root: path length 1 exceeded", false, ca().pathLength(1), ca(), ca(), leaf());
        addChain("intermediate: path length exceeded", false, ca(), ca().pathLength(0), ca(), leaf());
        var policies = new CertificatePolicies(new PolicyInformation(PRIVATE_OID));
        Template strict = ca().critical(Extension.policyConstraints, new PolicyConstraints(BigInteger.ZERO, null))
                .critical(Extension.certificatePolicies, policies);
        addChain("required policy", true, ca(), strict, leaf().critical(Extension.certificatePolicies, policies));
        addChain("required policy missing", false, ca(), strict, leaf());
    }

    private void addNameConstraints() {
        addPermitted(dns("a.example"), dns("x.A.example"), true);
        addPermitted(dns("a.example"), dns("x_y.a.example"), true);
        addPermitted(dns("a.example"), dns("*.a.example"), true);
        addPermitted(dns("a.example"), dns("xa.example"), false);
        addPermitted(dns("x.a.example"), dns("*.a.example"), false);
        addPermitted(dns(".a.example"), dns("x.a.example"), true);
        addPermitted(dns(".a.example"), dns("a.example"), false);
        addExcluded(dns("a.example"), dns("b.example"), true);
        addExcluded(dns("a.example"), dns("x.a.example"), false);
        addExcluded(dns(""), dns("a.example"), false);
        addPermitted(ip("127.0.0.0/8"), ip("127.1.2.3"), true);
        addPermitted(ip("127.0.0.0/8"), ip("10.0.0.1"), false);
        addPermitted(ip("127.0.0.0/8"), ip("::1"), false);
        addExcluded(ip("10.0.0.0/9"), ip("10.128.0.1"), true);
        addExcluded(ip("10.0.0.0/9"), ip("10.127.0.1"), false);
        var onlyA = new NameConstraints(subtree(dns("a.example")), null);
        Template root = ca().critical(Extension.nameConstraints, onlyA);
        addChain("root: name of intermediate not permitted", false, root, ca().names(dns("b.example")), leaf());
    }

    private void addGoNameMatching() {
        addPermitted(dns("a.example"), email("x@b.example"), true); // the common name does not count as a DNS name
        addExcluded(dns("a.example"), dns("a.example."), false);
        addExcluded(dns("x.a.example"), dns("*.a.example"), false);
        addPermitted(email("a.example"), email("x@y.a.example"), true);
        addPermitted(email("a.example"), email("x@b.example"), false);
        addPermitted(email("x@a.example"), email("x@A.example"), true);
        addPermitted(email("x@a.example"), email("y@a.example"), false);
        addExcluded(email("x@a.example"), email("\"x\"@a.example"), false);
        addPermitted(uri("a.example"), uri("spiffe://u@x.a.example:1/y"), true);
        addPermitted(uri("a.example"), uri("spiffe://b.example/a.example"), false);
        addExcluded(uri("a.example"), uri("spiffe://10.0.0.1/y"), false);
        addExcluded(uri("a.example"), uri("urn:x:y"), false);
        var onlyA = new NameConstraints(subtree(dns("a.example")), null);
        // The JDK reports no alternative names at all if it cannot parse one of them.
        addAtIssuerLevels(
                "name beside a relative URI",
                false,
                c -> c.critical(Extension.nameConstraints, onlyA),
                leaf().names(dns("b.example"), uri("//a.example/x")));
        var directory = new NameConstraints(subtree(new GeneralName(new X500Name("CN=root"))), null);
        addAtIssuerLevels(
                "directory name constraint", true, c -> c.extension(Extension.nameConstraints, false, directory));
        addAtIssuerLevels(
                "critical directory name constraint", false, c -> c.critical(Extension.nameConstraints, directory));
    }

    private void addTrustedLeaves(KeyPurposeId other) {
        addChain("trusted leaf", true, leaf());
        addChain("trusted leaf: expired", false, leaf().expired());
        addChain("trusted leaf: other purpose", false, leaf().purposes(other));
        addChain("trusted leaf: unknown critical extension", false, leaf().critical(PRIVATE_OID, DERNull.INSTANCE));
        TestCertificate issued = leaf().issuedBy(ca().selfSigned());
        rows.add(new Row("trusted leaf: unknown issuer", true, List.of(issued), List.of(issued)));
        rows.add(new Row("untrusted leaf", false, List.of(), List.of(leaf().selfSigned())));
    }

    private void addAlternativePaths(KeyPurposeId other) {
        TestCertificate expired = ca().expired().selfSigned();
        TestCertificate renewed = expired.reissue().selfSigned();
        rows.add(new Row("renewed root", true, List.of(expired, renewed), List.of(leaf().issuedBy(expired), expired)));

        TestCertificate old = ca().expired().selfSigned();
        TestCertificate rekeyed = ca().subject(old.subject()).selfSigned();
        rows.add(new Row("new key of root", true, List.of(old, rekeyed), List.of(leaf().issuedBy(rekeyed))));
        rows.add(new Row("old key of root", false, List.of(old, rekeyed), List.of(leaf().issuedBy(old))));
        TestCertificate forged = old.reissue().selfSigned();
        rows.add(new Row("root renewed by the peer", false, List.of(old), List.of(leaf().issuedBy(old), forged)));

        TestCertificate root = ca().selfSigned();
        TestCertificate limited = ca().purposes(other).issuedBy(root);
        TestCertificate unlimited = limited.reissue().issuedBy(root);
        TestCertificate leaf = leaf().issuedBy(limited);
        rows.add(new Row("second path", true, List.of(root), List.of(leaf, limited, unlimited)));
        rows.add(new Row("missing intermediate", false, List.of(root), List.of(leaf)));
        TestCertificate selfSigned = limited.reissue().selfSigned();
        rows.add(new Row("intermediate widened by the peer", false, List.of(root), List.of(leaf, selfSigned, limited)));

        TestCertificate upper = ca().issuedBy(root);
        TestCertificate lower = ca().issuedBy(upper);
        TestCertificate unrelated = ca().expired().selfSigned();
        rows.add(
                new Row("out of order", true, List.of(root), List.of(leaf().issuedBy(lower), unrelated, upper, lower)));

        List<TestCertificate> repeated = new ArrayList<>(List.of(leaf().issuedBy(lower), root, upper));
        repeated.addAll(Collections.nCopies(7, lower));
        rows.add(new Row("root and duplicates", true, List.of(root), repeated));
        TestCertificate anchor = ca().issuedBy(unrelated);
        rows.add(new Row("trusted intermediate", true, List.of(anchor), List.of(leaf().issuedBy(anchor))));
        TestCertificate crossSigned = old.reissue().issuedBy(root);
        rows.add(new Row("cross-signed", true, List.of(old, root), List.of(leaf().issuedBy(old), crossSigned)));

        List<TestCertificate> ambiguousChain = new ArrayList<>(List.of(leaf().issuedBy(unrelated)));
        for (int i = 0; i < 9; i++) {
            ambiguousChain.add(ca().subject(unrelated.subject()).selfSigned());
        }
        rows.add(new Row("factorial number of paths", false, List.of(), ambiguousChain));
    }

    private void addPermitted(GeneralName constraint, GeneralName name, boolean accepted) {
        addConstrained("permits " + constraint, new NameConstraints(subtree(constraint), null), name, accepted);
    }

    private void addExcluded(GeneralName constraint, GeneralName name, boolean accepted) {
        addConstrained("excludes " + constraint, new NameConstraints(null, subtree(constraint)), name, accepted);
    }

    private void addConstrained(String description, NameConstraints constraints, GeneralName name, boolean accepted) {
        addAtIssuerLevels(
                description + ", leaf has " + name,
                accepted,
                c -> c.critical(Extension.nameConstraints, constraints),
                leaf().names(name));
    }

    private void addAtEveryLevel(String name, boolean accepted, UnaryOperator<Template> change) {
        addAtIssuerLevels(name, accepted, change);
        addChain("leaf: " + name, accepted, ca(), ca(), change.apply(leaf()));
    }

    private void addAtIssuerLevels(String name, boolean accepted, UnaryOperator<Template> change) {
        addAtIssuerLevels(name, accepted, change, leaf());
    }

    private void addAtIssuerLevels(String name, boolean accepted, UnaryOperator<Template> change, Template leaf) {
        addChain("root: " + name, accepted, change.apply(ca()), ca(), leaf);
        addChain("intermediate: " + name, accepted, ca(), change.apply(ca()), leaf);
    }

    /** Adds a chain given from the root down. The root is presented only if it is also the leaf. */
    private void addChain(String name, boolean accepted, Template root, Template... descendants) {
        TestCertificate anchor = root.selfSigned();
        List<TestCertificate> presented = new ArrayList<>();
        for (Template next : descendants) {
            presented.addFirst(next.issuedBy(presented.isEmpty() ? anchor : presented.getFirst()));
        }
        rows.add(new Row(name, accepted, List.of(anchor), presented.isEmpty() ? List.of(anchor) : presented));
    }

    private static GeneralSubtree[] subtree(GeneralName name) {
        return new GeneralSubtree[] {new GeneralSubtree(name)};
    }

    private static GeneralName dns(String name) {
        return new GeneralName(GeneralName.dNSName, name);
    }

    private static GeneralName ip(String address) {
        return new GeneralName(GeneralName.iPAddress, address);
    }

    private static GeneralName email(String address) {
        return new GeneralName(GeneralName.rfc822Name, address);
    }

    private static GeneralName uri(String uri) {
        return new GeneralName(GeneralName.uniformResourceIdentifier, uri);
    }
}
