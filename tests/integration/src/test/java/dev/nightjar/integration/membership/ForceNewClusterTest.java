/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.membership;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.etcdserverpb.MemberAddRequest;
import dev.nightjar.proto.etcdserverpb.MemberListRequest;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** {@code --force-new-cluster} recovers a member whose only peer was added but never started. */
@OnEveryServer(ClusterSize.ONE)
@Timeout(300)
@Tag("operations")
final class ForceNewClusterTest {
    private final ServerKind kind;
    private final Path directory;
    private final ServerUnderTest original;
    private final ServerUnderTest forced;

    ForceNewClusterTest(ServerKind kind) throws IOException {
        this.kind = kind;
        directory = FreshServer.newDirectory();
        original = kind.newServer(directory.resolve("before"), List.of());
        forced = kind.newServer(directory.resolve("after"), List.of("--force-new-cluster"));
        forced.collideWith(original, ServerUnderTest.Collision.DATA_DIRECTORY);
    }

    @AfterEach
    void stop() {
        original.close();
        forced.close();
        FreshServer.deleteTree(directory);
    }

    @Test
    void member_keeps_its_data_and_drops_all_other_members() {
        long revision;
        original.start();
        try (ApiClient api = new ApiClient(original.endpoint())) {
            revision = api.put("key", "value");
            var _ = api.cluster()
                    .memberAdd(MemberAddRequest.newBuilder()
                            .addPeerURLs("http://127.0.0.1:1")
                            .build());
        }
        shutDown(original);

        for (int start = 0; start < 2; start++) {
            forced.start();
            try (ApiClient api = new ApiClient(forced.endpoint())) {
                assertThat(api.cluster()
                                .memberList(MemberListRequest.newBuilder()
                                        .setLinearizable(true)
                                        .build())
                                .getMembersList())
                        .singleElement()
                        .satisfies(member -> assertThat(member.getName()).isEqualTo("verify"));
                assertThat(api.revision()).isEqualTo(revision + start);
                assertThat(api.put("key", "next")).isEqualTo(revision + start + 1);
            }
            shutDown(forced);
        }
    }

    /** etcd drops the entries after its last synced commit index, which after a kill may include acknowledged writes. */
    private void shutDown(ServerUnderTest server) {
        if (kind.isEtcd()) {
            int _ = server.terminate();
        } else {
            server.kill();
        }
    }
}
