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
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.Relay;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.WatchCall;
import io.grpc.Status;
import java.time.Duration;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Tests watches whose connection is reset or silently dropped. */
@OnEveryServer
class WatchConnectionTest {
    private static final String WATCHERS = "etcd_debugging_mvcc_watcher_total";

    /** Exceeds the sum of the server's keepalive interval and timeout. */
    private static final Duration READ_PAUSE = Duration.ofSeconds(8);

    @RegisterExtension
    final FreshServer fresh;

    WatchConnectionTest(ServerKind kind) {
        fresh = new FreshServer(kind, "--grpc-keepalive-interval=1s", "--grpc-keepalive-timeout=5s").local();
    }

    /** One unreachable client has no pending events, and the other has more than the server can flush. */
    @Test
    void keepalive_removes_watches_of_unreachable_clients_but_not_of_idle_ones() {
        try (Relay relay = new Relay(fresh.server());
                ApiClient idle = new ApiClient(relay.endpoint());
                ApiClient busy = new ApiClient(relay.endpoint());
                ApiClient quiet = new ApiClient(fresh.server().endpoint());
                WatchCall idleCall = WatchCall.open(idle);
                WatchCall busyCall = WatchCall.open(busy);
                WatchCall quietCall = WatchCall.open(quiet)) {
            var _ = idleCall.createAndAwait(WatchCall.key("idle"));
            var _ = busyCall.createAndAwait(WatchCall.key("busy"));
            var _ = quietCall.createAndAwait(WatchCall.key("quiet"));
            assertThat(ServerHttp.metric(fresh.server(), WATCHERS)).isEqualTo(3);
            relay.dropTraffic();
            ByteString large = ByteString.copyFrom(new byte[100_000]);
            var _ = fresh.api().putConcurrently(200, _ -> ApiClient.putRequest("busy", large));
            Await.until(
                    "the watches of the unreachable clients are removed",
                    Duration.ofSeconds(60),
                    () -> ServerHttp.metric(fresh.server(), WATCHERS) == 1);
            fresh.api().put("quiet", "a");
            assertThat(WireText.of(quietCall.next())).isEqualTo("#0 @202 PUT quiet=a c202 m202 v1");
        }
    }

    /** The connection acknowledges pings even while its streams are blocked by flow control. */
    @Test
    void client_that_stops_reading_beyond_the_keepalive_timeout_stays_connected_and_gets_all_events() {
        try (ApiClient client = new ApiClient(fresh.server().endpoint());
                WatchCall call = WatchCall.openUnread(client)) {
            call.read(1);
            var _ = call.createAndAwait(WatchCall.prefix("k/"));
            ByteString large = ByteString.copyFrom(new byte[100_000]);
            long last = fresh.api().putConcurrently(200, i -> ApiClient.putRequest("k/" + i, large));
            assertThat(call.nextWithin(READ_PAUSE)).isEmpty();
            call.read(Integer.MAX_VALUE);
            assertThat(call.events(200).stream().flatMap(response -> response.getEventsList().stream()))
                    .extracting(event -> event.getKv().getModRevision())
                    .containsExactlyElementsOf(
                            LongStream.rangeClosed(2, last).boxed().toList());
        }
    }

    /**
     * A client resumes from the last revision that it received. An idle watch gets periodic progress only every ten
     * minutes, so Nightjar also sends a progress notification on compaction. etcd does not, and cancels the resumed
     * watch.
     */
    @Test
    void idle_watch_resumes_after_a_compaction_and_a_connection_reset() {
        try (Relay relay = new Relay(fresh.server());
                ApiClient client = new ApiClient(relay.endpoint());
                WatchCall broken = WatchCall.open(client);
                WatchCall next = WatchCall.open(fresh.api())) {
            var quiet = WatchCall.prefix("quiet/").setProgressNotify(true);
            long lastRevision = broken.createAndAwait(quiet).getHeader().getRevision();
            long last = fresh.api().putConcurrently(3000, i -> ApiClient.putRequest("other/" + i, ByteString.EMPTY));
            fresh.api().compact(last);
            if (fresh.kind().isNightjar()) {
                lastRevision = broken.next().getHeader().getRevision();
            }
            relay.resetConnections();
            assertThat(broken.awaitEnd().getCode()).isEqualTo(Status.Code.UNAVAILABLE);
            var _ = next.createAndAwait(quiet.setStartRevision(lastRevision + 1));
            fresh.api().put("quiet/a", "");
            assertThat(WireText.of(next.next()))
                    .isEqualTo(
                            fresh.kind().isNightjar()
                                    ? "#0 @3002 PUT quiet/a= c3002 m3002 v1"
                                    : "#0 @0 canceled compact 3001");
        }
    }
}
