/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.membership;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.bootstrap.Bootstrap;
import dev.nightjar.bootstrap.BootstrapException;
import dev.nightjar.bootstrap.Bootstrapper;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.CertificateFiles;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Bootstrap of a new cluster through a v3 discovery service. */
@OnEveryServer(ClusterSize.ONE)
@Timeout(300)
@Tag("operations")
final class DiscoveryTest {
    private final ServerKind kind;
    private final Path directory;
    private final ServerUnderTest service;
    private final ApiClient api;

    DiscoveryTest(ServerKind kind) throws IOException {
        this.kind = kind;
        directory = FreshServer.newDirectory();
        service = kind.newServer(directory, List.of());
        api = new ApiClient(service.endpoint());
    }

    @BeforeEach
    void start() {
        service.start();
    }

    @AfterEach
    void stop() {
        api.close();
        service.close();
        FreshServer.deleteTree(directory);
    }

    private Bootstrap discover(String name, String... extraFlags) throws Exception {
        Map<String, String> flags = new HashMap<>(Map.of(
                "data-dir",
                directory.resolve(name).toString(),
                "name",
                name,
                "initial-advertise-peer-urls",
                "http://" + name + ".invalid:2380",
                "discovery-token",
                "t",
                "discovery-endpoints",
                "127.0.0.1:1,http://" + service.endpoint()));
        for (int i = 0; i < extraFlags.length; i += 2) {
            flags.put(extraFlags[i], extraFlags[i + 1]);
        }
        return Bootstrapper.resolve(ServerConfig.of(flags));
    }

    @Test
    void cluster_forms_at_the_configured_size_and_rejects_further_members() throws Exception {
        api.put("/_etcd/registry/t/_config/size", "3");
        try (ExecutorService members = Executors.newVirtualThreadPerTaskExecutor()) {
            List<Callable<Bootstrap>> starts = List.of(() -> discover("a"), () -> discover("b"), () -> discover("c"));
            List<Future<Bootstrap>> bootstraps = members.invokeAll(starts);

            Bootstrap first = bootstraps.getFirst().get();
            assertThat(first.members())
                    .flatExtracting(member -> member.getPeerURLsList())
                    .containsExactlyInAnyOrder(
                            "http://a.invalid:2380", "http://b.invalid:2380", "http://c.invalid:2380");
            for (Future<Bootstrap> bootstrap : bootstraps) {
                assertThat(bootstrap.get().members()).isEqualTo(first.members());
                assertThat(bootstrap.get().voters()).hasSize(3);
                assertThat(bootstrap.get().identity().clusterId())
                        .isEqualTo(first.identity().clusterId());
            }
            MemberId restartedId = discover("a").identity().memberId();
            assertThat(restartedId).isEqualTo(first.identity().memberId());
        }
        assertThatThrownBy(() -> discover("d"))
                .isInstanceOf(BootstrapException.class)
                .hasMessage("discovery: cluster is full");
    }

    @Test
    void missing_or_invalid_size_key_is_rejected() {
        assertThatThrownBy(() -> discover("a")).hasMessage("discovery: size key not found");
        api.put("/_etcd/registry/t/_config/size", "0");
        assertThatThrownBy(() -> discover("a")).hasMessage("discovery: size key is bad");
    }

    @Test
    void member_authenticates_with_a_password() throws Exception {
        api.put("/_etcd/registry/t/_config/size", "1");
        var _ = Accounts.enable(api);

        assertThatThrownBy(() -> discover("a", "discovery-user", "root", "discovery-password", "wrong"))
                .hasMessageContaining("authentication failed, invalid user ID or password");
        assertThat(discover("a", "discovery-user", "root", "discovery-password", "root")
                        .members())
                .hasSize(1);
    }

    @Test
    void member_authenticates_with_a_client_certificate() throws Exception {
        CertificateFiles files = new CertificateFiles(directory);
        String certificate = files.certificate("client").toString();
        String key = files.key("client").toString();
        String caFile = files.authority().toString();
        List<String> flags = List.of("--cert-file=" + certificate, "--key-file=" + key, "--trusted-ca-file=" + caFile);
        try (ServerUnderTest secure = kind.newServer(directory.resolve("secure"), flags)) {
            secure.start();
            try (ApiClient client = new ApiClient(secure.endpoint(), files.client("client"))) {
                client.put("/_etcd/registry/t/_config/size", "1");
            }
            String[] tlsFlags = {
                "discovery-endpoints", secure.endpoint(),
                "discovery-cert", certificate,
                "discovery-key", key,
                "discovery-cacert", caFile
            };
            assertThat(discover("a", tlsFlags).members()).hasSize(1);
        }
    }
}
