/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.membership;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.bootstrap.BootstrapException;
import dev.nightjar.bootstrap.Bootstrapper;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.EtcdBinaries;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.Ports;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.etcdserverpb.MemberAddRequest;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A member with an invalid join configuration fails with the same error as etcd given the same flags. */
@Tag("operations")
final class JoinErrorsTest {
    private static final String UNREACHABLE_URL = "http://127.0.0.1:1";

    private final String existingUrl = "http://127.0.0.1:" + Ports.free();
    private final String joiningUrl = "http://127.0.0.1:" + Ports.free();
    private final Path directory;
    private final ServerUnderTest existing;

    JoinErrorsTest() throws IOException {
        directory = FreshServer.newDirectory();
        existing = ServerKind.ETCD.newServer(
                directory.resolve("first"),
                List.of(
                        "--listen-peer-urls=" + existingUrl,
                        "--initial-advertise-peer-urls=" + existingUrl,
                        "--initial-cluster=verify=" + existingUrl));
    }

    @BeforeEach
    void start() {
        existing.start();
        try (ApiClient api = new ApiClient(existing.endpoint())) {
            var _ = api.cluster()
                    .memberAdd(MemberAddRequest.newBuilder()
                            .addPeerURLs(joiningUrl)
                            .build());
        }
    }

    @AfterEach
    void stop() {
        existing.close();
        FreshServer.deleteTree(directory);
    }

    private void assertSameError(String state, String cluster, String... fragments) throws Exception {
        Map<String, String> flags = new HashMap<>(Map.of(
                "name", "b",
                "data-dir", directory.resolve("b").toString(),
                "initial-advertise-peer-urls", joiningUrl,
                "initial-cluster-state", state,
                "initial-cluster", cluster));
        List<String> command = new ArrayList<>(List.of(
                EtcdBinaries.etcd().toString(),
                "--listen-peer-urls=http://127.0.0.1:0",
                "--listen-client-urls=http://127.0.0.1:0",
                "--advertise-client-urls=http://127.0.0.1:0"));
        flags.forEach((name, value) -> command.add("--" + name + "=" + value));
        Commands.Result etcd = Commands.tryRun(directory, Duration.ofSeconds(30), command, Map.of());
        assertThat(etcd.exitCode()).isEqualTo(1);
        assertThat(etcd.errors()).contains(fragments);
        assertThatThrownBy(() -> Bootstrapper.resolve(ServerConfig.of(flags)))
                .isInstanceOf(BootstrapException.class)
                .message()
                .contains(fragments);
    }

    @Test
    void join_errors_match_etcd() throws Exception {
        assertSameError(
                "existing",
                "a=" + existingUrl + ",b=" + joiningUrl + ",c=" + UNREACHABLE_URL,
                "error validating peerURLs ",
                ": member count is unequal");
        assertSameError(
                "existing",
                "a=" + existingUrl + ",b=" + UNREACHABLE_URL,
                "error validating peerURLs ",
                ": PeerURLs: no match found for existing member (",
                ", [" + joiningUrl + "])");
        assertSameError(
                "existing",
                "a=" + UNREACHABLE_URL + ",b=" + joiningUrl,
                "cannot fetch cluster info from peer urls: could not retrieve cluster information from the given URLs");
        assertSameError(
                "existing", "a=" + existingUrl, "couldn't find local name ", " in the initial cluster configuration");
        assertSameError("existing", "a=" + joiningUrl + ",b=" + joiningUrl, " has duplicate url");
        assertSameError("new", "b=" + joiningUrl + ",c=" + joiningUrl, " has duplicate url");
    }
}
