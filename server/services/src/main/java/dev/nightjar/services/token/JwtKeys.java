/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.token;

import dev.nightjar.base.UserInput;
import dev.nightjar.base.tls.Pem;
import dev.nightjar.base.tls.TlsFiles;
import dev.nightjar.config.ConfigException;
import dev.nightjar.services.token.JwtAlgorithm.KeyType;
import java.io.IOException;
import java.math.BigInteger;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.InvalidKeyException;
import java.security.Key;
import java.security.KeyFactory;
import java.security.KeyPairGenerator;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.SecureRandom;
import java.security.interfaces.ECKey;
import java.security.interfaces.ECPrivateKey;
import java.security.interfaces.EdECPrivateKey;
import java.security.interfaces.RSAPrivateCrtKey;
import java.security.spec.ECFieldFp;
import java.security.spec.ECParameterSpec;
import java.security.spec.ECPoint;
import java.security.spec.ECPublicKeySpec;
import java.security.spec.NamedParameterSpec;
import java.security.spec.RSAPublicKeySpec;
import java.util.Arrays;
import javax.crypto.KeyAgreement;
import javax.crypto.spec.SecretKeySpec;
import org.jspecify.annotations.Nullable;

/**
 * The JWT signing and verification keys, with the file contents they were parsed from. Immutable. Deliberately has no
 * {@code toString}, and its exceptions reveal no key material.
 */
final class JwtKeys {
    private static final byte[] NO_FILE = {};

    private static final byte[] PROBE = {1, 2, 3};

    private final JwtAlgorithm algorithm;
    private final byte[] publicFile;
    private final byte[] privateFile;
    private final @Nullable Key signingKey;
    private final Key verificationKey;

    private JwtKeys(JwtAlgorithm algorithm, byte[] publicFile, byte[] privateFile)
            throws ConfigException, GeneralSecurityException {
        this.algorithm = algorithm;
        this.publicFile = publicFile;
        this.privateFile = privateFile;
        boolean secret = algorithm.keyType() == JwtAlgorithm.KeyType.SECRET;
        if (privateFile.length == 0 && (secret || publicFile.length == 0)) {
            throw new ConfigException("auth: missing key data");
        }
        if (secret) {
            this.signingKey = new SecretKeySpec(privateFile, algorithm.name());
            this.verificationKey = signingKey;
            return;
        }
        PrivateKey privateKey = privateFile.length == 0 ? null : parsePrivateKey(algorithm.keyType(), privateFile);
        this.signingKey = privateKey;
        if (privateKey == null) {
            this.verificationKey = parsePublicKey(algorithm.keyType(), publicFile);
        } else if (publicFile.length == 0) {
            this.verificationKey = derivePublicKey(algorithm, privateKey);
        } else {
            PublicKey publicKey = parsePublicKey(algorithm.keyType(), publicFile);
            if (!isKeyPair(algorithm, privateKey, publicKey)) {
                throw new ConfigException("auth: public and private keys don't match");
            }
            this.verificationKey = publicKey;
        }
    }

    static JwtKeys read(JwtAlgorithm algorithm, @Nullable Path publicKey, @Nullable Path privateKey)
            throws IOException, ConfigException {
        return of(algorithm, read(publicKey), read(privateKey));
    }

    /** Reads the files again; returns this instance if their contents are unchanged. */
    JwtKeys reload(@Nullable Path publicKey, @Nullable Path privateKey) throws IOException, ConfigException {
        byte[] newPublic = read(publicKey);
        byte[] newPrivate = read(privateKey);
        boolean unchanged = Arrays.equals(newPublic, publicFile) && Arrays.equals(newPrivate, privateFile);
        return unchanged ? this : of(algorithm, newPublic, newPrivate);
    }

    private static JwtKeys of(JwtAlgorithm algorithm, byte[] publicFile, byte[] privateFile) throws ConfigException {
        try {
            return new JwtKeys(algorithm, publicFile, privateFile);
        } catch (GeneralSecurityException e) {
            throw new ConfigException("invalid key: Key must be a PEM encoded PKCS1 or PKCS8 key, in ASCII or UTF-8");
        }
    }

    private static byte[] read(@Nullable Path file) throws IOException, ConfigException {
        if (file == null) {
            return NO_FILE;
        }
        byte[] content;
        try {
            content = UserInput.bytes(file, TlsFiles.MAX_FILE_BYTES);
        } catch (UserInput.InvalidException e) {
            throw new ConfigException("the key file " + file + " is " + e.getMessage(), e);
        }
        if (content.length == 0) {
            throw new ConfigException("auth: missing key data"); // the file may be in the middle of an update
        }
        return content;
    }

    /** Returns whether a signing key is configured. */
    boolean canSign() {
        return signingKey != null;
    }

    byte[] sign(byte[] input) {
        if (signingKey == null) {
            throw new IllegalStateException("no signing key is configured");
        }
        try {
            return algorithm.sign(signingKey, input);
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("signing failed with a validated key", e);
        }
    }

    boolean verify(byte[] input, byte[] signature) {
        try {
            return algorithm.verify(verificationKey, input, signature);
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("verification failed with a validated key", e);
        }
    }

    static PrivateKey parsePrivateKey(KeyType keyType, byte[] pem) throws GeneralSecurityException {
        return (PrivateKey) checkType(keyType, Pem.privateKey(pem, keyType.curveOid));
    }

    static PublicKey parsePublicKey(KeyType keyType, byte[] pem) throws GeneralSecurityException {
        return (PublicKey) checkType(keyType, Pem.publicKey(pem));
    }

    private static Key checkType(KeyType keyType, Key key) throws GeneralSecurityException {
        if (key instanceof ECKey ec && ec.getParams().getOrder().bitLength() != keyType.curveBits) {
            throw new InvalidKeyException("wrong curve");
        }
        return KeyFactory.getInstance(keyType.keyAlgorithm).translateKey(key); // rejects keys of other algorithms
    }

    /** Derives the public key, because etcd accepts a private key alone. The JDK has no API for this. */
    static PublicKey derivePublicKey(JwtAlgorithm algorithm, PrivateKey key) throws GeneralSecurityException {
        return switch (key) {
            case RSAPrivateCrtKey rsa ->
                KeyFactory.getInstance("RSA")
                        .generatePublic(new RSAPublicKeySpec(rsa.getModulus(), rsa.getPublicExponent()));
            case ECPrivateKey ec -> deriveEcPublicKey(algorithm, ec);
            case EdECPrivateKey ed ->
                deriveEd25519PublicKey(
                        ed.getBytes().orElseThrow(() -> new InvalidKeyException("key is not extractable")));
            default -> throw new InvalidKeyException("cannot derive the public key");
        };
    }

    private static boolean isKeyPair(JwtAlgorithm algorithm, PrivateKey key, PublicKey candidate)
            throws GeneralSecurityException {
        return algorithm.verify(candidate, PROBE, algorithm.sign(key, PROBE));
    }

    /**
     * The public key is the private scalar times the generator. ECDH with the generator as the peer's key yields its x
     * coordinate; y is one of two square roots, and a test signature selects the right one.
     */
    private static PublicKey deriveEcPublicKey(JwtAlgorithm algorithm, ECPrivateKey key)
            throws GeneralSecurityException {
        ECParameterSpec curve = key.getParams();
        KeyFactory factory = KeyFactory.getInstance("EC");
        KeyAgreement agreement = KeyAgreement.getInstance("ECDH");
        agreement.init(key);
        agreement.doPhase(factory.generatePublic(new ECPublicKeySpec(curve.getGenerator(), curve)), true);
        BigInteger x = new BigInteger(1, agreement.generateSecret());

        BigInteger prime = ((ECFieldFp) curve.getCurve().getField()).getP();
        BigInteger square = x.pow(3)
                .add(curve.getCurve().getA().multiply(x))
                .add(curve.getCurve().getB())
                .mod(prime);
        // The primes of all three curves are 3 mod 4, so a square root is the power (p + 1) / 4.
        BigInteger y = square.modPow(prime.add(BigInteger.ONE).shiftRight(2), prime);
        PublicKey candidate = factory.generatePublic(new ECPublicKeySpec(new ECPoint(x, y), curve));
        return isKeyPair(algorithm, key, candidate)
                ? candidate
                : factory.generatePublic(new ECPublicKeySpec(new ECPoint(x, prime.subtract(y)), curve));
    }

    /** An Ed25519 private key is the seed of its pair, so replaying it as the random source regenerates the pair. */
    private static PublicKey deriveEd25519PublicKey(byte[] seed) throws GeneralSecurityException {
        KeyPairGenerator generator = KeyPairGenerator.getInstance("Ed25519");
        generator.initialize(NamedParameterSpec.ED25519, new SecureRandom() {
            @Override
            public void nextBytes(byte[] bytes) {
                System.arraycopy(seed, 0, bytes, 0, bytes.length);
            }
        });
        return generator.generateKeyPair().getPublic();
    }
}
