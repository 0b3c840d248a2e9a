/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.check.WireText;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.WatchCall;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Tests the effect of compaction on watches. */
@OnEveryServer(ClusterSize.ONE_AND_THREE)
class WatchCompactionTest {
    @RegisterExtension
    final FreshServer fresh;

    WatchCompactionTest(ServerKind kind) {
        fresh = new FreshServer(kind).local();
    }

    @Test
    void watch_starting_below_the_compacted_revision_is_canceled_with_that_revision() {
        for (int i = 0; i < 20; i++) {
            fresh.api().put("x", "v");
        }
        fresh.api().compact(10);
        try (WatchCall call = WatchCall.open(fresh.api())) {
            assertThat(WireText.of(call.createAndAwait(WatchCall.key("x").setStartRevision(3))))
                    .isEqualTo("#0 @21 created");
            assertThat(WireText.of(call.next())).isEqualTo("#0 @0 canceled compact 10");
            assertThat(call.nextWithin(Duration.ofMillis(300))).isEmpty();
            var _ = call.createAndAwait(WatchCall.key("x").setStartRevision(10));
            var replayed = call.events(12);
            assertThat(replayed)
                    .allSatisfy(response -> assertThat(response.getWatchId()).isEqualTo(1));
            assertThat(replayed.getFirst().getEvents(0).getKv().getModRevision())
                    .isEqualTo(10);
        }
    }

    /** Client libraries cancel a compacted watch and wait for the response. */
    @Test
    void cancel_of_a_compacted_watch_is_acknowledged_once() {
        fresh.api().put("x", "a");
        fresh.api().put("x", "b");
        fresh.api().compact(3);
        try (WatchCall call = WatchCall.open(fresh.api())) {
            var _ = call.createAndAwait(WatchCall.key("x").setStartRevision(1));
            assertThat(WireText.of(call.next())).isEqualTo("#0 @0 canceled compact 3");
            call.cancel(0);
            assertThat(WireText.of(call.next())).isEqualTo("#0 @3 canceled");
            call.cancel(0);
            assertThat(WireText.of(call.createAndAwait(WatchCall.key("x")))).isEqualTo("#1 @3 created");
        }
    }

    @Test
    void synced_watch_is_unaffected_by_compaction() {
        try (WatchCall call = WatchCall.open(fresh.api())) {
            var _ = call.createAndAwait(WatchCall.key("x"));
            fresh.api().put("x", "a");
            assertThat(WireText.of(call.next())).isEqualTo("#0 @2 PUT x=a c2 m2 v1");
            for (int i = 0; i < 5; i++) {
                fresh.api().put("y", "b");
            }
            fresh.api().compact(7);
            fresh.api().put("x", "c");
            assertThat(WireText.of(call.next())).isEqualTo("#0 @8 PUT x=c c2 m8 v2");
        }
    }

    @Test
    void delete_at_the_compacted_revision_is_delivered() {
        writeDeleteAtRevisionFive(fresh.api());
        fresh.api().compact(5);
        assertDeleteAtRevisionFive(fresh.api());
    }

    @Test
    void delete_at_the_compacted_revision_is_delivered_after_a_restart() {
        writeDeleteAtRevisionFive(fresh.api());
        fresh.api().compact(5);
        fresh.server().kill();
        fresh.server().start();
        try (ApiClient reconnected = new ApiClient(fresh.server().endpoint())) {
            assertDeleteAtRevisionFive(reconnected);
        }
    }

    private static void writeDeleteAtRevisionFive(ApiClient api) {
        api.put("k", "2");
        api.put("k", "3");
        api.put("k", "4");
        var _ = api.delete("k");
        api.put("k", "6");
    }

    private static void assertDeleteAtRevisionFive(ApiClient api) {
        try (WatchCall call = WatchCall.open(api)) {
            var _ = call.createAndAwait(WatchCall.key("k").setStartRevision(5));
            assertThat(WireText.events(call.events(2))).containsExactly("DELETE k m5", "PUT k=6 c6 m6 v1");
        }
    }

    @Test
    void delete_at_the_current_revision_survives_compaction() {
        fresh.api().put("a", "1");
        fresh.api().put("b", "1");
        var _ = fresh.api().delete("a");
        fresh.api().compact(4);
        try (WatchCall call = WatchCall.open(fresh.api())) {
            var _ = call.createAndAwait(WatchCall.key("a").setStartRevision(4));
            assertThat(WireText.of(call.next())).isEqualTo("#0 @4 DELETE a m4");
        }
    }

    /** In etcd, a compacted watch blocks progress responses for its entire stream until the client cancels it. */
    @Test
    void compacted_watch_does_not_block_stream_progress() {
        fresh.api().put("x", "a");
        fresh.api().put("x", "b");
        fresh.api().compact(3);
        try (WatchCall call = WatchCall.open(fresh.api())) {
            var _ = call.createAndAwait(WatchCall.key("x").setStartRevision(1));
            assertThat(WireText.of(call.next())).isEqualTo("#0 @0 canceled compact 3");
            var _ = call.createAndAwait(WatchCall.key("x"));
            call.requestProgress();
            if (fresh.kind().isNightjar()) {
                assertThat(WireText.of(call.next())).isEqualTo("#-1 @3 progress");
            } else {
                assertThat(call.nextWithin(Duration.ofSeconds(1))).isEmpty();
            }
        }
    }
}
