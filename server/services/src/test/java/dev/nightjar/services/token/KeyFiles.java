/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.token;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.nightjar.services.token.JwtAlgorithm.KeyType;
import java.io.IOException;
import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.spec.ECGenParameterSpec;
import java.util.Arrays;
import java.util.Base64;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** Writes key files for the options of {@code --auth-token}. */
final class KeyFiles {
    private static final Map<KeyType, KeyPair> PAIRS = new ConcurrentHashMap<>();
    static final String SECRET = "not long";

    private final Path directory;

    KeyFiles(Path directory) {
        this.directory = directory;
    }

    /** Returns a key pair shared by all tests, because generating RSA keys is slow. */
    static KeyPair pair(KeyType keyType) {
        return PAIRS.computeIfAbsent(keyType, KeyFiles::newPair);
    }

    static KeyPair newPair(KeyType keyType) {
        try {
            KeyPairGenerator generator = KeyPairGenerator.getInstance(
                    switch (keyType) {
                        case RSA -> "RSA";
                        case P256, P384, P521 -> "EC";
                        case ED25519 -> "Ed25519";
                        case SECRET -> throw new IllegalArgumentException("a secret has no key pair");
                    });
            switch (keyType) {
                case P256 -> generator.initialize(new ECGenParameterSpec("secp256r1"));
                case P384 -> generator.initialize(new ECGenParameterSpec("secp384r1"));
                case P521 -> generator.initialize(new ECGenParameterSpec("secp521r1"));
                case RSA -> generator.initialize(2048); // the default size takes seconds
                case ED25519, SECRET -> {}
            }
            return generator.generateKeyPair();
        } catch (GeneralSecurityException e) {
            throw new AssertionError(e);
        }
    }

    /** Writes the signing key for an algorithm and returns the value for {@code --auth-token}. */
    String forSigning(JwtAlgorithm algorithm) throws IOException {
        Path file = algorithm.keyType() == KeyType.SECRET
                ? write("priv-key", SECRET.getBytes(ISO_8859_1))
                : write(
                        "priv-key",
                        "PRIVATE KEY",
                        pair(algorithm.keyType()).getPrivate().getEncoded());
        return "jwt,sign-method=" + algorithm.label() + ",priv-key=" + file;
    }

    Path write(String name, String label, byte[] content) throws IOException {
        return write(name, pem(label, content).getBytes(ISO_8859_1));
    }

    Path write(String name, byte[] content) throws IOException {
        return Files.write(directory.resolve(name), content);
    }

    static String pem(String label, byte[] content) {
        return "-----BEGIN " + label + "-----\n"
                + Base64.getMimeEncoder(64, new byte[] {'\n'}).encodeToString(content) + "\n-----END " + label
                + "-----\n";
    }

    /** Extracts the PKCS #1 or SEC 1 key from a PKCS #8 encoding: the first inner sequence that extends to the end. */
    static byte[] inner(byte[] encoded) {
        for (int start = 1; start < encoded.length; start++) {
            int first = encoded[start + 1] & 0xff;
            int lengthBytes = first < 0x80 ? 0 : first - 0x80;
            if (encoded[start] == 0x30 && lengthBytes <= 2) {
                int content = start + 2 + lengthBytes;
                int length = lengthBytes == 0 ? first : new BigInteger(1, encoded, start + 2, lengthBytes).intValue();
                if (content + length == encoded.length) {
                    return Arrays.copyOfRange(encoded, start, encoded.length);
                }
            }
        }
        throw new AssertionError("no inner key found");
    }
}
