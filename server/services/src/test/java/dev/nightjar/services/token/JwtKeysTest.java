/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.token;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.services.token.JwtAlgorithm.KeyType;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyStore;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

@Tag("full")
class JwtKeysTest {
    private static byte[] pem(String label, byte[] content) {
        return KeyFiles.pem(label, content).getBytes(ISO_8859_1);
    }

    @ParameterizedTest
    @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "SECRET")
    void private_and_public_keys_are_parsed(KeyType keyType) throws GeneralSecurityException {
        KeyPair pair = KeyFiles.pair(keyType);
        assertThat(JwtKeys.parsePrivateKey(
                        keyType, pem("PRIVATE KEY", pair.getPrivate().getEncoded())))
                .isEqualTo(pair.getPrivate());
        assertThat(JwtKeys.parsePublicKey(
                        keyType, pem("PUBLIC KEY", pair.getPublic().getEncoded())))
                .isEqualTo(pair.getPublic());
    }

    @ParameterizedTest
    @EnumSource(names = {"RSA", "P256", "P384", "P521"})
    void pkcs1_and_sec1_private_keys_are_parsed(KeyType keyType) throws GeneralSecurityException {
        KeyPair pair = KeyFiles.pair(keyType);
        byte[] inner = KeyFiles.inner(pair.getPrivate().getEncoded());
        String label = keyType == KeyType.RSA ? "RSA PRIVATE KEY" : "EC PRIVATE KEY";
        byte[] file = ("-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n"
                        + KeyFiles.pem(label, inner))
                .getBytes(ISO_8859_1);
        assertThat(JwtKeys.parsePrivateKey(keyType, file)).isEqualTo(pair.getPrivate());
    }

    @ParameterizedTest
    @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "SECRET")
    void public_key_is_derived_from_the_private_key(KeyType keyType) throws GeneralSecurityException {
        JwtAlgorithm algorithm = switch (keyType) {
            case RSA -> JwtAlgorithm.PS256;
            case P256 -> JwtAlgorithm.ES256;
            case P384 -> JwtAlgorithm.ES384;
            case P521 -> JwtAlgorithm.ES512;
            case ED25519 -> JwtAlgorithm.EDDSA;
            case SECRET -> throw new AssertionError();
        };
        // Ten keys exercise both square roots, each of which is correct for half of the keys.
        for (int i = 0; i < (keyType == KeyType.RSA ? 1 : 10); i++) {
            KeyPair pair = keyType == KeyType.RSA ? KeyFiles.pair(keyType) : KeyFiles.newPair(keyType);
            assertThat(JwtKeys.derivePublicKey(algorithm, pair.getPrivate())).isEqualTo(pair.getPublic());
        }
    }

    @Test
    void public_key_is_read_from_a_certificate(@TempDir Path directory)
            throws IOException, InterruptedException, GeneralSecurityException {
        Path file = directory.resolve("store.p12");
        Process keytool = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "keytool")
                                .toString(),
                        "-genkeypair",
                        "-keyalg",
                        "EC",
                        "-groupname",
                        "secp256r1",
                        "-dname",
                        "CN=u",
                        "-alias",
                        "a",
                        "-storetype",
                        "PKCS12",
                        "-storepass",
                        "changeit",
                        "-keystore",
                        file.toString())
                .redirectErrorStream(true)
                .redirectOutput(directory.resolve("log").toFile())
                .start();
        assertThat(keytool.waitFor()).isZero();
        KeyStore store = KeyStore.getInstance("PKCS12");
        try (InputStream in = Files.newInputStream(file)) {
            store.load(in, "changeit".toCharArray());
        }
        var certificate = store.getCertificate("a");
        assertThat(JwtKeys.parsePublicKey(KeyType.P256, pem("CERTIFICATE", certificate.getEncoded())))
                .isEqualTo(certificate.getPublicKey());
    }

    @Test
    void key_of_the_wrong_type_is_rejected() {
        KeyPair pair = KeyFiles.pair(KeyType.P256);
        byte[] privateKey = pem("PRIVATE KEY", pair.getPrivate().getEncoded());
        byte[] publicKey = pem("PUBLIC KEY", pair.getPublic().getEncoded());
        assertThatThrownBy(() -> JwtKeys.parsePrivateKey(KeyType.P384, privateKey))
                .isInstanceOf(GeneralSecurityException.class);
        assertThatThrownBy(() -> JwtKeys.parsePrivateKey(KeyType.RSA, privateKey))
                .isInstanceOf(GeneralSecurityException.class);
        assertThatThrownBy(() -> JwtKeys.parsePrivateKey(KeyType.P256, publicKey))
                .isInstanceOf(GeneralSecurityException.class);
        assertThatThrownBy(() -> JwtKeys.parsePublicKey(KeyType.P384, publicKey))
                .isInstanceOf(GeneralSecurityException.class);
        assertThatThrownBy(() -> JwtKeys.parsePublicKey(KeyType.P256, privateKey))
                .isInstanceOf(GeneralSecurityException.class);
        assertThatThrownBy(() -> JwtKeys.parsePublicKey(KeyType.P256, "text".getBytes(ISO_8859_1)))
                .isInstanceOf(GeneralSecurityException.class);
    }
}
