/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.security.tls;

import java.io.ByteArrayInputStream;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.interfaces.ECPublicKey;
import java.security.interfaces.EdECPublicKey;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Certificates and private keys as text, and back. Stateless.
 *
 * <p>Java reads keys of the form {@code PRIVATE KEY} (PKCS #8) only. OpenSSL, cfssl and kubeadm write
 * {@code RSA PRIVATE KEY} (PKCS #1) and {@code EC PRIVATE KEY} (SEC 1) as well; these are the inner part of the first
 * form and are wrapped here.
 */
final class TlsPem {
    private static final Pattern BLOCK = Pattern.compile("-----BEGIN ([A-Z0-9 ]+)-----([^-]+)-----END \\1-----");
    private static final String PRIVATE_KEY = "PRIVATE KEY";
    private static final List<String> KINDS_OF_KEY = List.of("RSA", "EC", "EdDSA");

    /** Size of the largest curve on which clients may sign for the native library. */
    private static final int NATIVE_CURVE_BITS = 384;

    private TlsPem() {}

    /** All certificates of a text, at least one. */
    static List<X509Certificate> certificates(String file, String text) throws TlsFilesException {
        List<X509Certificate> all = new ArrayList<>();
        for (Matcher block = BLOCK.matcher(text); block.find(); ) {
            if (block.group(1).equals("CERTIFICATE")) {
                try {
                    all.add((X509Certificate) CertificateFactory.getInstance("X.509")
                            .generateCertificate(new ByteArrayInputStream(decode(block))));
                } catch (GeneralSecurityException | IllegalArgumentException e) {
                    throw new TlsFilesException(file + " has a malformed certificate: " + e.getMessage(), e);
                }
            }
        }
        if (all.isEmpty()) {
            throw new TlsFilesException(file + " has no certificate in PEM form");
        }
        return all;
    }

    /** The first private key of a text. */
    static PrivateKey privateKey(String file, String text) throws TlsFilesException {
        for (Matcher block = BLOCK.matcher(text); block.find(); ) {
            String form = block.group(1);
            if (form.endsWith(PRIVATE_KEY)) {
                try {
                    return privateKey(form, decode(block));
                } catch (GeneralSecurityException | RuntimeException e) {
                    throw new TlsFilesException(file + " has a private key that cannot be read: " + e.getMessage(), e);
                }
            }
        }
        throw new TlsFilesException(file + " has no private key in PEM form that is not encrypted");
    }

    private static PrivateKey privateKey(String form, byte[] key) throws GeneralSecurityException {
        byte[] wrapped = switch (form) {
            case "RSA PRIVATE KEY" -> TlsDer.pkcs8(TlsDer.sequence(TlsDer.RSA, TlsDer.NULL), key);
            case "EC PRIVATE KEY" -> TlsDer.pkcs8(TlsDer.sequence(TlsDer.EC, TlsDer.curveOf(key)), key);
            default -> key;
        };
        GeneralSecurityException last = new GeneralSecurityException("unknown kind of key");
        for (String kind : KINDS_OF_KEY) {
            try {
                return KeyFactory.getInstance(kind).generatePrivate(new PKCS8EncodedKeySpec(wrapped));
            } catch (GeneralSecurityException e) {
                last = e;
            }
        }
        throw last;
    }

    /** Whether a key is that of a certificate: it signs something that the certificate confirms. */
    static boolean belongTogether(PrivateKey key, X509Certificate certificate) {
        try {
            Signature signature = Signature.getInstance(
                    switch (key.getAlgorithm()) {
                        case "RSA" -> "SHA256withRSA";
                        case "EC" -> "SHA256withECDSA";
                        default -> "EdDSA";
                    });
            byte[] something = certificate.getSignature();
            signature.initSign(key);
            signature.update(something);
            byte[] signed = signature.sign();
            signature.initVerify(certificate.getPublicKey());
            signature.update(something);
            return signature.verify(signed);
        } catch (GeneralSecurityException e) {
            return false;
        }
    }

    /**
     * Whether a certificate's key is of a kind that the native library does not take in each place: Ed25519, or P-521.
     */
    static boolean hasKeyForJavaOnly(X509Certificate certificate) {
        PublicKey key = certificate.getPublicKey();
        return key instanceof EdECPublicKey
                || (key instanceof ECPublicKey elliptic
                        && elliptic.getParams().getOrder().bitLength() > NATIVE_CURVE_BITS);
    }

    static String encode(String kind, byte[] der) {
        String base64 = Base64.getMimeEncoder(64, new byte[] {'\n'}).encodeToString(der);
        return "-----BEGIN " + kind + "-----\n" + base64 + "\n-----END " + kind + "-----\n";
    }

    private static byte[] decode(Matcher block) {
        return Base64.getMimeDecoder().decode(block.group(2));
    }
}
