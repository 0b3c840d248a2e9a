/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.check.WireText;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Tests the {@code prev_kv} field of events. */
@OnEveryServer
class WatchPreviousValueTest {
    @RegisterExtension
    final FreshServer fresh;

    WatchPreviousValueTest(ServerKind kind) {
        fresh = new FreshServer(kind).local();
    }

    private static final String[] EVENTS = {
        "PUT x=1 c2 m2 v1", "PUT x=2 c2 m3 v2 prev x=1 c2 m2 v1", "DELETE x m4 prev x=2 c2 m3 v2", "PUT x=3 c5 m5 v1"
    };

    private void writeHistory() {
        fresh.api().put("x", "1");
        fresh.api().put("x", "2");
        var _ = fresh.api().delete("x");
        fresh.api().put("x", "3");
    }

    @Test
    void live_updates_and_deletes_have_prev_kv() {
        try (WatchCall call = WatchCall.open(fresh.api())) {
            var _ = call.createAndAwait(WatchCall.key("x").setPrevKv(true));
            writeHistory();
            assertThat(WireText.events(call.events(4))).containsExactly(EVENTS);
        }
    }

    @Test
    void replayed_updates_and_deletes_have_prev_kv() {
        writeHistory();
        try (WatchCall call = WatchCall.open(fresh.api())) {
            var _ = call.createAndAwait(WatchCall.key("x").setPrevKv(true).setStartRevision(1));
            assertThat(WireText.events(call.events(4))).containsExactly(EVENTS);
        }
    }

    @Test
    void prev_kv_is_sent_only_to_the_watch_that_requested_it() {
        try (WatchCall call = WatchCall.open(fresh.api());
                WatchCall other = WatchCall.open(fresh.api())) {
            fresh.api().put("x", "1");
            var _ = call.createAndAwait(WatchCall.key("x").setPrevKv(true));
            var _ = call.createAndAwait(WatchCall.key("x"));
            var _ = other.createAndAwait(WatchCall.key("x"));
            fresh.api().put("x", "2");
            assertThat(List.of(WireText.of(call.next()), WireText.of(call.next())))
                    .containsExactlyInAnyOrder("#0 @3 PUT x=2 c2 m3 v2 prev x=1 c2 m2 v1", "#1 @3 PUT x=2 c2 m3 v2");
            assertThat(WireText.of(other.next())).isEqualTo("#0 @3 PUT x=2 c2 m3 v2");
        }
    }

    @Test
    void each_key_of_a_range_delete_has_its_own_prev_kv() {
        fresh.api().put("x1", "a");
        fresh.api().put("x2", "b");
        fresh.api().put("x1", "c");
        try (WatchCall call = WatchCall.open(fresh.api())) {
            var _ = call.createAndAwait(WatchCall.prefix("x").setPrevKv(true));
            var range = WatchCall.prefix("x");
            var _ = fresh.api()
                    .kv()
                    .deleteRange(DeleteRangeRequest.newBuilder()
                            .setKey(range.getKey())
                            .setRangeEnd(range.getRangeEnd())
                            .build());
            assertThat(WireText.of(call.next()))
                    .isEqualTo("#0 @5 DELETE x1 m5 prev x1=c c2 m4 v2; DELETE x2 m5 prev x2=b c3 m3 v1");
        }
    }

    @Test
    void prev_kv_is_omitted_if_the_previous_revision_is_below_the_compacted_revision() {
        writeHistory();
        fresh.api().compact(4);
        try (WatchCall call = WatchCall.open(fresh.api())) {
            var _ = call.createAndAwait(WatchCall.key("x").setPrevKv(true).setStartRevision(4));
            assertThat(WireText.events(call.events(2))).containsExactly("DELETE x m4", "PUT x=3 c5 m5 v1");
            fresh.api().put("x", "4");
            assertThat(WireText.of(call.next())).isEqualTo("#0 @6 PUT x=4 c5 m6 v2 prev x=3 c5 m5 v1");
        }
    }

    @Test
    void prev_kv_is_sent_if_the_previous_revision_is_the_compacted_revision() {
        writeHistory();
        fresh.api().compact(3);
        try (WatchCall call = WatchCall.open(fresh.api())) {
            var _ = call.createAndAwait(WatchCall.key("x").setPrevKv(true).setStartRevision(4));
            assertThat(WireText.events(call.events(2))).containsExactly(EVENTS[2], EVENTS[3]);
        }
    }
}
