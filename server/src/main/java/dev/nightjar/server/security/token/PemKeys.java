/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.security.token;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.nightjar.server.security.tls.TlsDer;
import dev.nightjar.server.security.token.JwtAlgorithm.Family;
import java.io.ByteArrayInputStream;
import java.security.GeneralSecurityException;
import java.security.InvalidKeyException;
import java.security.Key;
import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.cert.CertificateFactory;
import java.security.interfaces.ECKey;
import java.security.spec.PKCS8EncodedKeySpec;
import java.security.spec.X509EncodedKeySpec;
import java.util.Base64;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Reads the keys of JWT in PEM form. Stateless.
 *
 * <p>The JDK takes private keys in PKCS #8 only. The older forms, which OpenSSL still writes, hold the same but for the
 * kind of key, which is put before them here. That comes from the chosen algorithm, where {@code TlsPem} has to find
 * out.
 */
final class PemKeys {
    private static final Pattern BLOCK = Pattern.compile(
            "-----BEGIN ((?:RSA |EC )?PRIVATE KEY|PUBLIC KEY|CERTIFICATE)-----([^-]+)-----END \\1-----");

    private PemKeys() {}

    static PrivateKey privateKey(Family family, byte[] file) throws GeneralSecurityException {
        Matcher block = BLOCK.matcher(new String(file, ISO_8859_1));
        while (block.find()) {
            byte[] content = decode(block.group(2));
            byte[] encoded = switch (block.group(1)) {
                case "PRIVATE KEY" -> content;
                case "RSA PRIVATE KEY", "EC PRIVATE KEY" -> TlsDer.pkcs8(kind(family), content);
                default -> null;
            };
            if (encoded != null) {
                return fitting(family, factory(family).generatePrivate(new PKCS8EncodedKeySpec(encoded)));
            }
        }
        throw new InvalidKeyException("no private key");
    }

    /** A public key or that of a certificate. */
    static PublicKey publicKey(Family family, byte[] file) throws GeneralSecurityException {
        Matcher block = BLOCK.matcher(new String(file, ISO_8859_1));
        while (block.find()) {
            byte[] content = decode(block.group(2));
            if (block.group(1).equals("PUBLIC KEY")) {
                return fitting(family, factory(family).generatePublic(new X509EncodedKeySpec(content)));
            }
            if (block.group(1).equals("CERTIFICATE")) {
                PublicKey certified = CertificateFactory.getInstance("X.509")
                        .generateCertificate(new ByteArrayInputStream(content))
                        .getPublicKey();
                return fitting(family, (PublicKey) factory(family).translateKey(certified));
            }
        }
        throw new InvalidKeyException("no public key");
    }

    private static byte[] decode(String base64) throws InvalidKeyException {
        try {
            return Base64.getMimeDecoder().decode(base64);
        } catch (IllegalArgumentException e) {
            throw new InvalidKeyException("not base64");
        }
    }

    private static KeyFactory factory(Family family) throws GeneralSecurityException {
        return KeyFactory.getInstance(
                switch (family) {
                    case RSA -> "RSA";
                    case P256, P384, P521 -> "EC";
                    case ED25519 -> "Ed25519";
                    case SECRET -> throw new IllegalArgumentException("a secret has no form");
                });
    }

    private static <K extends Key> K fitting(Family family, K key) throws InvalidKeyException {
        int bits = switch (family) {
            case P256 -> 256;
            case P384 -> 384;
            case P521 -> 521;
            case SECRET, RSA, ED25519 -> 0;
        };
        if (key instanceof ECKey curve && curve.getParams().getOrder().bitLength() != bits) {
            throw new InvalidKeyException("on another curve");
        }
        return key;
    }

    /** What PKCS #8 says of a kind of key. */
    private static byte[] kind(Family family) throws InvalidKeyException {
        return switch (family) {
            case RSA -> TlsDer.sequence(TlsDer.RSA, TlsDer.NULL);
            case P256 -> TlsDer.sequence(TlsDer.EC, TlsDer.identifier("2a8648ce3d030107"));
            case P384 -> TlsDer.sequence(TlsDer.EC, TlsDer.identifier("2b81040022"));
            case P521 -> TlsDer.sequence(TlsDer.EC, TlsDer.identifier("2b81040023"));
            case ED25519, SECRET -> throw new InvalidKeyException("another kind of key");
        };
    }
}
