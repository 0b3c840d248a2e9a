/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.network.tls;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.base.tls.AlternativeNames;
import dev.nightjar.base.tls.KeyMaterial;
import dev.nightjar.base.tls.Pem;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class SelfSignedCertificatesTest {
    private static final Instant NOW = Instant.parse("2026-12-01T10:20:30Z");

    @TempDir
    Path directory;

    private static X509Certificate read(SelfSignedCertificates.CertificateFiles pair) throws Exception {
        return Pem.certificates(Files.readAllBytes(pair.certificate())).getFirst();
    }

    @Test
    void certificate_is_self_signed_and_valid_for_the_given_hosts() throws Exception {
        Path fixtures = directory.resolve("fixtures", "client");
        SelfSignedCertificates.CertificateFiles pair =
                SelfSignedCertificates.loadOrGenerate(fixtures, List.of("localhost", "127.0.0.1", "::1"), NOW, 1);
        X509Certificate certificate = read(pair);
        certificate.verify(certificate.getPublicKey());
        certificate.checkValidity(java.util.Date.from(NOW));
        assertThat(certificate.getNotAfter().toInstant()).isEqualTo(NOW.plus(Duration.ofDays(365)));
        assertThat(certificate.getVersion()).isEqualTo(3);
        assertThat(certificate.getExtendedKeyUsage()).containsExactly("1.3.6.1.5.5.7.3.1");
        assertThat(certificate.getKeyUsage()).startsWith(true, false, false);
        for (String host : List.of("localhost", "127.0.0.1", "::1")) {
            assertThat(AlternativeNames.of(certificate).matches(host)).as(host).isTrue();
        }
        assertThat(KeyMaterial.load(pair.certificate(), pair.key()).certificate())
                .isEqualTo(certificate);
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(pair.key())))
                .isEqualTo("rw-------");
    }

    @Test
    void existing_certificate_is_kept() throws Exception {
        X509Certificate first = read(SelfSignedCertificates.loadOrGenerate(directory, List.of("localhost"), NOW, 1));
        assertThat(read(SelfSignedCertificates.loadOrGenerate(directory, List.of("other"), NOW, 1)))
                .isEqualTo(first);
    }

    @Test
    void validity_can_extend_beyond_2050() throws Exception {
        X509Certificate certificate =
                read(SelfSignedCertificates.loadOrGenerate(directory, List.of("localhost"), NOW, 292));
        assertThat(certificate.getNotAfter().toInstant()).isEqualTo(NOW.plus(Duration.ofDays(292 * 365)));
    }
}
