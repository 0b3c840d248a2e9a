/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.proto.etcdserverpb.AuthGrpc;
import dev.nightjar.proto.etcdserverpb.AuthenticateRequest;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** {@code --root-password-file} on several members. */
@Tag("full")
@Timeout(120)
final class RootPasswordClusterTest {
    private final String file;

    RootPasswordClusterTest(@TempDir Path directory) throws Exception {
        file = Files.writeString(directory.resolve("password"), "secret").toString();
    }

    @Test
    void members_that_start_together_all_require_the_password() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(
                ClusterSettings.of(3).with("bcrypt-cost", "4").with("root-password-file", file))) {
            cluster.members().forEach(RootPasswordClusterTest::assertProtected);
        }
    }

    @Test
    void read_replica_enables_authentication() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(ClusterSettings.of(1).with("bcrypt-cost", "4"))) {
            var ports = ClusterSettings.MemberPorts.free();
            new AdminClient(cluster.member(0)).addReplica(ports.peerUrl());
            assertProtected(cluster.join(ports, Map.of("read-replica", "true", "root-password-file", file)));
        }
    }

    private static void assertProtected(LocalMember member) {
        try (TextClient client = new TextClient(member);
                OperatorClient operator = new OperatorClient(member)) {
            assertThatThrownBy(() -> client.getStale("key")).hasMessageContaining("user name is empty");
            for (String path : new String[] {"/livez", "/readyz", "/health", "/metrics"}) {
                assertThat(operator.http(path)).as(path).startsWith("200");
            }
        }
        var login = AuthenticateRequest.newBuilder()
                .setName("root")
                .setPassword("secret")
                .build();
        var response = new AdminClient(member)
                .call(channel -> AuthGrpc.newBlockingStub(channel).authenticate(login));
        assertThat(response.getToken()).isNotEmpty();
    }
}
