/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.storage;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.util.concurrent.ListenableFuture;
import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.CompactionResponse;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Clients waiting for a physical compaction that is slowed down by small batches and long pauses. */
class CompactionWaitTest {
    /** Compacting {@code FEW_KEYS} takes a few pauses; compacting {@code MANY_KEYS} takes longer than a shutdown. */
    private static final int FEW_KEYS = 200;

    private static final int MANY_KEYS = 2000;
    private static final int CLIENTS = 40;
    private static final long PAUSE_MILLIS = 3000;

    @RegisterExtension
    final FreshServer fresh = new FreshServer(
            ServerKind.NIGHTJAR, "--compaction-batch-limit=1", "--compaction-sleep-interval=" + PAUSE_MILLIS + "ms");

    private long overwrite(int keys) {
        return fresh.api().fill(2 * keys, i -> ApiClient.putRequest("k" + i % keys, ByteString.copyFromUtf8("v" + i)));
    }

    private ListenableFuture<CompactionResponse> compact(long revision) {
        return fresh.api()
                .asyncKv()
                .compact(CompactionRequest.newBuilder()
                        .setRevision(revision)
                        .setPhysical(true)
                        .build());
    }

    private static String outcome(ListenableFuture<CompactionResponse> response) throws Exception {
        try {
            return "@" + response.get(60, TimeUnit.SECONDS).getHeader().getRevision();
        } catch (ExecutionException e) {
            return String.valueOf(Objects.requireNonNull(e.getCause()).getMessage());
        }
    }

    private static boolean completesWithin(ListenableFuture<CompactionResponse> response, long millis)
            throws Exception {
        try {
            var _ = response.get(millis, TimeUnit.MILLISECONDS);
            return true;
        } catch (TimeoutException e) {
            return false;
        }
    }

    @Test
    void waiters_complete_after_the_compaction_and_cancelled_waiters_block_nothing() throws Exception {
        long revision = overwrite(FEW_KEYS);
        List<ListenableFuture<CompactionResponse>> responses = new ArrayList<>();
        for (int i = 0; i < CLIENTS; i++) {
            responses.add(compact(revision));
        }
        assertThat(completesWithin(responses.getFirst(), PAUSE_MILLIS / 2)).isFalse();
        for (int i = 1; i < CLIENTS; i += 2) {
            assertThat(responses.get(i).cancel(true)).isTrue();
        }
        // Writes proceed during the compaction.
        assertThat(fresh.api().put("other", "v")).isEqualTo(revision + 1);
        assertThat(outcome(responses.getFirst())).isEqualTo("@" + (revision + 1));
        for (int i = 2; i < CLIENTS; i += 2) {
            assertThat(outcome(responses.get(i)))
                    .isEqualTo("OUT_OF_RANGE: etcdserver: mvcc: required revision has been compacted");
        }
    }

    @Test
    void shutdown_is_not_delayed_and_fails_waiters_with_unavailable() throws Exception {
        long revision = overwrite(MANY_KEYS);
        List<ListenableFuture<CompactionResponse>> responses = new ArrayList<>();
        for (int i = 0; i < CLIENTS; i++) {
            responses.add(compact(revision));
        }
        assertThat(completesWithin(responses.getFirst(), 100)).isFalse();
        var _ = fresh.server().terminate();
        for (ListenableFuture<CompactionResponse> response : responses) {
            assertThat(outcome(response)).startsWith("UNAVAILABLE");
        }
        fresh.server().start();
        try (ApiClient restarted = new ApiClient(fresh.server().endpoint())) {
            assertThat(restarted.revision()).isEqualTo(revision);
        }
    }
}
