/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.auth;

import static dev.nightjar.verify.auth.TestCertificate.ca;
import static dev.nightjar.verify.auth.TestCertificate.leaf;

import dev.nightjar.verify.auth.TestCertificate.Template;
import java.math.BigInteger;
import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;
import org.bouncycastle.asn1.ASN1ObjectIdentifier;
import org.bouncycastle.asn1.DERNull;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x509.BasicConstraints;
import org.bouncycastle.asn1.x509.CertificatePolicies;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralSubtree;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.bouncycastle.asn1.x509.NameConstraints;
import org.bouncycastle.asn1.x509.PolicyConstraints;
import org.bouncycastle.asn1.x509.PolicyInformation;

/** Certificate chains, each with its own trust anchors, and whether etcd accepts them. */
final class ChainTable {
    private static final ASN1ObjectIdentifier PRIVATE_OID = new ASN1ObjectIdentifier("1.3.6.1.4.1.32473.1");

    /** @param presented what the peer sends, leaf first */
    record Row(String name, boolean accepted, List<TestCertificate> trusted, List<TestCertificate> presented) {}

    private final List<Row> rows = new ArrayList<>();

    private ChainTable() {}

    /** Chains that a client presents. */
    static List<Row> ofClients() {
        return common(KeyPurposeId.id_kp_clientAuth, KeyPurposeId.id_kp_serverAuth)
                .withGoNameMatching()
                .rows;
    }

    /** Chains that a server presents. */
    static List<Row> ofServers() {
        return common(KeyPurposeId.id_kp_serverAuth, KeyPurposeId.id_kp_clientAuth)
                .withGoNameMatching()
                .rows;
    }

    /** The same for ctl, which matches name constraints by the JDK's rules. */
    static List<Row> ofServersForCtl() {
        return common(KeyPurposeId.id_kp_serverAuth, KeyPurposeId.id_kp_clientAuth).rows;
    }

    private static ChainTable common(KeyPurposeId required, KeyPurposeId other) {
        ChainTable table = new ChainTable();
        table.addCertificateRules(required, other);
        table.addIssuerRules();
        table.addNameConstraints();
        table.addTrustedLeaves(other);
        table.addAlternativePaths(other);
        return table;
    }

    private void addCertificateRules(KeyPurposeId required, KeyPurposeId other) {
        chain("plain", true, ca(), ca(), leaf());
        everywhere("expired", false, Template::expired);
        everywhere("not yet valid", false, Template::notYetValid);
        everywhere("required purpose", true, c -> c.purposes(other, required));
        everywhere("any purpose", true, c -> c.purposes(KeyPurposeId.anyExtendedKeyUsage));
        everywhere("other purpose", false, c -> c.purposes(other));
        everywhere("unknown purpose", false, c -> c.purposes(KeyPurposeId.getInstance(PRIVATE_OID)));
        everywhere("unknown extension", true, c -> c.extension(PRIVATE_OID, false, DERNull.INSTANCE));
        everywhere("unknown critical extension", false, c -> c.critical(PRIVATE_OID, DERNull.INSTANCE));
        Template malformed = ca().extension(Extension.extendedKeyUsage, false, DERNull.INSTANCE);
        chain("intermediate: malformed purposes", false, ca(), malformed, leaf());
        chain("root: SHA-1", true, ca().digest("SHA1"), leaf());
        chain("intermediate: SHA-1", false, ca(), ca().digest("SHA1"), leaf());
        chain("leaf: SHA-1", false, ca(), leaf().digest("SHA1"));
        chain("leaf: SHA-224", false, ca(), leaf().digest("SHA224"));
        chain("leaf: SHA-512", true, ca(), leaf().digest("SHA512"));
        chain("leaf: MD5", false, ca().rsa(1024), leaf().digest("MD5"));
        chain("leaf: RSA-PSS", true, ca().rsa(2048).pss(), leaf().pss());
        chain("leaf: RSA-PSS with SHA-1", false, ca().rsa(1024), leaf().pss().digest("SHA1"));
        chain("leaf: name with underscore", true, ca(), leaf().names(dns("a_b.example")));
    }

    private void addIssuerRules() {
        onIssuers("not a CA", false, c -> c.critical(Extension.basicConstraints, new BasicConstraints(false)));
        onIssuers(
                "no basic constraints",
                false,
                c -> c.without(Extension.basicConstraints).names());
        onIssuers("keyCertSign", true, c -> c.keyUsage(KeyUsage.keyCertSign));
        onIssuers("no keyCertSign", false, c -> c.keyUsage(KeyUsage.digitalSignature));
        onIssuers("RSA 1024", true, c -> c.rsa(1024));
        onIssuers("RSA 768", false, c -> c.rsa(768));
        chain("root: version 1", true, ca().version1(), leaf());
        chain("intermediate: version 1", false, ca(), ca().version1(), leaf());
        chain("root: path length 0", true, ca().pathLength(0), leaf());
        chain("root: path length 0 exceeded", false, ca().pathLength(0), ca(), leaf());
        chain("root: path length 1", true, ca().pathLength(1), ca(), leaf());
        chain("root: path length 1 exceeded", false, ca().pathLength(1), ca(), ca(), leaf());
        chain("intermediate: path length exceeded", false, ca(), ca().pathLength(0), ca(), leaf());
        var policies = new CertificatePolicies(new PolicyInformation(PRIVATE_OID));
        Template strict = ca().critical(Extension.policyConstraints, new PolicyConstraints(BigInteger.ZERO, null))
                .critical(Extension.certificatePolicies, policies);
        chain("required policy", true, ca(), strict, leaf().critical(Extension.certificatePolicies, policies));
        chain("required policy missing", false, ca(), strict, leaf());
    }

    private void addNameConstraints() {
        permitted(dns("a.example"), dns("x.A.example"), true);
        permitted(dns("a.example"), dns("x_y.a.example"), true);
        permitted(dns("a.example"), dns("*.a.example"), true);
        permitted(dns("a.example"), dns("xa.example"), false);
        permitted(dns("x.a.example"), dns("*.a.example"), false);
        permitted(dns(".a.example"), dns("x.a.example"), true);
        permitted(dns(".a.example"), dns("a.example"), false);
        excluded(dns("a.example"), dns("b.example"), true);
        excluded(dns("a.example"), dns("x.a.example"), false);
        excluded(dns(""), dns("a.example"), false);
        permitted(ip("127.0.0.0/8"), ip("127.1.2.3"), true);
        permitted(ip("127.0.0.0/8"), ip("10.0.0.1"), false);
        permitted(ip("127.0.0.0/8"), ip("::1"), false);
        excluded(ip("10.0.0.0/9"), ip("10.128.0.1"), true);
        excluded(ip("10.0.0.0/9"), ip("10.127.0.1"), false);
        var onlyA = new NameConstraints(subtree(dns("a.example")), null);
        Template root = ca().critical(Extension.nameConstraints, onlyA);
        chain("root: name of intermediate not permitted", false, root, ca().names(dns("b.example")), leaf());
    }

    private ChainTable withGoNameMatching() {
        permitted(dns("a.example"), email("x@b.example"), true); // and the common name is no DNS name
        excluded(dns("a.example"), dns("a.example."), false);
        excluded(dns("x.a.example"), dns("*.a.example"), false);
        permitted(email("a.example"), email("x@y.a.example"), true);
        permitted(email("a.example"), email("x@b.example"), false);
        permitted(email("x@a.example"), email("x@A.example"), true);
        permitted(email("x@a.example"), email("y@a.example"), false);
        excluded(email("x@a.example"), email("\"x\"@a.example"), false);
        permitted(uri("a.example"), uri("spiffe://u@x.a.example:1/y"), true);
        permitted(uri("a.example"), uri("spiffe://b.example/a.example"), false);
        excluded(uri("a.example"), uri("spiffe://10.0.0.1/y"), false);
        excluded(uri("a.example"), uri("urn:x:y"), false);
        var onlyA = new NameConstraints(subtree(dns("a.example")), null);
        // The JDK reports no alternative names at all if it cannot parse one of them.
        onIssuers(
                "name beside a relative URI",
                false,
                c -> c.critical(Extension.nameConstraints, onlyA),
                leaf().names(dns("b.example"), uri("//a.example/x")));
        var directory = new NameConstraints(subtree(new GeneralName(new X500Name("CN=root"))), null);
        onIssuers("directory name constraint", true, c -> c.extension(Extension.nameConstraints, false, directory));
        onIssuers("critical directory name constraint", false, c -> c.critical(Extension.nameConstraints, directory));
        return this;
    }

    private void addTrustedLeaves(KeyPurposeId other) {
        chain("trusted leaf", true, leaf());
        chain("trusted leaf: expired", false, leaf().expired());
        chain("trusted leaf: other purpose", false, leaf().purposes(other));
        chain("trusted leaf: unknown critical extension", false, leaf().critical(PRIVATE_OID, DERNull.INSTANCE));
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
        TestCertificate selfMade = limited.reissue().selfSigned();
        rows.add(new Row("intermediate widened by the peer", false, List.of(root), List.of(leaf, selfMade, limited)));

        TestCertificate upper = ca().issuedBy(root);
        TestCertificate lower = ca().issuedBy(upper);
        TestCertificate stray = ca().expired().selfSigned();
        rows.add(new Row("out of order", true, List.of(root), List.of(leaf().issuedBy(lower), stray, upper, lower)));

        TestCertificate anchor = ca().issuedBy(stray);
        rows.add(new Row("trusted intermediate", true, List.of(anchor), List.of(leaf().issuedBy(anchor))));
        TestCertificate crossSigned = old.reissue().issuedBy(root);
        rows.add(new Row("cross-signed", true, List.of(old, root), List.of(leaf().issuedBy(old), crossSigned)));

        List<TestCertificate> maze = new ArrayList<>(List.of(leaf().issuedBy(stray)));
        for (int i = 0; i < 9; i++) {
            maze.add(ca().subject(stray.subject()).selfSigned());
        }
        rows.add(new Row("factorial number of paths", false, List.of(), maze));
    }

    private void permitted(GeneralName constraint, GeneralName name, boolean accepted) {
        constrained("permits " + constraint, new NameConstraints(subtree(constraint), null), name, accepted);
    }

    private void excluded(GeneralName constraint, GeneralName name, boolean accepted) {
        constrained("excludes " + constraint, new NameConstraints(null, subtree(constraint)), name, accepted);
    }

    private void constrained(String what, NameConstraints constraints, GeneralName name, boolean accepted) {
        onIssuers(
                what + ", leaf has " + name,
                accepted,
                c -> c.critical(Extension.nameConstraints, constraints),
                leaf().names(name));
    }

    private void everywhere(String name, boolean accepted, UnaryOperator<Template> change) {
        onIssuers(name, accepted, change);
        chain("leaf: " + name, accepted, ca(), ca(), change.apply(leaf()));
    }

    private void onIssuers(String name, boolean accepted, UnaryOperator<Template> change) {
        onIssuers(name, accepted, change, leaf());
    }

    private void onIssuers(String name, boolean accepted, UnaryOperator<Template> change, Template leaf) {
        chain("root: " + name, accepted, change.apply(ca()), ca(), leaf);
        chain("intermediate: " + name, accepted, ca(), change.apply(ca()), leaf);
    }

    /** Adds a chain given from the root down. The root is presented only if it is also the leaf. */
    private void chain(String name, boolean accepted, Template root, Template... below) {
        TestCertificate anchor = root.selfSigned();
        List<TestCertificate> presented = new ArrayList<>();
        for (Template next : below) {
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
