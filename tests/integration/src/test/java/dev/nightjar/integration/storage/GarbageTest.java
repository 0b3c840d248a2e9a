/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.StatusRequest;
import dev.nightjar.proto.etcdserverpb.StatusResponse;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A store that is compacted regularly stays writable at 85% of its quota, without defragmentation. */
@Timeout(value = 10, unit = TimeUnit.MINUTES)
@Tag("faults")
class GarbageTest {
    private static final long QUOTA_BYTES = Long.getLong("nightjar.integration.quota", 8 << 20);
    private static final int ROUNDS = 15;

    /** Slows down merges far below the speed of the writer. */
    private static final List<String> FLAGS =
            List.of("--quota-backend-bytes=" + QUOTA_BYTES, "--compaction-sleep-interval=200ms");

    @ParameterizedTest
    @CsvSource({"NIGHTJAR, 32000", "NIGHTJAR, 2000", "CLUSTER, 32000"})
    void only_live_data_raises_the_alarm(ServerKind kind, int valueBytes) throws IOException {
        Path directory = FreshServer.newDirectory();
        try (ServerUnderTest server = kind.newServer(directory, FLAGS)) {
            server.start();
            try (ApiClient api = new ApiClient(server.endpoint())) {
                overwriteAndOverfill(api, ByteString.copyFrom(new byte[valueBytes]));
            }
        }
        FreshServer.deleteTree(directory);
    }

    private static void overwriteAndOverfill(ApiClient api, ByteString value) {
        int keys = (int) (QUOTA_BYTES * 82 / 100 / (value.size() + 64));
        api.putConcurrently(keys, i -> ApiClient.putRequest("k" + i, value));
        Random random = new Random(1);
        for (int round = 0; round < ROUNDS; round++) {
            api.putConcurrently(keys / 25, _ -> ApiClient.putRequest("k" + random.nextInt(keys), value));
            var _ = api.kv()
                    .compact(CompactionRequest.newBuilder()
                            .setRevision(api.revision())
                            .build());
            assertThat(status(api).getDbSize()).isLessThan(QUOTA_BYTES * 3 / 2);
        }
        assertThat(status(api).getErrorsList()).isEmpty();

        // A compaction that is always pending must not postpone the alarm.
        ByteString large = ByteString.copyFrom(new byte[(int) Math.min(QUOTA_BYTES / 64, 1 << 20)]);
        assertThatThrownBy(() -> {
                    for (int i = 0; i < QUOTA_BYTES / 4 / large.size(); i++) {
                        long revision = api.put(ByteString.copyFromUtf8("new" + i), large);
                        var _ = api.kv()
                                .compact(CompactionRequest.newBuilder()
                                        .setRevision(revision)
                                        .build());
                    }
                })
                .hasMessageContaining("database space exceeded");
        assertThat(status(api).getDbSizeInUse()).isBetween(QUOTA_BYTES * 9 / 10, QUOTA_BYTES);
        assertThat(status(api).getErrorsList()).singleElement().asString().contains("NOSPACE");
    }

    private static StatusResponse status(ApiClient api) {
        return api.maintenance().status(StatusRequest.getDefaultInstance());
    }
}
