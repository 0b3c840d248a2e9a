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
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Tests which writes produce events and in which order, both live and replayed from history. */
@OnEveryServer
class WatchEventTest {
    @RegisterExtension
    final FreshServer fresh;

    WatchEventTest(ServerKind kind) {
        fresh = new FreshServer(kind).local();
    }

    @Test
    void put_of_the_same_value_produces_an_event_but_delete_of_a_missing_key_does_not() {
        assertLiveAndReplayedEvents(
                () -> {
                    fresh.api().put("k", "a");
                    fresh.api().put("k", "a");
                    var _ = fresh.api()
                            .kv()
                            .put(PutRequest.newBuilder()
                                    .setKey(key("k"))
                                    .setIgnoreValue(true)
                                    .build());
                    assertThat(fresh.api().delete("k/none").getHeader().getRevision())
                            .isEqualTo(4);
                    fresh.api().put("k", "");
                },
                "PUT k=a c2 m2 v1",
                "PUT k=a c2 m3 v2",
                "PUT k=a c2 m4 v3",
                "PUT k= c2 m5 v4");
    }

    @Test
    void events_of_nested_transactions_are_in_operation_order() {
        assertLiveAndReplayedEvents(
                () -> {
                    fresh.api().put("k5", "old");
                    TxnRequest inner = TxnRequest.newBuilder()
                            .addSuccess(put("k7"))
                            .addSuccess(RequestOp.newBuilder()
                                    .setRequestDeleteRange(
                                            DeleteRangeRequest.newBuilder().setKey(key("k5"))))
                            .addSuccess(put("k6"))
                            .build();
                    var _ = fresh.api()
                            .kv()
                            .txn(TxnRequest.newBuilder()
                                    .addSuccess(put("k9"))
                                    .addSuccess(RequestOp.newBuilder().setRequestTxn(inner))
                                    .addSuccess(put("k1"))
                                    .build());
                },
                "PUT k5=old c2 m2 v1",
                "PUT k9= c3 m3 v1",
                "PUT k7= c3 m3 v1",
                "DELETE k5 m3",
                "PUT k6= c3 m3 v1",
                "PUT k1= c3 m3 v1");
    }

    private void assertLiveAndReplayedEvents(Runnable writes, String... events) {
        try (WatchCall live = WatchCall.open(fresh.api());
                WatchCall replay = WatchCall.open(fresh.api())) {
            var _ = live.createAndAwait(WatchCall.prefix("k"));
            writes.run();
            assertThat(WireText.events(live.events(events.length))).containsExactly(events);
            var _ = replay.createAndAwait(WatchCall.prefix("k").setStartRevision(1));
            assertThat(WireText.events(replay.events(events.length))).containsExactly(events);
        }
    }

    private static RequestOp put(String key) {
        return RequestOp.newBuilder()
                .setRequestPut(ApiClient.putRequest(key, ByteString.EMPTY))
                .build();
    }

    private static ByteString key(String key) {
        return ByteString.copyFromUtf8(key);
    }
}
