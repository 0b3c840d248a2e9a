/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.fault.overload;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.google.common.base.Throwables;
import com.google.common.util.concurrent.ListenableFuture;
import com.google.protobuf.ByteString;
import dev.nightjar.api.etcdserverpb.PutResponse;
import dev.nightjar.api.etcdserverpb.RangeRequest;
import dev.nightjar.verify.driver.ApiClient;
import dev.nightjar.verify.driver.ClusterSize;
import dev.nightjar.verify.driver.FreshServer;
import dev.nightjar.verify.driver.OnEveryServer;
import dev.nightjar.verify.driver.ServerKind;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Concurrent puts whose total size exceeds the heap. They wait for memory, and none is rejected. */
@OnEveryServer(ClusterSize.ONE)
@Timeout(value = 5, unit = TimeUnit.MINUTES)
@Tag("timing")
@Tag("soak")
class LargePutsTest {
    private static final Logger LOG = LoggerFactory.getLogger(LargePutsTest.class);

    private static final String WRITTEN = "written";

    /** Possible on a slow disk. Such a put may or may not be committed. */
    private static final String TIMED_OUT = "UNAVAILABLE: etcdserver: request timed out";

    private static final Set<String> ALLOWED_OUTCOMES = Set.of(WRITTEN, TIMED_OUT);

    private static final int CLIENTS = 4;
    private static final int PUTS_PER_CLIENT = 90;

    @RegisterExtension
    final FreshServer fresh;

    LargePutsTest(ServerKind kind) {
        fresh = new FreshServer(kind, "-Xmx256m");
    }

    @Test
    void puts_beyond_heap_capacity_wait_and_are_committed() throws Exception {
        assumeTrue(fresh.kind().isNightjar(), "etcd does not limit the memory of in-flight requests");
        ByteString value = ByteString.copyFrom(new byte[1 << 20]);
        List<ApiClient> clients = new ArrayList<>();
        List<ListenableFuture<PutResponse>> responses = new ArrayList<>();
        Map<String, Integer> outcomes = new TreeMap<>();
        try {
            for (int i = 0; i < CLIENTS; i++) {
                ApiClient client = new ApiClient(fresh.server().endpoint());
                clients.add(client);
                for (int j = 0; j < PUTS_PER_CLIENT; j++) {
                    responses.add(client.asyncKv().put(ApiClient.putRequest("large/" + i + "/" + j, value)));
                }
            }
            for (ListenableFuture<PutResponse> response : responses) {
                outcomes.merge(outcome(response), 1, Integer::sum);
            }
        } finally {
            clients.forEach(ApiClient::close);
        }
        LOG.info("{}", outcomes);
        assertThat(outcomes).containsKey(WRITTEN);
        assertThat(ALLOWED_OUTCOMES).containsAll(outcomes.keySet());
        int written = outcomes.getOrDefault(WRITTEN, 0);
        assertThat(countKeys()).isBetween(written, written + outcomes.getOrDefault(TIMED_OUT, 0));
    }

    private static String outcome(ListenableFuture<PutResponse> response) throws InterruptedException {
        try {
            var _ = response.get();
            return WRITTEN;
        } catch (ExecutionException e) {
            return String.valueOf(Throwables.getRootCause(e).getMessage());
        }
    }

    private int countKeys() {
        ByteString prefix = ByteString.copyFromUtf8("large/");
        return (int) fresh.api()
                .kv()
                .range(RangeRequest.newBuilder()
                        .setKey(prefix)
                        .setRangeEnd(ApiClient.prefixEnd(prefix))
                        .setCountOnly(true)
                        .build())
                .getCount();
    }
}
