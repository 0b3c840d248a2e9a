/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.network.tls;

import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.network.dns.DnsServer;
import dev.nightjar.network.dns.ReverseResolver;
import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.X509Bundle;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Names that must not resolve use the reserved top-level domain {@code .invalid}. */
final class PeerAddressVerifierTest {
    private final X509Bundle authority = Certificates.authority("ca");
    private final DnsServer dns = new DnsServer(Map.of(
            "5.0.0.10.in-addr.arpa",
            Set.of("a.service.invalid", "stack_etcd1.Pods.invalid", "exact.invalid"),
            "6.0.0.10.in-addr.arpa",
            Set.of("a.service.invalid"),
            "1" + ".0".repeat(29) + ".d.f.ip6.arpa",
            Set.of("a.six.invalid")));
    private final PeerAddressVerifier verifier;

    PeerAddressVerifierTest(@TempDir Path directory) throws Exception {
        Path hosts = Files.writeString(directory.resolve("hosts"), """
                10.0.0.6 first.invalid a.alias.invalid # a.comment.invalid
                10.0.0.6 a.second-line.invalid
                """);
        verifier = new PeerAddressVerifier(new ReverseResolver(hosts, dns.client()));
    }

    @AfterEach
    void stop() {
        dns.close();
    }

    private void verify(String name, String address) throws Exception {
        verifier.verify(Certificates.of(authority, name).getCertificate(), address);
    }

    @ParameterizedTest
    @CsvSource({
        "127.0.0.1, 127.0.0.1",
        "localhost, 127.0.0.1",
        "*.service.invalid, 10.0.0.5",
        "*.pods.invalid, 10.0.0.5",
        "exact.invalid, 10.0.0.5",
        "*.alias.invalid, 10.0.0.6",
        "*.second-line.invalid, 10.0.0.6",
        "*.six.invalid, fd00::1",
        "*.invalid, fd00::1"
    })
    void address_matches_literally_by_forward_lookup_or_by_any_reverse_name(String name, String address) {
        assertThatCode(() -> verify(name, address)).doesNotThrowAnyException();
    }

    @ParameterizedTest
    @CsvSource({
        "localhost, 10.0.0.5",
        "*.ods.invalid, 10.0.0.5",
        "*pods.invalid, 10.0.0.5",
        "*.exact.invalid, 10.0.0.5",
        "pods.invalid, 10.0.0.5",
        "*.comment.invalid, 10.0.0.6",
        "*.service.invalid, 10.0.0.6",
        "*.service.invalid, 10.0.0.7"
    })
    void address_of_another_name_is_rejected(String name, String address) {
        assertThatThrownBy(() -> verify(name, address))
                .hasMessage("tls: \"%s\" does not match any of DNSNames [\"%s\"]", address, name);
    }

    @Test
    void address_that_is_not_listed_is_rejected() {
        assertThatThrownBy(() -> verify("127.0.0.1", "10.0.0.5"))
                .hasMessage("x509: certificate is valid for 127.0.0.1, not 10.0.0.5");
    }

    @Test
    void certificate_without_alternative_names_matches_any_address() throws Exception {
        X509Certificate bare = new CertificateBuilder()
                .subject("CN=member")
                .ecp256()
                .buildIssuedBy(authority)
                .getCertificate();
        assertThatCode(() -> verifier.verify(bare, "10.0.0.5")).doesNotThrowAnyException();
    }
}
