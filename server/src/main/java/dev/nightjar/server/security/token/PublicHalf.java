/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.security.token;

import java.math.BigInteger;
import java.security.GeneralSecurityException;
import java.security.InvalidKeyException;
import java.security.KeyFactory;
import java.security.KeyPairGenerator;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.SecureRandom;
import java.security.interfaces.ECPrivateKey;
import java.security.interfaces.EdECPrivateKey;
import java.security.interfaces.RSAPrivateCrtKey;
import java.security.spec.ECFieldFp;
import java.security.spec.ECParameterSpec;
import java.security.spec.ECPoint;
import java.security.spec.ECPublicKeySpec;
import java.security.spec.NamedParameterSpec;
import java.security.spec.RSAPublicKeySpec;
import javax.crypto.KeyAgreement;

/**
 * Finds the public key that belongs to a private one, as etcd needs no more than that. The JDK has no call for it, so
 * it is led to work it out:
 *
 * <ul>
 * <li>On a curve the public key is the private number times a base point. To agree on a secret with somebody whose key
 * is the base point gives x of that; y is one of two square roots, and a signature tells which. <li>An Ed25519 pair is
 * made of 32 random bytes. They are the private key.
 * </ul>
 */
final class PublicHalf {
    private static final byte[] PROBE = {1, 2, 3};

    private PublicHalf() {}

    static PublicKey of(JwtAlgorithm algorithm, PrivateKey key) throws GeneralSecurityException {
        return switch (key) {
            case RSAPrivateCrtKey rsa ->
                KeyFactory.getInstance("RSA")
                        .generatePublic(new RSAPublicKeySpec(rsa.getModulus(), rsa.getPublicExponent()));
            case ECPrivateKey onCurve -> ofCurve(algorithm, onCurve);
            case EdECPrivateKey edwards ->
                ofEdwards(edwards.getBytes().orElseThrow(() -> new InvalidKeyException("no bytes")));
            default -> throw new InvalidKeyException("the public key has to be given as well");
        };
    }

    /** Whether the keys belong together. */
    static boolean matches(JwtAlgorithm algorithm, PrivateKey key, PublicKey candidate)
            throws GeneralSecurityException {
        return algorithm.verify(candidate, PROBE, algorithm.sign(key, PROBE));
    }

    private static PublicKey ofCurve(JwtAlgorithm algorithm, ECPrivateKey key) throws GeneralSecurityException {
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
        // The primes of all three curves leave 3 when divided by 4, which makes the root this easy.
        BigInteger y = square.modPow(prime.add(BigInteger.ONE).shiftRight(2), prime);
        PublicKey one = factory.generatePublic(new ECPublicKeySpec(new ECPoint(x, y), curve));
        return matches(algorithm, key, one)
                ? one
                : factory.generatePublic(new ECPublicKeySpec(new ECPoint(x, prime.subtract(y)), curve));
    }

    private static PublicKey ofEdwards(byte[] seed) throws GeneralSecurityException {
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
