/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.overload;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.MemberAddRequest;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A few keys that are overwritten millions of times. */
@Timeout(value = 10, unit = TimeUnit.MINUTES)
@Tag("memory")
class LongHistoryTest {
    private static final int KEYS = 1000;

    /** A tenth of what a member with 512 MiB has. */
    private static final int OFF_HEAP_BYTES = 18 << 20;

    @Test
    void history_leaves_memory_for_a_new_member_and_is_freed_by_a_compaction(@TempDir Path directory) {
        try (Cluster cluster = Cluster.start(
                ServerKind.NIGHTJAR,
                directory,
                1,
                "-Dnightjar.maxOffHeapBytes=" + OFF_HEAP_BYTES,
                ManyKeys.MAX_TXN_OPS_FLAG)) {
            ApiClient api = cluster.api(0);
            overwriteAll(api, 1);
            double youngBytes = ServerHttp.metric(cluster.server(0), "nightjar_store_index_bytes");
            overwriteAll(api, 2200);

            var _ = api.cluster()
                    .memberAdd(MemberAddRequest.newBuilder()
                            .addPeerURLs(cluster.nextPeerUrl())
                            .setIsLearner(true)
                            .build());
            ServerUnderTest learner = cluster.server(cluster.prepareToJoin());
            learner.start();
            overwriteAll(api, 800);
            var _ = api.kv()
                    .compact(CompactionRequest.newBuilder()
                            .setRevision(api.revision())
                            .build());

            for (ServerUnderTest member : List.of(cluster.server(0), learner)) {
                Await.until(
                        "the charge has fallen",
                        Duration.ofMinutes(1),
                        () -> ServerHttp.metric(member, "nightjar_resource_used{resource=\"off_heap\",use=\"state\"}")
                                == youngBytes);
            }
        }
    }

    private static void overwriteAll(ApiClient api, int times) {
        TxnRequest.Builder txn = TxnRequest.newBuilder();
        for (int i = 0; i < KEYS; i++) {
            txn.addSuccessBuilder().setRequestPut(ApiClient.putRequest("k" + i, ByteString.EMPTY));
        }
        for (int i = 0; i < times; i++) {
            assertThat(api.kv().txn(txn.build()).getResponsesCount()).isEqualTo(KEYS);
        }
    }
}
