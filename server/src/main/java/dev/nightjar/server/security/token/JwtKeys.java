/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.security.token;

import dev.nightjar.server.config.ConfigException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.Key;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.util.Arrays;
import javax.crypto.spec.SecretKeySpec;
import org.jspecify.annotations.Nullable;

/** The keys of one moment, and the files they were read from. Immutable; has no {@code toString} on purpose. */
final class JwtKeys {
    private static final byte[] NO_FILE = {};

    private final JwtAlgorithm algorithm;
    private final byte[] publicFile;
    private final byte[] privateFile;
    private final @Nullable Key signing;
    private final Key verifying;

    private JwtKeys(JwtAlgorithm algorithm, byte[] publicFile, byte[] privateFile)
            throws ConfigException, GeneralSecurityException {
        this.algorithm = algorithm;
        this.publicFile = publicFile;
        this.privateFile = privateFile;
        boolean secret = algorithm.family() == JwtAlgorithm.Family.SECRET;
        if (privateFile.length == 0 && (secret || publicFile.length == 0)) {
            throw new ConfigException("auth: missing key data");
        }
        if (secret) {
            this.signing = new SecretKeySpec(privateFile, algorithm.name());
            this.verifying = signing;
            return;
        }
        PrivateKey own = privateFile.length == 0 ? null : PemKeys.privateKey(algorithm.family(), privateFile);
        this.signing = own;
        if (own == null) {
            this.verifying = PemKeys.publicKey(algorithm.family(), publicFile);
        } else if (publicFile.length == 0) {
            this.verifying = PublicHalf.of(algorithm, own);
        } else {
            PublicKey given = PemKeys.publicKey(algorithm.family(), publicFile);
            if (!PublicHalf.matches(algorithm, own, given)) {
                throw new ConfigException("auth: public and private keys don't match");
            }
            this.verifying = given;
        }
    }

    /** Reads the files that the settings name. The exceptions tell nothing of what is in them. */
    static JwtKeys read(JwtSettings settings) throws IOException, ConfigException {
        return of(settings.algorithm(), read(settings.publicKey()), read(settings.privateKey()));
    }

    /** Reads the files again; the same if nothing has changed. */
    JwtKeys readAgain(JwtSettings settings) throws IOException, ConfigException {
        byte[] newPublic = read(settings.publicKey());
        byte[] newPrivate = read(settings.privateKey());
        boolean same = Arrays.equals(newPublic, publicFile) && Arrays.equals(newPrivate, privateFile);
        return same ? this : of(settings.algorithm(), newPublic, newPrivate);
    }

    private static JwtKeys of(JwtAlgorithm algorithm, byte[] publicFile, byte[] privateFile) throws ConfigException {
        try {
            return new JwtKeys(algorithm, publicFile, privateFile);
        } catch (GeneralSecurityException e) {
            throw new ConfigException("invalid key: Key must be a PEM encoded PKCS1 or PKCS8 key");
        }
    }

    private static byte[] read(@Nullable Path file) throws IOException, ConfigException {
        if (file == null) {
            return NO_FILE;
        }
        byte[] content = Files.readAllBytes(file);
        if (content.length == 0) {
            throw new ConfigException("auth: missing key data"); // perhaps it is being written
        }
        return content;
    }

    /** Whether tokens can be given out. */
    boolean canSign() {
        return signing != null;
    }

    byte[] sign(byte[] input) {
        if (signing == null) {
            throw new IllegalStateException("there is no private key");
        }
        try {
            return algorithm.sign(signing, input);
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("the key was tried when it was read", e);
        }
    }

    boolean verify(byte[] input, byte[] signature) {
        try {
            return algorithm.verify(verifying, input, signature);
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("the key was made for this algorithm", e);
        }
    }
}
