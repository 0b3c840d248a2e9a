/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.backup;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.api.etcdserverpb.HashKVRequest;
import dev.nightjar.verify.driver.ApiClient;
import dev.nightjar.verify.driver.Commands;
import dev.nightjar.verify.driver.FreshServer;
import dev.nightjar.verify.driver.NightjarProcess;
import dev.nightjar.verify.driver.ServerKind;
import dev.nightjar.verify.driver.ServerUnderTest;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** A restore streams the snapshot, so the size of its values is not limited by the heap. */
class LargeRestoreTest {
    private static final int KEYS = 80;
    private static final int VALUE_BYTES = 1 << 20;
    private static final String SMALL_HEAP = "-Xmx64m";

    @RegisterExtension
    final FreshServer fresh = new FreshServer(ServerKind.NIGHTJAR);

    @Test
    void snapshot_larger_than_the_heap_is_restored_with_the_same_hash() {
        Random random = new Random(1);
        byte[] value = new byte[VALUE_BYTES];
        for (int i = 0; i < KEYS; i++) {
            random.nextBytes(value);
            var _ = fresh.api().kv().put(ApiClient.putRequest("key/" + i, ByteString.copyFrom(value)));
        }
        long revision = fresh.api().revision();
        Path file = Snapshots.save(fresh.api(), fresh.server().dataDirectory().resolveSibling("snapshot.db"));

        try (ServerUnderTest restored = ServerKind.NIGHTJAR.newServer(file.resolveSibling("restored"), List.of())) {
            Commands.Result restore = NightjarProcess.run(
                    Duration.ofMinutes(5),
                    List.of(SMALL_HEAP),
                    "snapshot",
                    "restore",
                    file.toString(),
                    "--data-dir=" + restored.dataDirectory());
            assertThat(restore.exitCode()).as(restore.errors()).isZero();

            restored.start();
            try (ApiClient api = new ApiClient(restored.endpoint())) {
                assertThat(hash(api, revision)).isEqualTo(hash(fresh.api(), revision));
            }
        }
    }

    private static int hash(ApiClient api, long revision) {
        return api.maintenance()
                .hashKV(HashKVRequest.newBuilder().setRevision(revision).build())
                .getHash();
    }
}
