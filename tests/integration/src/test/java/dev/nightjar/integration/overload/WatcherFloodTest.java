/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.overload;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.v3lockpb.LockRequest;
import io.grpc.Status;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** When watcher memory is full, its largest holder gives way. */
@Tag("overload")
class WatcherFloodTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    @RegisterExtension
    final FreshServer fresh = new FreshServer(ServerKind.NIGHTJAR, "-Xmx64m");

    @Test
    void largest_stream_ends_for_a_new_watch_or_lock_waiter() {
        ApiClient api = fresh.api();
        try (ApiClient greedy = new ApiClient(fresh.server().endpoint());
                WatchCall bystander = WatchCall.open(api);
                WatchCall first = WatchCall.open(greedy);
                WatchCall second = WatchCall.open(greedy)) {
            fill(first);
            assertThat(bystander.createAndAwait(WatchCall.key("new")).getCancelReason())
                    .isEmpty();
            assertThat(first.awaitEnd().getCode()).isEqualTo(Status.Code.UNAVAILABLE);
            Await.until("the watchers are released", TIMEOUT, () -> metric("etcd_debugging_mvcc_watcher_total") == 1);

            fill(second);
            api.put("lock/owner", "");
            var waiter = api.asyncLock()
                    .lock(LockRequest.newBuilder()
                            .setName(ByteString.copyFromUtf8("lock"))
                            .setLease(api.grant(600))
                            .build());
            assertThat(second.awaitEnd().getCode()).isEqualTo(Status.Code.UNAVAILABLE);
            var _ = api.delete("lock/owner");
            assertThat(waiter).succeedsWithin(TIMEOUT);

            api.put("new", "");
            assertThat(bystander.next().getEventsCount()).isEqualTo(1);
        }
        assertThat(new PoolMetrics(fresh.server()).evictions("streams")).isEqualTo(2);
        var _ = fresh.server().output().await(PoolMetrics.EVICTION_MESSAGE, TIMEOUT);
    }

    /** Creates ever smaller watchers until none fits. */
    private static void fill(WatchCall stream) {
        for (int bytes = 1_500_000; bytes > 0; ) {
            if (stream.createAndAwait(WatchCall.key("k".repeat(bytes))).getCanceled()) {
                bytes /= 2;
            }
        }
    }

    private double metric(String name) {
        return ServerHttp.metric(fresh.server(), name);
    }
}
