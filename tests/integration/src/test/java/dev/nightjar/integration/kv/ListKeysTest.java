/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.kv;

import static com.google.protobuf.ByteString.copyFromUtf8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Replicas;
import dev.nightjar.proto.v1.KeysGrpc;
import dev.nightjar.proto.v1.ListEntry;
import dev.nightjar.proto.v1.ListKeysRequest;
import dev.nightjar.proto.v1.ListKeysResponse;
import dev.nightjar.server.StartupException;
import dev.nightjar.testkit.LocalCluster;
import dev.nightjar.testkit.LocalMember;
import java.net.URI;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The admission of {@code Keys.ListKeys}. {@code FolderScanTest} checks the content of pages. */
@Tag("full")
final class ListKeysTest {

    @Test
    void read_replica_lists_every_acknowledged_write_and_its_own_state_without_a_quorum() throws StartupException {
        try (LocalCluster cluster = LocalCluster.start(1);
                ApiClient voter = connect(cluster.member(0));
                ApiClient replica = connect(Replicas.add(cluster))) {
            ListKeysRequest.Builder request = ListKeysRequest.newBuilder().setCounts(true);
            for (int count = 1; count <= 20; count++) {
                long revision = voter.put("a/" + count, "");

                assertThat(list(replica, request))
                        .isEqualTo(ListKeysResponse.newBuilder()
                                .setRevision(revision)
                                .addEntries(ListEntry.newBuilder()
                                        .setKey(copyFromUtf8("a/"))
                                        .setFolder(true)
                                        .setCount(count))
                                .build());
            }
            cluster.member(0).stop();

            assertThat(list(replica, request.setSerializable(true)).getEntriesCount())
                    .isOne();
        }
    }

    @Test
    void negative_numbers_and_bounds_outside_the_prefix_are_invalid() throws StartupException {
        try (LocalCluster cluster = LocalCluster.start(1);
                ApiClient api = connect(cluster.member(0))) {
            for (ListKeysRequest.Builder request : List.of(
                    ListKeysRequest.newBuilder().setRevision(-1),
                    ListKeysRequest.newBuilder().setDepth(-1),
                    ListKeysRequest.newBuilder().setLimit(-1),
                    ListKeysRequest.newBuilder().setPrefix(copyFromUtf8("b")).setStart(copyFromUtf8("c")),
                    ListKeysRequest.newBuilder().setPrefix(copyFromUtf8("b")).setEnd(copyFromUtf8("b")))) {
                assertThatThrownBy(() -> list(api, request)).hasMessageStartingWith("INVALID_ARGUMENT");
            }
        }
    }

    private static ApiClient connect(LocalMember member) {
        return new ApiClient(URI.create(member.endpoint()).getAuthority());
    }

    private static ListKeysResponse list(ApiClient api, ListKeysRequest.Builder request) {
        return KeysGrpc.newBlockingStub(api.channel())
                .withDeadlineAfter(ApiClient.TIMEOUT_SECONDS, TimeUnit.SECONDS)
                .listKeys(request.build());
    }
}
