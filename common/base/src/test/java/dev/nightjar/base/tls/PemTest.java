/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.base.tls;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.InvalidKeyException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.PrivateKey;
import java.security.interfaces.ECPrivateKey;
import java.security.interfaces.RSAPrivateCrtKey;
import java.security.spec.ECGenParameterSpec;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class PemTest {
    private static KeyPair ecKeyPair(String curve) throws Exception {
        KeyPairGenerator generator = KeyPairGenerator.getInstance("EC");
        generator.initialize(new ECGenParameterSpec(curve));
        return generator.generateKeyPair();
    }

    private static PrivateKey read(String label, byte[] key) throws GeneralSecurityException {
        String pem = "leading text\n" + Pem.encode(label, key) + "trailing text";
        return Pem.privateKey(pem.getBytes(StandardCharsets.US_ASCII), null);
    }

    private static PrivateKey generateKey(String algorithm) throws Exception {
        KeyPairGenerator generator = KeyPairGenerator.getInstance(algorithm);
        if (algorithm.equals("RSA")) {
            generator.initialize(1024); // the default size takes seconds
        }
        return generator.generateKeyPair().getPrivate();
    }

    @Test
    void pkcs8_key_is_parsed() throws Exception {
        for (String algorithm : new String[] {"RSA", "EC", "Ed25519"}) {
            PrivateKey key = generateKey(algorithm);
            assertThat(read("PRIVATE KEY", key.getEncoded())).isEqualTo(key);
            assertThat(read("EC PRIVATE KEY", key.getEncoded())).isEqualTo(key);
        }
    }

    @Test
    void pkcs1_rsa_key_is_parsed() throws Exception {
        var key = (RSAPrivateCrtKey) generateKey("RSA");
        byte[] encoded = Der.sequence(
                Der.integer(BigInteger.ZERO),
                Der.integer(key.getModulus()),
                Der.integer(key.getPublicExponent()),
                Der.integer(key.getPrivateExponent()),
                Der.integer(key.getPrimeP()),
                Der.integer(key.getPrimeQ()),
                Der.integer(key.getPrimeExponentP()),
                Der.integer(key.getPrimeExponentQ()),
                Der.integer(key.getCrtCoefficient()));
        assertThat(read("RSA PRIVATE KEY", encoded)).isEqualTo(key);
        assertThat(read("PRIVATE KEY", encoded)).isEqualTo(key);
    }

    @ParameterizedTest
    @CsvSource({"secp256r1, 2a8648ce3d030107, 32", "secp384r1, 2b81040022, 48", "secp521r1, 2b81040023, 66"})
    void sec1_ec_key_is_parsed(String curve, String identifier, int bytes) throws Exception {
        KeyPair pair = ecKeyPair(curve);
        BigInteger secret = ((ECPrivateKey) pair.getPrivate()).getS();
        byte[] number = new byte[bytes];
        byte[] shortest = secret.toByteArray();
        int zeros = shortest.length > bytes ? 1 : 0;
        System.arraycopy(shortest, zeros, number, bytes - shortest.length + zeros, shortest.length - zeros);
        byte[] encoded = Der.sequence(
                Der.integer(BigInteger.ONE),
                Der.value(Der.OCTET_STRING, number),
                Der.value(Der.CONTEXT_TAG, Der.oid(identifier)));
        assertThat(((ECPrivateKey) read("EC PRIVATE KEY", encoded)).getS()).isEqualTo(secret);
    }

    @Test
    void malformed_or_missing_key_is_rejected() {
        assertThatThrownBy(() -> read("EC PRIVATE KEY", new byte[] {0x30, 3, 2, 1}))
                .isInstanceOf(InvalidKeyException.class)
                .hasMessageStartingWith("malformed or encrypted private key");
        assertThatThrownBy(() -> read("CERTIFICATE", new byte[] {0x30, 0}))
                .isInstanceOf(InvalidKeyException.class)
                .hasMessageStartingWith("no unencrypted PEM private key");
    }

    @Test
    void parameters_headers_and_carriage_returns_are_ignored() throws Exception {
        PrivateKey key = ecKeyPair("secp256r1").getPrivate();
        String pem = Pem.encode("EC PARAMETERS", Der.oid("2a8648ce3d030107"))
                + Pem.encode("PRIVATE KEY", key.getEncoded()).replaceFirst("\n", "\nCreated-By: some-tool\n\n");
        byte[] bytes = pem.replace("\n", "\r\n").getBytes(StandardCharsets.US_ASCII);
        assertThat(Pem.privateKey(bytes, null)).isEqualTo(key);
    }

    @Test
    void file_in_another_encoding_is_named_as_the_cause() {
        byte[] pem = Pem.encode("CERTIFICATE", new byte[1]).getBytes(StandardCharsets.UTF_16);

        assertThatThrownBy(() -> Pem.certificates(pem)).hasMessageContaining("not UTF-8 text");
        assertThatThrownBy(() -> Pem.privateKey(pem, null)).hasMessageContaining("not UTF-8 text");
    }
}
