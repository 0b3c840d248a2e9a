/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.token;

import java.security.GeneralSecurityException;
import java.security.Key;
import java.security.MessageDigest;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;
import java.security.SignatureException;
import java.security.spec.MGF1ParameterSpec;
import java.security.spec.PSSParameterSpec;
import javax.crypto.Mac;
import org.jspecify.annotations.Nullable;

/**
 * The JWT signing algorithms, implemented with the JDK. The JWT library needs a further dependency for EdDSA and
 * rejects short secrets that etcd accepts.
 */
enum JwtAlgorithm {
    HS256(KeyType.SECRET, "HmacSHA256"),
    HS384(KeyType.SECRET, "HmacSHA384"),
    HS512(KeyType.SECRET, "HmacSHA512"),
    RS256(KeyType.RSA, "SHA256withRSA"),
    RS384(KeyType.RSA, "SHA384withRSA"),
    RS512(KeyType.RSA, "SHA512withRSA"),
    PS256(KeyType.RSA, "RSASSA-PSS", 256),
    PS384(KeyType.RSA, "RSASSA-PSS", 384),
    PS512(KeyType.RSA, "RSASSA-PSS", 512),
    ES256(KeyType.P256, "SHA256withECDSAinP1363Format"),
    ES384(KeyType.P384, "SHA384withECDSAinP1363Format"),
    ES512(KeyType.P521, "SHA512withECDSAinP1363Format"),
    EDDSA(KeyType.ED25519, "Ed25519");

    /** The type of key that an algorithm requires. */
    enum KeyType {
        SECRET("HMAC", 0, null),
        RSA("RSA", 0, null),
        P256("EC", 256, "2a8648ce3d030107"),
        P384("EC", 384, "2b81040022"),
        P521("EC", 521, "2b81040023"),
        ED25519("Ed25519", 0, null);

        final String keyAlgorithm;
        final int curveBits;
        final @Nullable String curveOid;

        KeyType(String keyAlgorithm, int curveBits, @Nullable String curveOid) {
            this.keyAlgorithm = keyAlgorithm;
            this.curveBits = curveBits;
            this.curveOid = curveOid;
        }
    }

    private final KeyType keyType;
    private final String jdkName;
    /** The digest size of a PSS signature; 0 for other algorithms. */
    private final int pssBits;

    JwtAlgorithm(KeyType keyType, String jdkName) {
        this(keyType, jdkName, 0);
    }

    JwtAlgorithm(KeyType keyType, String jdkName, int pssBits) {
        this.keyType = keyType;
        this.jdkName = jdkName;
        this.pssBits = pssBits;
    }

    /** Returns the algorithm with the given {@link #label}, or null. */
    static @Nullable JwtAlgorithm of(String label) {
        for (JwtAlgorithm algorithm : values()) {
            if (algorithm.label().equals(label)) {
                return algorithm;
            }
        }
        return null;
    }

    /** Returns the name used in token headers and in {@code --auth-token}. */
    String label() {
        return this == EDDSA ? "EdDSA" : name();
    }

    KeyType keyType() {
        return keyType;
    }

    byte[] sign(Key key, byte[] input) throws GeneralSecurityException {
        if (keyType == KeyType.SECRET) {
            Mac mac = Mac.getInstance(jdkName);
            mac.init(key);
            return mac.doFinal(input);
        }
        Signature signature = signature();
        signature.initSign((PrivateKey) key);
        signature.update(input);
        return signature.sign();
    }

    boolean verify(Key key, byte[] input, byte[] signatureBytes) throws GeneralSecurityException {
        if (keyType == KeyType.SECRET) {
            return MessageDigest.isEqual(sign(key, input), signatureBytes);
        }
        Signature signature = signature();
        signature.initVerify((PublicKey) key);
        signature.update(input);
        try {
            return signature.verify(signatureBytes);
        } catch (SignatureException e) {
            return false; // malformed signature
        }
    }

    private Signature signature() throws GeneralSecurityException {
        Signature signature = Signature.getInstance(jdkName);
        if (pssBits != 0) {
            String hash = "SHA-" + pssBits;
            signature.setParameter(new PSSParameterSpec(
                    hash, "MGF1", new MGF1ParameterSpec(hash), pssBits / Byte.SIZE, PSSParameterSpec.TRAILER_FIELD_BC));
        }
        return signature;
    }
}
