/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.network.tls;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.base.tls.AlternativeNames;
import dev.nightjar.base.tls.Pem;
import io.netty.pkitesting.CertificateBuilder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class CertificateNamesTest {
    @TempDir
    Path directory;

    private static X509Certificate named(String subject) throws Exception {
        return new CertificateBuilder()
                .subject(subject)
                .setIsCertificateAuthority(true)
                .ecp256()
                .buildSelfSigned()
                .getCertificate();
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "CN=root | root",
                "O=some, CN=alice, L=there | alice",
                "CN=\"a, b+c\" | a, b+c",
                "CN=first, CN=second | first",
                "CN=Zoë | Zoë",
                "O=nobody | ''"
            })
    void common_name_is_parsed_from_the_subject(String subject, String name) throws Exception {
        assertThat(CertificateNames.commonName(named(subject))).isEqualTo(name);
    }

    @ParameterizedTest
    @CsvSource({
        "etcd.example, true",
        "ETCD.example, true",
        "etcd.example., true",
        "1st_one.wild.example, true",
        "a.etcd.example, false",
        "one.wild.example, true",
        "one.two.wild.example, false",
        "wild.example, false",
        "10.0.0.1, true",
        "10.0.0.2, false",
        "::1, true",
        "0:0:0:0:0:0:0:1, true",
        "common, false"
    })
    void certificate_is_valid_only_for_its_alternative_names(String host, boolean valid) throws Exception {
        List<String> listed = List.of("etcd.example", "*.wild.example", "10.0.0.1", "::1");
        byte[] pem = Files.readAllBytes(SelfSignedCertificates.loadOrGenerate(directory, listed, Instant.EPOCH, 1)
                .certificate());
        X509Certificate certificate = Pem.certificates(pem).getFirst();
        assertThat(AlternativeNames.of(certificate).matches(host)).isEqualTo(valid);
    }
}
