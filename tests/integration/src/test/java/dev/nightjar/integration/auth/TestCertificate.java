/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.auth;

import java.io.IOException;
import java.math.BigInteger;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.Provider;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.Date;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.bouncycastle.asn1.ASN1Encodable;
import org.bouncycastle.asn1.ASN1ObjectIdentifier;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x509.BasicConstraints;
import org.bouncycastle.asn1.x509.ExtendedKeyUsage;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.bouncycastle.cert.X509CertificateHolder;
import org.bouncycastle.cert.jcajce.JcaX509CertificateConverter;
import org.bouncycastle.cert.jcajce.JcaX509v1CertificateBuilder;
import org.bouncycastle.cert.jcajce.JcaX509v3CertificateBuilder;
import org.bouncycastle.jce.provider.BouncyCastleProvider;
import org.bouncycastle.operator.ContentSigner;
import org.bouncycastle.operator.OperatorCreationException;
import org.bouncycastle.operator.jcajce.JcaContentSignerBuilder;

/** A certificate and its key pair. Unlike Netty's builder, a template can be invalid. */
record TestCertificate(X509Certificate certificate, KeyPair keys) {
    static final GeneralName LOOPBACK = new GeneralName(GeneralName.iPAddress, "127.0.0.1");

    private static final Provider PROVIDER = new BouncyCastleProvider();
    private static final AtomicLong SERIALS = new AtomicLong();

    /** Returns a template for a CA with a unique subject. */
    static Template ca() {
        return new Template("CN=ca-" + SERIALS.incrementAndGet())
                .critical(Extension.basicConstraints, new BasicConstraints(true));
    }

    /** Returns a template for a leaf with the common name "root" and the loopback address. */
    static Template leaf() {
        return new Template("CN=root").names();
    }

    /** Returns a template for a CA with the subject and key of this certificate. */
    Template reissue() {
        Template template = ca();
        template.subject = subject();
        template.keys = keys;
        return template;
    }

    X500Name subject() {
        return X500Name.getInstance(certificate.getSubjectX500Principal().getEncoded());
    }

    static final class Template {
        private final Map<ASN1ObjectIdentifier, Extension> extensions = new LinkedHashMap<>();
        private X500Name subject;
        private KeyPair keys = generate("EC", 256);
        private Instant notBefore = Instant.now().minus(Duration.ofDays(1));
        private String digest = "SHA256";
        private String rsaScheme = "RSA";
        private boolean version1;

        private Template(String subject) {
            this.subject = new X500Name(subject);
        }

        private static KeyPair generate(String algorithm, int bits) {
            try {
                KeyPairGenerator generator = KeyPairGenerator.getInstance(algorithm);
                generator.initialize(bits);
                return generator.generateKeyPair();
            } catch (GeneralSecurityException e) {
                throw new AssertionError(e);
            }
        }

        Template subject(X500Name name) {
            subject = name;
            return this;
        }

        Template rsa(int bits) {
            keys = generate("RSA", bits);
            return this;
        }

        Template key(String algorithm, int bits) {
            keys = generate(algorithm, bits);
            return this;
        }

        Template digest(String name) {
            digest = name;
            return this;
        }

        Template pss() {
            rsaScheme = "RSAandMGF1";
            return this;
        }

        Template version1() {
            version1 = true;
            return this;
        }

        Template expired() {
            notBefore = notBefore.minus(Duration.ofDays(10));
            return this;
        }

        Template notYetValid() {
            notBefore = notBefore.plus(Duration.ofDays(10));
            return this;
        }

        Template purposes(KeyPurposeId... purposes) {
            return extension(Extension.extendedKeyUsage, false, new ExtendedKeyUsage(purposes));
        }

        Template keyUsage(int bits) {
            return critical(Extension.keyUsage, new KeyUsage(bits));
        }

        Template pathLength(int length) {
            return critical(Extension.basicConstraints, new BasicConstraints(length));
        }

        /** Sets the subject alternative names to the loopback address and the given names. */
        Template names(GeneralName... names) {
            GeneralName[] all = new GeneralName[names.length + 1];
            all[0] = LOOPBACK;
            System.arraycopy(names, 0, all, 1, names.length);
            return extension(Extension.subjectAlternativeName, false, new GeneralNames(all));
        }

        Template critical(ASN1ObjectIdentifier id, ASN1Encodable value) {
            return extension(id, true, value);
        }

        Template extension(ASN1ObjectIdentifier id, boolean critical, ASN1Encodable value) {
            try {
                extensions.put(id, Extension.create(id, critical, value));
                return this;
            } catch (IOException e) {
                throw new AssertionError(e);
            }
        }

        Template without(ASN1ObjectIdentifier id) {
            extensions.remove(id);
            return this;
        }

        TestCertificate selfSigned() {
            return sign(subject, keys);
        }

        TestCertificate issuedBy(TestCertificate issuer) {
            return sign(issuer.subject(), issuer.keys());
        }

        private TestCertificate sign(X500Name issuer, KeyPair issuerKeys) {
            String algorithm = issuerKeys.getPublic().getAlgorithm().equals("EC") ? "ECDSA" : rsaScheme;
            try {
                ContentSigner signer = new JcaContentSignerBuilder(digest + "with" + algorithm)
                        .setProvider(PROVIDER)
                        .build(issuerKeys.getPrivate());
                return new TestCertificate(
                        new JcaX509CertificateConverter().getCertificate(build(issuer, signer)), keys);
            } catch (GeneralSecurityException | IOException | OperatorCreationException e) {
                throw new AssertionError(e);
            }
        }

        private X509CertificateHolder build(X500Name issuer, ContentSigner signer) throws IOException {
            BigInteger serial = BigInteger.valueOf(SERIALS.incrementAndGet());
            Date from = Date.from(notBefore);
            Date until = Date.from(notBefore.plus(Duration.ofDays(2)));
            if (version1) {
                return new JcaX509v1CertificateBuilder(issuer, serial, from, until, subject, keys.getPublic())
                        .build(signer);
            }
            var builder = new JcaX509v3CertificateBuilder(issuer, serial, from, until, subject, keys.getPublic());
            for (Extension extension : extensions.values()) {
                builder.addExtension(extension);
            }
            return builder.build(signer);
        }
    }
}
