/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.EtcdBinaries;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.NightjarProcess;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.etcdserverpb.HashKVRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** A restore streams the snapshot, so the size of its values is not limited by the heap. */
@Tag("backup")
class LargeRestoreTest {
    private static final int KEYS = 80;
    private static final int VALUE_BYTES = 1 << 20;
    private static final String SMALL_HEAP = "-Xmx64m";
    private static final String SMALLER_HEAP = "-Xmx48m";
    private static final String NO_MEMORY = "there is not enough memory: its leases and leased keys need";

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
            Commands.Result restore = restore(file, SMALL_HEAP, restored.dataDirectory());
            assertThat(restore.exitCode()).as(restore.errors()).isZero();

            restored.start();
            try (ApiClient api = new ApiClient(restored.endpoint())) {
                assertThat(hash(api, revision)).isEqualTo(hash(fresh.api(), revision));
            }
        }
    }

    @Test
    void full_member_is_restored_in_the_same_memory_and_refused_at_once_in_less(@TempDir Path directory) {
        Path file = directory.resolve("snapshot.db");
        try (ServerUnderTest full = ServerKind.NIGHTJAR.newServer(directory.resolve("full"), List.of(SMALL_HEAP));
                ApiClient api = new ApiClient(full.endpoint())) {
            full.start();
            long lease = api.grant(3600);
            assertThatThrownBy(() -> api.fill(
                            1_000_000,
                            i -> PutRequest.newBuilder()
                                    .setKey(ByteString.copyFromUtf8("%0500d".formatted(i)))
                                    .setLease(lease)
                                    .build()))
                    .hasStackTraceContaining("RESOURCE_EXHAUSTED");
            var _ = Snapshots.save(api, file);
        }

        assertThat(restore(file, SMALL_HEAP, directory.resolve("same")).exitCode())
                .isZero();
        assertThat(restore(file, SMALLER_HEAP, directory.resolve("less")).errors())
                .contains(NO_MEMORY);
        assertThat(directory.resolve("less")).doesNotExist();

        try (ServerUnderTest importer =
                ServerKind.NIGHTJAR.newServer(directory.resolve("import"), List.of(SMALLER_HEAP))) {
            var _ = Snapshots.run(
                    EtcdBinaries.etcdutl(),
                    "snapshot",
                    "restore",
                    file.toString(),
                    "--data-dir=" + importer.dataDirectory());
            importer.launch();
            assertThat(importer.awaitExit(ServerUnderTest.START_TIMEOUT)).isNotZero();
            assertThat(importer.output().tail()).contains(NO_MEMORY).doesNotContain("importing etcd data");
            assertThat(importer.dataDirectory().resolve("member/snap/db")).isNotEmptyFile();
        }
    }

    private static Commands.Result restore(Path file, String heap, Path dataDirectory) {
        return NightjarProcess.run(
                Duration.ofMinutes(5),
                List.of(heap),
                "snapshot",
                "restore",
                file.toString(),
                "--bump-revision=0",
                "--data-dir=" + dataDirectory);
    }

    private static int hash(ApiClient api, long revision) {
        return api.maintenance()
                .hashKV(HashKVRequest.newBuilder().setRevision(revision).build())
                .getHash();
    }
}
