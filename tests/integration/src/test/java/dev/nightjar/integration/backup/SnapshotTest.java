/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.proto.etcdserverpb.SnapshotRequest;
import dev.nightjar.proto.etcdserverpb.SnapshotResponse;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** The response stream of {@code Maintenance.Snapshot}. */
@OnEveryServer
class SnapshotTest {
    private static final int CHUNK_BYTES = 32 << 10;
    private static final int SECTOR_BYTES = 512;

    @RegisterExtension
    final FreshServer fresh;

    SnapshotTest(ServerKind kind) {
        fresh = new FreshServer(kind).local();
    }

    private static List<SnapshotResponse> snapshot(ApiClient api) {
        List<SnapshotResponse> messages = new ArrayList<>();
        api.maintenance().snapshot(SnapshotRequest.getDefaultInstance()).forEachRemaining(messages::add);
        return messages;
    }

    @Test
    void snapshot_is_streamed_in_chunks_followed_by_its_checksum() throws Exception {
        ByteString value = ByteString.copyFrom(new byte[5000]);
        var _ = fresh.api().fill(100, i -> ApiClient.putRequest("key" + i, value));
        List<SnapshotResponse> messages = snapshot(fresh.api());
        List<SnapshotResponse> chunks = messages.subList(0, messages.size() - 1);
        long size = chunks.stream().mapToLong(chunk -> chunk.getBlob().size()).sum();
        assertThat(size).isGreaterThan(500_000).matches(bytes -> bytes % SECTOR_BYTES == 0);
        MessageDigest digest = MessageDigest.getInstance("SHA-256");
        long remaining = size;
        for (SnapshotResponse chunk : chunks) {
            remaining -= chunk.getBlob().size();
            assertThat(chunk.getBlob().size()).isEqualTo(remaining > 0 ? CHUNK_BYTES : (size - 1) % CHUNK_BYTES + 1);
            assertThat(chunk.getRemainingBytes()).isEqualTo(remaining);
            digest.update(chunk.getBlob().toByteArray());
        }
        assertThat(messages.getLast().getBlob().toByteArray()).isEqualTo(digest.digest());
        assertThat(messages).allMatch(message -> message.getVersion().equals("3.7.0") && !message.hasHeader());
        assertThat(ServerHttp.metric(fresh.server(), "etcd_disk_backend_snapshot_duration_seconds_count"))
                .isEqualTo(1);
    }

    @Test
    void snapshot_requires_root_when_auth_is_enabled() {
        Accounts.addUser(fresh.api(), "user");
        ApiClient root = Accounts.enable(fresh.api());
        assertThat(snapshot(root)).isNotEmpty();
        ApiClient user = Accounts.logIn(fresh.api(), "user");
        assertThatThrownBy(() -> snapshot(user)).hasMessage("PERMISSION_DENIED: etcdserver: permission denied");
        assertThatThrownBy(() -> snapshot(fresh.api())).hasMessage("INVALID_ARGUMENT: etcdserver: user name is empty");
    }
}
