/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.base.tls;

import java.math.BigInteger;
import java.net.Socket;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.Principal;
import java.security.PrivateKey;
import java.security.Signature;
import java.security.cert.X509Certificate;
import java.security.interfaces.RSAPrivateCrtKey;
import java.security.interfaces.RSAPublicKey;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.X509ExtendedKeyManager;
import org.jspecify.annotations.Nullable;

/**
 * A private key and the certificates that are sent with it. Immutable.
 *
 * <p>Like etcd, this key manager sends the certificates as they are in the file, whichever CAs the other side asks for.
 * The JDK's key managers need a key store, which rejects a chain that is out of order or has duplicates or unrelated
 * certificates.
 */
public final class KeyMaterial extends X509ExtendedKeyManager {
    private static final String ALIAS = "key";

    private final PrivateKey key;
    private final List<X509Certificate> chain;

    private KeyMaterial(PrivateKey key, List<X509Certificate> chain) {
        this.key = key;
        this.chain = chain;
    }

    /**
     * Loads two PEM files, which may be the same file.
     *
     * @throws TlsFilesException if a file is missing or invalid, or the key does not belong to the first certificate
     */
    public static KeyMaterial load(Path certificateFile, Path keyFile) throws TlsFilesException {
        List<X509Certificate> chain = TlsFiles.certificates(certificateFile);
        PrivateKey key = TlsFiles.privateKey(keyFile);
        if (!belongsTo(key, chain.get(0))) {
            boolean isLater = chain.stream().skip(1).anyMatch(certificate -> belongsTo(key, certificate));
            throw new TlsFilesException("tls: private key does not match public key"
                    + (isLater ? "; move the key's certificate to the start of " + certificateFile : ""));
        }
        return new KeyMaterial(key, chain);
    }

    /** Signs and verifies sample data if the private key does not contain the public one; the JDK cannot derive it. */
    private static boolean belongsTo(PrivateKey key, X509Certificate certificate) {
        if (key instanceof RSAPrivateCrtKey rsa && certificate.getPublicKey() instanceof RSAPublicKey publicKey) {
            return belongsTo(rsa, publicKey);
        }
        try {
            Signature signature = Signature.getInstance(
                    switch (key.getAlgorithm()) {
                        case "RSA" -> "SHA256withRSA";
                        case "EC" -> "SHA256withECDSA";
                        default -> "EdDSA";
                    });
            byte[] sample = certificate.getSignature();
            signature.initSign(key);
            signature.update(sample);
            byte[] signed = signature.sign();
            signature.initVerify(certificate.getPublicKey());
            signature.update(sample);
            return signature.verify(signed);
        } catch (GeneralSecurityException e) {
            return false;
        }
    }

    /** Checks the numbers that signing uses. An actual signature costs a new JVM a third of a second of CPU time. */
    private static boolean belongsTo(RSAPrivateCrtKey key, RSAPublicKey publicKey) {
        BigInteger p = key.getPrimeP();
        BigInteger q = key.getPrimeQ();
        BigInteger e = publicKey.getPublicExponent();
        return key.getModulus().equals(publicKey.getModulus())
                && key.getPublicExponent().equals(e)
                && p.multiply(q).equals(key.getModulus())
                && areInverses(e, key.getPrimeExponentP(), p.subtract(BigInteger.ONE))
                && areInverses(e, key.getPrimeExponentQ(), q.subtract(BigInteger.ONE))
                && areInverses(q, key.getCrtCoefficient(), p);
    }

    private static boolean areInverses(BigInteger a, BigInteger b, BigInteger modulus) {
        return modulus.signum() > 0 && a.multiply(b).mod(modulus).equals(BigInteger.ONE);
    }

    /** Returns the certificate of the key. */
    public X509Certificate certificate() {
        return chain.get(0);
    }

    private @Nullable String aliasFor(String... keyTypes) {
        return Arrays.asList(keyTypes).contains(key.getAlgorithm()) ? ALIAS : null;
    }

    @Override
    public @Nullable String chooseClientAlias(String[] keyTypes, Principal[] issuers, Socket socket) {
        return aliasFor(keyTypes);
    }

    @Override
    public @Nullable String chooseEngineClientAlias(String[] keyTypes, Principal[] issuers, SSLEngine engine) {
        return aliasFor(keyTypes);
    }

    @Override
    public @Nullable String chooseServerAlias(String keyType, Principal[] issuers, Socket socket) {
        return aliasFor(keyType);
    }

    @Override
    public @Nullable String chooseEngineServerAlias(String keyType, Principal[] issuers, SSLEngine engine) {
        return aliasFor(keyType);
    }

    @Override
    public String[] getClientAliases(String keyType, Principal[] issuers) {
        return Stream.ofNullable(aliasFor(keyType)).toArray(String[]::new);
    }

    @Override
    public String[] getServerAliases(String keyType, Principal[] issuers) {
        return getClientAliases(keyType, issuers);
    }

    @Override
    public X509Certificate[] getCertificateChain(String alias) {
        return chain.toArray(X509Certificate[]::new);
    }

    @Override
    public PrivateKey getPrivateKey(String alias) {
        return key;
    }
}
