/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.security.tls;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.X509Bundle;
import java.security.cert.X509Certificate;
import org.junit.jupiter.api.Test;

/** Unresolvable names use the reserved top-level domain {@code .invalid}. */
class CertificateTrustManagerTest {
    private final X509Bundle authority = authority();

    private static X509Bundle authority() {
        try {
            return Certificates.authority("ca");
        } catch (Exception e) {
            throw new AssertionError(e);
        }
    }

    private X509Certificate certificate(String host) throws Exception {
        return Certificates.of(authority, host).getCertificate();
    }

    @Test
    void peer_address_must_be_a_listed_ip_address() throws Exception {
        assertThat(CertificateTrustManager.checkAddress(certificate("127.0.0.1"), "127.0.0.1"))
                .isNull();
        assertThat(CertificateTrustManager.checkAddress(certificate("127.0.0.1"), "10.0.0.5"))
                .isEqualTo("x509: certificate is valid for 127.0.0.1, not 10.0.0.5");
    }

    @Test
    void peer_address_can_match_through_dns() throws Exception {
        assertThat(CertificateTrustManager.checkAddress(certificate("localhost"), "127.0.0.1"))
                .isNull();
        assertThat(CertificateTrustManager.checkAddress(certificate("localhost"), "10.0.0.5"))
                .isEqualTo("tls: \"10.0.0.5\" does not match any of DNSNames [\"localhost\"]");
        assertThat(CertificateTrustManager.checkAddress(certificate("member.invalid"), "127.0.0.1"))
                .isEqualTo("tls: \"127.0.0.1\" does not match any of DNSNames [\"member.invalid\"]");
    }

    @Test
    void certificate_without_alternative_names_matches_any_address() throws Exception {
        X509Certificate bare = new CertificateBuilder()
                .subject("CN=member")
                .ecp256()
                .buildIssuedBy(authority)
                .getCertificate();
        assertThat(CertificateTrustManager.checkAddress(bare, "10.0.0.5")).isNull();
    }
}
