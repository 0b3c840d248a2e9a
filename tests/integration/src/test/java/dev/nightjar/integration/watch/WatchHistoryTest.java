/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.watch;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.check.WireText;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.mvccpb.Event;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Tests that watches with a past or future start revision receive whole revisions without gaps or duplicates. */
@OnEveryServer
class WatchHistoryTest {
    @RegisterExtension
    final FreshServer fresh;

    WatchHistoryTest(ServerKind kind) {
        fresh = new FreshServer(kind).local();
    }

    @Test
    void watch_with_a_future_start_revision_skips_earlier_events() {
        try (WatchCall call = WatchCall.open(fresh.api())) {
            assertThat(WireText.of(call.createAndAwait(WatchCall.key("foo").setStartRevision(10))))
                    .isEqualTo("#0 @1 created");
            putSequentially("foo", 9);
            assertThat(WireText.of(call.next())).isEqualTo("#0 @10 PUT foo=9 c2 m10 v9");
        }
    }

    @Test
    void maximum_start_revision_is_accepted_and_never_reached() {
        try (WatchCall call = WatchCall.open(fresh.api())) {
            var _ = call.createAndAwait(WatchCall.key("foo").setStartRevision(Long.MAX_VALUE));
            var _ = call.createAndAwait(WatchCall.key("foo"));
            fresh.api().put("foo", "1");
            assertThat(WireText.of(call.next())).isEqualTo("#1 @2 PUT foo=1 c2 m2 v1");
        }
    }

    @Test
    void history_of_a_prefix_is_replayed_in_order() {
        fresh.api().put("foo1", "a");
        fresh.api().put("foo2", "b");
        fresh.api().put("foo1", "c");
        fresh.api().put("foo2", "d");
        try (WatchCall call = WatchCall.open(fresh.api())) {
            var _ = call.createAndAwait(WatchCall.prefix("foo").setStartRevision(1));
            assertThat(WireText.events(call.events(4)))
                    .containsExactly(
                            "PUT foo1=a c2 m2 v1", "PUT foo2=b c3 m3 v1", "PUT foo1=c c2 m4 v2", "PUT foo2=d c3 m5 v2");
        }
    }

    @Test
    void watch_starting_at_the_current_revision_replays_it() {
        fresh.api().put("foo", "a");
        fresh.api().put("foo", "b");
        try (WatchCall call = WatchCall.open(fresh.api())) {
            var _ = call.createAndAwait(WatchCall.key("foo").setStartRevision(3));
            assertThat(WireText.of(call.next())).isEqualTo("#0 @3 PUT foo=b c2 m3 v2");
            fresh.api().put("foo", "c");
            assertThat(WireText.of(call.next())).isEqualTo("#0 @4 PUT foo=c c2 m4 v3");
        }
    }

    @Test
    void long_history_is_replayed_before_any_progress_notification() {
        putPipelined("foo", 1001);
        try (WatchCall call = WatchCall.open(fresh.api())) {
            var _ = call.createAndAwait(WatchCall.key("foo").setStartRevision(1).setProgressNotify(true));
            List<WatchResponse> responses = call.events(1001);
            assertThat(responses)
                    .allSatisfy(
                            response -> assertThat(response.getEventsCount()).isPositive())
                    .allSatisfy(response ->
                            assertThat(response.getHeader().getRevision()).isEqualTo(1002));
            assertThat(revisions(responses))
                    .containsExactlyElementsOf(
                            LongStream.rangeClosed(2, 1002).boxed().toList());
            awaitProgress(call, "#-1 @1002 progress");
        }
    }

    /** Repeats the progress request until there is a response, because it is dropped while a watch is unsynced. */
    private static void awaitProgress(WatchCall call, String expected) {
        for (int i = 0; i < 600; i++) {
            call.requestProgress();
            var response = call.nextWithin(Duration.ofMillis(100));
            if (response.isPresent()) {
                assertThat(WireText.of(response.get())).isEqualTo(expected);
                return;
            }
        }
        throw new AssertionError("no progress response");
    }

    @Test
    void transaction_events_arrive_in_one_response_live_and_replayed() {
        try (WatchCall call = WatchCall.open(fresh.api())) {
            var _ = call.createAndAwait(WatchCall.prefix("k"));
            putInOneTxn(0);
            String expected = "#%d @2 PUT k0=0 c2 m2 v1; PUT k1=0 c2 m2 v1; PUT k2=0 c2 m2 v1";
            assertThat(WireText.of(call.next())).isEqualTo(expected.formatted(0));
            var _ = call.createAndAwait(WatchCall.prefix("k").setStartRevision(1));
            assertThat(WireText.of(call.next())).isEqualTo(expected.formatted(1));
        }
    }

    @Test
    void long_history_is_batched_on_revision_boundaries() {
        int transactions = 1500;
        for (int i = 0; i < transactions; i++) {
            putInOneTxn(i);
        }
        try (WatchCall call = WatchCall.open(fresh.api())) {
            var _ = call.createAndAwait(WatchCall.prefix("k").setStartRevision(1));
            List<WatchResponse> responses = call.events(3 * transactions);
            assertThat(revisions(responses))
                    .containsExactlyElementsOf(LongStream.range(2, 2 + transactions)
                            .boxed()
                            .flatMap(revision ->
                                    LongStream.of(revision, revision, revision).boxed())
                            .toList());
            assertThat(responses)
                    .allSatisfy(response ->
                            assertThat(response.getEventsCount() % 3).isZero());
        }
    }

    @Test
    void many_watches_replay_history_while_others_are_rejected() {
        putPipelined("x", 1000);
        try (WatchCall call = WatchCall.open(fresh.api())) {
            for (int i = 0; i < 50; i++) {
                call.create(WatchCall.key("x").setStartRevision(2));
                call.create(WatchCall.key("x").setStartRevision(-1));
            }
            Map<Long, List<Long>> byWatch = new HashMap<>();
            int rejected = 0;
            for (WatchResponse response : call.events(50 * 1000)) {
                rejected += response.getCanceled() && response.getWatchId() == -1 ? 1 : 0;
                response.getEventsList()
                        .forEach(event -> byWatch.computeIfAbsent(response.getWatchId(), _ -> new ArrayList<>())
                                .add(event.getKv().getModRevision()));
            }
            assertThat(rejected).isEqualTo(50);
            assertThat(byWatch).hasSize(50);
            List<Long> expected = LongStream.rangeClosed(2, 1001).boxed().toList();
            assertThat(byWatch.values())
                    .allSatisfy(revisions -> assertThat(revisions).isEqualTo(expected));
        }
    }

    /**
     * Clients resume from the header revision of the created response, so the first event must follow it directly. etcd
     * reads that revision after registering the watch, so its header may cover events that are still to be delivered.
     */
    @Test
    @Tag("heavy")
    void first_event_batch_directly_follows_the_created_revision_under_concurrent_writes() throws InterruptedException {
        int watches = Boolean.getBoolean("nightjar.fullSize") ? 1200 : 300;
        try (BusyWriter writer = new BusyWriter(8, this::putInOneTxn)) {
            for (int i = 0; i < watches; i++) {
                try (WatchCall call = WatchCall.open(fresh.api())) {
                    long createdRevision = call.createAndAwait(WatchCall.prefix("k"))
                            .getHeader()
                            .getRevision();
                    List<Long> received = revisions(List.of(call.next()));
                    long first = received.getFirst();
                    assertThat(received).startsWith(first, first, first);
                    assertThat(first)
                            .isBetween(
                                    fresh.kind().isNightjar() ? createdRevision + 1 : createdRevision - 50,
                                    createdRevision + 1);
                }
            }
            assertThat(writer.stop()).as("transactions").isGreaterThan(100);
        }
    }

    private void putSequentially(String key, int count) {
        for (int i = 1; i <= count; i++) {
            fresh.api().put(key, Integer.toString(i));
        }
    }

    private void putPipelined(String key, int count) {
        var _ = fresh.api().putConcurrently(count, i -> ApiClient.putRequest(key, ByteString.copyFromUtf8("v" + i)));
    }

    private void putInOneTxn(int value) {
        TxnRequest.Builder txn = TxnRequest.newBuilder();
        for (int key = 0; key < 3; key++) {
            txn.addSuccess(RequestOp.newBuilder()
                    .setRequestPut(PutRequest.newBuilder()
                            .setKey(ByteString.copyFromUtf8("k" + key))
                            .setValue(ByteString.copyFromUtf8(Integer.toString(value)))));
        }
        var _ = fresh.api().kv().txn(txn.build());
    }

    private static List<Long> revisions(List<WatchResponse> responses) {
        return responses.stream()
                .flatMap(response -> response.getEventsList().stream())
                .map(Event::getKv)
                .map(kv -> kv.getModRevision())
                .toList();
    }
}
