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
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import io.grpc.Context;
import io.grpc.Metadata;
import io.grpc.Status;
import java.time.Duration;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Tests the lifecycle of a watch stream. */
@OnEveryServer(ClusterSize.ONE_AND_THREE)
class WatchStreamTest {
    @RegisterExtension
    final FreshServer fresh;

    WatchStreamTest(ServerKind kind) {
        fresh = new FreshServer(kind).local();
    }

    @Test
    void events_continue_after_the_client_half_closes() {
        try (WatchCall call = WatchCall.open(fresh.api())) {
            var _ = call.createAndAwait(WatchCall.key("foo"));
            call.halfClose();
            fresh.api().put("foo", "a");
            assertThat(WireText.of(call.next())).isEqualTo("#0 @2 PUT foo=a c2 m2 v1");
            fresh.api().put("foo", "b");
            assertThat(WireText.of(call.next())).isEqualTo("#0 @3 PUT foo=b c2 m3 v2");
        }
    }

    @Test
    void nothing_is_sent_before_the_first_request() {
        try (WatchCall call = WatchCall.open(fresh.api())) {
            fresh.api().put("foo", "a");
            assertThat(call.nextWithin(Duration.ofMillis(300))).isEmpty();
            assertThat(WireText.of(call.createAndAwait(WatchCall.key("foo")))).isEqualTo("#0 @2 created");
        }
    }

    /** As with etcd, a client that waits for the headers before sending a request blocks forever. */
    @Test
    void response_headers_are_sent_with_the_first_response() {
        try (WatchCall call = WatchCall.open(fresh.api())) {
            Await.until(
                    "the stream is registered",
                    Duration.ofSeconds(60),
                    () -> ServerHttp.metric(fresh.server(), "etcd_debugging_mvcc_watch_stream_total") == 1);
            assertThat(call.nextWithin(Duration.ofMillis(300))).isEmpty();
            assertThat(call.hasHeaders()).isFalse();
            var _ = call.createAndAwait(WatchCall.key("foo"));
            assertThat(call.hasHeaders()).isTrue();
        }
    }

    @Test
    void deadline_closes_the_stream_and_removes_its_watches() throws Exception {
        try (ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
                Context.CancellableContext withDeadline =
                        Context.current().withDeadlineAfter(6, TimeUnit.SECONDS, timer)) {
            WatchCall call = withDeadline.call(() -> WatchCall.open(fresh.api()));
            var _ = call.createAndAwait(WatchCall.key("foo"));
            assertThat(call.awaitEnd().getCode()).isEqualTo(Status.Code.DEADLINE_EXCEEDED);
            Await.until(
                    "the watch is removed",
                    Duration.ofSeconds(60),
                    () -> ServerHttp.metric(fresh.server(), "etcd_debugging_mvcc_watcher_total") == 0);
        }
    }

    @Test
    void require_leader_stream_works_while_there_is_a_leader() {
        Metadata metadata = new Metadata();
        metadata.put(Metadata.Key.of("hasleader", Metadata.ASCII_STRING_MARSHALLER), "true");
        try (WatchCall call = WatchCall.open(fresh.api(), metadata)) {
            assertThat(WireText.of(call.createAndAwait(WatchCall.key("foo")))).isEqualTo("#0 @1 created");
        }
    }

    @Test
    void oversized_request_closes_only_its_own_stream() {
        try (WatchCall call = WatchCall.open(fresh.api());
                WatchCall other = WatchCall.open(fresh.api())) {
            var _ = other.createAndAwait(WatchCall.key("foo"));
            call.create(WatchCreateRequest.newBuilder().setKey(ByteString.copyFrom(new byte[3 << 20])));
            assertThat(call.awaitEnd().getCode()).isEqualTo(Status.Code.RESOURCE_EXHAUSTED);
            fresh.api().put("foo", "a");
            assertThat(WireText.of(other.next())).isEqualTo("#0 @2 PUT foo=a c2 m2 v1");
        }
    }

    @Test
    void server_shutdown_closes_the_stream_with_unavailable() {
        try (WatchCall call = WatchCall.open(fresh.api())) {
            var _ = call.createAndAwait(WatchCall.key("foo"));
            var _ = fresh.server().terminate();
            assertThat(call.awaitEnd().getCode()).isEqualTo(Status.Code.UNAVAILABLE);
        }
    }

    @Test
    void watch_resumes_from_its_last_revision_after_a_restart() {
        try (WatchCall call = WatchCall.open(fresh.api())) {
            var _ = call.createAndAwait(WatchCall.key("foo"));
            fresh.api().put("foo", "a");
            assertThat(WireText.of(call.next())).isEqualTo("#0 @2 PUT foo=a c2 m2 v1");
        }
        fresh.api().put("foo", "b");
        fresh.server().kill();
        fresh.server().start();
        try (ApiClient reconnected = new ApiClient(fresh.server().endpoint());
                WatchCall call = WatchCall.open(reconnected)) {
            var _ = call.createAndAwait(WatchCall.key("foo").setStartRevision(3));
            assertThat(WireText.of(call.next())).isEqualTo("#0 @3 PUT foo=b c2 m3 v2");
            reconnected.put("foo", "c");
            assertThat(WireText.of(call.next())).isEqualTo("#0 @4 PUT foo=c c2 m4 v3");
        }
    }
}
