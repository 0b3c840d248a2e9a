/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.base.tls;

import dev.nightjar.base.UserInput;
import java.io.ByteArrayInputStream;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.InvalidKeyException;
import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.spec.PKCS8EncodedKeySpec;
import java.security.spec.X509EncodedKeySpec;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Reads and writes certificates and keys in PEM format. Text outside the blocks and blocks of other types are ignored.
 *
 * <p>The JDK reads only PKCS #8 private keys ({@code PRIVATE KEY}). OpenSSL, cfssl and kubeadm also write PKCS #1
 * ({@code RSA PRIVATE KEY}) and SEC 1 ({@code EC PRIVATE KEY}), which this class wraps in a PKCS #8 envelope. As in Go,
 * the content determines the format, because some tools write the wrong label.
 */
public final class Pem {
    /** A label, optional {@code Name: value} headers, and the content. */
    private static final Pattern BLOCK =
            Pattern.compile("-----BEGIN ([A-Z0-9 ]+)-----\\s*+(?:[\\w-]+:.*\\s*)*+([^-]+)-----END \\1-----");

    private static final List<String> KEY_ALGORITHMS = List.of("RSA", "EC", "EdDSA");
    private static final byte[] RSA_OID = Der.oid("2a864886f70d010101");
    private static final byte[] EC_OID = Der.oid("2a8648ce3d0201");

    private record Block(String label, String base64) {
        byte[] der() {
            return Base64.getMimeDecoder().decode(base64);
        }
    }

    private interface KeyParser<K> {
        K parse(KeyFactory factory) throws GeneralSecurityException;
    }

    private Pem() {}

    /** Returns all certificates; throws if there are none. */
    public static List<X509Certificate> certificates(byte[] pem) throws GeneralSecurityException {
        List<X509Certificate> certificates = new ArrayList<>();
        for (Block block : blocks(pem)) {
            if (block.label().equals("CERTIFICATE")) {
                certificates.add(certificate(block));
            }
        }
        if (certificates.isEmpty()) {
            throw new CertificateException(notFound("PEM certificate", pem));
        }
        return certificates;
    }

    /**
     * Returns the first private key.
     *
     * @param defaultCurveOid the curve to assume if a SEC 1 key names none, as the OID's bytes in hexadecimal; null to
     *     reject such a key
     */
    public static PrivateKey privateKey(byte[] pem, @Nullable String defaultCurveOid) throws GeneralSecurityException {
        for (Block block : blocks(pem)) {
            if (block.label().endsWith("PRIVATE KEY") && !block.label().startsWith("ENCRYPTED")) {
                try {
                    var spec = new PKCS8EncodedKeySpec(toPkcs8(block, defaultCurveOid));
                    return parseKey(factory -> factory.generatePrivate(spec));
                } catch (GeneralSecurityException | RuntimeException e) {
                    throw new InvalidKeyException("malformed or encrypted private key: " + e.getMessage(), e);
                }
            }
        }
        throw new InvalidKeyException(notFound("unencrypted PEM private key", pem));
    }

    /** Returns the key of the first public key or certificate block. */
    public static PublicKey publicKey(byte[] pem) throws GeneralSecurityException {
        for (Block block : blocks(pem)) {
            if (block.label().equals("CERTIFICATE")) {
                return certificate(block).getPublicKey();
            }
            if (block.label().equals("PUBLIC KEY")) {
                try {
                    var spec = new X509EncodedKeySpec(block.der());
                    return parseKey(factory -> factory.generatePublic(spec));
                } catch (IllegalArgumentException e) {
                    throw new InvalidKeyException("malformed public key: " + e.getMessage(), e);
                }
            }
        }
        throw new InvalidKeyException(notFound("PEM public key", pem));
    }

    public static String encode(String label, byte[] der) {
        String base64 = Base64.getMimeEncoder(64, new byte[] {'\n'}).encodeToString(der);
        return "-----BEGIN " + label + "-----\n" + base64 + "\n-----END " + label + "-----\n";
    }

    private static String notFound(String block, byte[] pem) {
        try {
            UserInput.text(pem);
            return "no " + block + " found";
        } catch (UserInput.InvalidException e) {
            return "no " + block + " found: the file is " + e.getMessage() + ". If it is DER, convert it to PEM";
        }
    }

    private static List<Block> blocks(byte[] pem) {
        return BLOCK.matcher(new String(pem, StandardCharsets.ISO_8859_1))
                .results()
                .map(match -> new Block(match.group(1), match.group(2)))
                .toList();
    }

    private static X509Certificate certificate(Block block) throws CertificateException {
        try {
            return (X509Certificate)
                    CertificateFactory.getInstance("X.509").generateCertificate(new ByteArrayInputStream(block.der()));
        } catch (CertificateException | IllegalArgumentException e) {
            throw new CertificateException("malformed certificate: " + e.getMessage(), e);
        }
    }

    /** Tries each supported algorithm, because the JDK cannot select one from the encoding. */
    private static <K> K parseKey(KeyParser<K> parser) throws GeneralSecurityException {
        GeneralSecurityException failure = null;
        for (String algorithm : KEY_ALGORITHMS) {
            try {
                return parser.parse(KeyFactory.getInstance(algorithm));
            } catch (GeneralSecurityException e) {
                failure = e;
            }
        }
        throw new InvalidKeyException("not an RSA, EC or EdDSA key", failure);
    }

    private static byte[] toPkcs8(Block block, @Nullable String defaultCurveOid) {
        byte[] key = block.der();
        // All three formats start with a version, and differ in the type of the next element.
        return switch (Der.parse(key).children().get(1).tag()) {
            case Der.INTEGER -> pkcs8(Der.sequence(RSA_OID, Der.NULL), key);
            case Der.OCTET_STRING -> pkcs8(Der.sequence(EC_OID, curve(key, defaultCurveOid)), key);
            default -> key;
        };
    }

    private static byte[] pkcs8(byte[] algorithm, byte[] key) {
        return Der.sequence(Der.integer(BigInteger.ZERO), algorithm, Der.value(Der.OCTET_STRING, key));
    }

    /** Returns the encoded curve OID of a SEC 1 key, where it is the optional element {@code [0]}. */
    private static byte[] curve(byte[] key, @Nullable String defaultCurveOid) {
        return Der.parse(key).children().stream()
                .filter(element -> element.tag() == Der.CONTEXT_TAG)
                .map(Der.Element::contents)
                .findFirst()
                .or(() -> Optional.ofNullable(defaultCurveOid).map(Der::oid))
                .orElseThrow(() -> new IllegalArgumentException("the key names no curve"));
    }
}
