/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.watch;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.check.WireText;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.WatchCall;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Tests the cancellation of watches by the client. */
@OnEveryServer(ClusterSize.ONE_AND_THREE)
class WatchCancelTest {
    private static final String WATCHERS = "etcd_debugging_mvcc_watcher_total";

    @RegisterExtension
    final FreshServer fresh;

    WatchCancelTest(ServerKind kind) {
        fresh = new FreshServer(kind).local();
    }

    @Test
    void cancel_is_acknowledged_once_and_stops_events() {
        try (WatchCall call = WatchCall.open(fresh.api())) {
            var _ = call.createAndAwait(WatchCall.key("foo"));
            var _ = call.createAndAwait(WatchCall.key("foo"));
            call.cancel(0);
            assertThat(WireText.of(call.next())).isEqualTo("#0 @1 canceled");
            call.cancel(0);
            fresh.api().put("foo", "a");
            fresh.api().put("foo", "b");
            assertThat(WireText.of(call.next())).isEqualTo("#1 @2 PUT foo=a c2 m2 v1");
            assertThat(WireText.of(call.next())).isEqualTo("#1 @3 PUT foo=b c2 m3 v2");
        }
    }

    @Test
    void cancel_of_an_unknown_watch_gets_no_response() {
        try (WatchCall call = WatchCall.open(fresh.api())) {
            call.cancel(12345);
            assertThat(WireText.of(call.createAndAwait(WatchCall.key("foo")))).isEqualTo("#0 @1 created");
        }
    }

    @Test
    void unsynced_watch_can_be_canceled() {
        var _ = fresh.api().putConcurrently(3000, i -> ApiClient.putRequest("foo", ByteString.copyFromUtf8("v" + i)));
        try (WatchCall call = WatchCall.open(fresh.api())) {
            var _ = call.createAndAwait(WatchCall.key("foo").setStartRevision(1));
            call.cancel(0);
            List<String> responses = WireText.of(call.until(response -> response.getCanceled()));
            assertThat(responses.getLast()).isEqualTo("#0 @3001 canceled");
            var _ = call.createAndAwait(WatchCall.key("foo"));
            fresh.api().put("foo", "last");
            assertThat(WireText.of(call.next())).isEqualTo("#1 @3002 PUT foo=last c2 m3002 v3001");
        }
    }

    @Test
    @Tag("heavy")
    void canceled_watches_are_removed_from_the_watcher_gauge() {
        int watches = Boolean.getBoolean("nightjar.fullSize") ? 1000 : 50;
        try (WatchCall call = WatchCall.open(fresh.api())) {
            var _ = call.createAndAwait(WatchCall.key("foo"));
            for (int i = 1; i <= watches; i++) {
                var _ = call.createAndAwait(WatchCall.key("foo").setWatchId(i));
            }
            assertThat(ServerHttp.metric(fresh.server(), WATCHERS)).isEqualTo(watches + 1);
            for (int i = 1; i <= watches; i++) {
                call.cancel(i);
                assertThat(WireText.of(call.next())).isEqualTo("#" + i + " @1 canceled");
            }
            assertThat(ServerHttp.metric(fresh.server(), WATCHERS)).isEqualTo(1);
        }
    }

    @Test
    void closed_stream_and_its_watches_are_removed_from_the_gauges() {
        try (WatchCall call = WatchCall.open(fresh.api())) {
            for (int i = 0; i < 100; i++) {
                var _ = call.createAndAwait(WatchCall.key("foo"));
            }
            assertThat(ServerHttp.metric(fresh.server(), WATCHERS)).isEqualTo(100);
            assertThat(ServerHttp.metric(fresh.server(), "etcd_debugging_mvcc_watch_stream_total"))
                    .isEqualTo(1);
        }
        Await.until(
                "the stream and its watches are removed",
                Duration.ofSeconds(60),
                () -> ServerHttp.metric(fresh.server(), WATCHERS) == 0
                        && ServerHttp.metric(fresh.server(), "etcd_debugging_mvcc_watch_stream_total") == 0);
    }
}
