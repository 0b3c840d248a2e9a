/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit;

import static org.assertj.core.api.Assertions.assertThat;

import io.etcd.jetcd.Client;
import io.etcd.jetcd.ClientBuilder;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** The snippets of the guide for moving from jetcd-test and Testcontainers. */
@Tag("packaging")
class MigrationGuideTest {
    @BeforeAll
    static void generateCertificatesOnTheClassPath() throws Exception {
        var classes =
                MigrationGuideTest.class.getProtectionDomain().getCodeSource().getLocation();
        Certificates.generate(Path.of(classes.toURI()).resolve("ssl"));
    }

    @Nested
    class Registered {
        @RegisterExtension
        static final NightjarExtension etcd =
                NightjarExtension.builder().members(3).build();

        @Test
        void client_survives_a_restart() {
            try (Jetcd client = new Jetcd(Client.builder().endpoints(etcd.endpoints()))) {
                client.put("key", "value");
                etcd.cluster().restart();
                assertThat(client.getLocally("key")).contains("value");
            }
        }
    }

    @Test
    @NightjarTest(certFile = "ssl/etcd0.pem", keyFile = "ssl/etcd0-key.pem", caFile = "ssl/ca.pem")
    void connects_with_tls(NightjarCluster cluster) throws Exception {
        ClientBuilder builder = Client.builder()
                .endpoints(cluster.endpoints())
                .authority("etcd0") // the host in the certificate
                .sslContext(ssl -> ssl.trustManager(cluster.caFile().toFile()));
        try (Jetcd client = new Jetcd(builder)) {
            client.put("key", "value");
        }
        assertThat(cluster.get("key")).contains("value");
    }
}
