/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.check.WireText;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.etcdserverpb.ResponseHeader;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Tests the validation of create requests and the assignment of watch IDs. */
@OnEveryServer(ClusterSize.ONE_AND_THREE)
class WatchCreateTest {
    @RegisterExtension
    final FreshServer fresh;

    WatchCreateTest(ServerKind kind) {
        fresh = new FreshServer(kind).local();
    }

    @Test
    void watch_without_a_start_revision_receives_the_next_put() {
        try (WatchCall call = WatchCall.open(fresh.api())) {
            assertThat(WireText.of(call.createAndAwait(WatchCall.key("foo")))).isEqualTo("#0 @1 created");
            fresh.api().put("foo", "bar");
            assertThat(WireText.of(call.next())).isEqualTo("#0 @2 PUT foo=bar c2 m2 v1");
        }
    }

    @Test
    void every_response_header_has_cluster_id_member_id_and_term() {
        try (WatchCall call = WatchCall.open(fresh.api())) {
            ResponseHeader created = call.createAndAwait(WatchCall.key("foo")).getHeader();
            assertThat(created.getClusterId()).isNotZero();
            assertThat(created.getMemberId()).isNotZero();
            assertThat(created.getRaftTerm()).isPositive();
            List<WatchResponse> others = new ArrayList<>();
            fresh.api().put("foo", "bar");
            others.add(call.next());
            call.requestProgress();
            others.add(call.next());
            call.cancel(0);
            others.add(call.next());
            others.add(call.createAndAwait(WatchCall.key("foo").setStartRevision(-1)));
            fresh.api().put("foo", "bar");
            fresh.api().compact(3);
            others.add(call.createAndAwait(WatchCall.key("foo").setStartRevision(1)));
            others.add(call.next());
            assertThat(WireText.of(others))
                    .containsExactly(
                            "#0 @2 PUT foo=bar c2 m2 v1",
                            "#-1 @2 progress",
                            "#0 @2 canceled",
                            "#-1 @2 created canceled \"etcdserver: mvcc: required revision has been compacted\"",
                            "#1 @3 created",
                            "#1 @0 canceled compact 3");
            assertThat(others)
                    .allSatisfy(response -> assertThat(response.getHeader().toBuilder()
                                    .setRevision(1)
                                    .build())
                            .isEqualTo(created));
        }
    }

    @Test
    void responses_are_sent_in_request_order() {
        try (WatchCall call = WatchCall.open(fresh.api())) {
            for (int i = 0; i < 100; i++) {
                call.create(WatchCall.key("a"));
                call.create(WatchCall.key("a").setStartRevision(-1));
                call.cancel(i);
            }
            for (int i = 0; i < 100; i++) {
                assertThat(WireText.of(call.next())).isEqualTo("#" + i + " @1 created");
                assertThat(WireText.of(call.next())).startsWith("#-1 @1 created canceled");
                assertThat(WireText.of(call.next())).isEqualTo("#" + i + " @1 canceled");
            }
        }
    }

    @Test
    void rejection_reports_the_first_validation_error() {
        try (WatchCall call = WatchCall.open(fresh.api())) {
            var _ = call.createAndAwait(WatchCall.key("a").setWatchId(7));
            var invalid =
                    WatchCall.key("b").setRangeEnd(WatchCall.key("a").getKey()).setWatchId(7);
            assertThat(call.createAndAwait(invalid.clone().setStartRevision(-1)).getCancelReason())
                    .isEqualTo("etcdserver: mvcc: required revision has been compacted");
            assertThat(call.createAndAwait(invalid).getCancelReason()).isEqualTo("mvcc: watcher range is empty");
        }
    }

    /** Watch ID -1 means "no watch" or "all watches" in responses. etcd nevertheless allows a client to choose it. */
    @Test
    void negative_ids_other_than_minus_one_are_accepted() {
        try (WatchCall call = WatchCall.open(fresh.api())) {
            assertThat(WireText.of(call.createAndAwait(WatchCall.key("a").setWatchId(-2))))
                    .isEqualTo("#-2 @1 created");
            WatchResponse reserved = call.createAndAwait(WatchCall.key("a").setWatchId(-1));
            assertThat(reserved.getWatchId()).isEqualTo(-1);
            assertThat(reserved.getCanceled()).isEqualTo(fresh.kind().isNightjar());
        }
    }

    @Test
    void automatic_ids_skip_client_assigned_ids() {
        try (WatchCall call = WatchCall.open(fresh.api())) {
            assertThat(WireText.of(call.createAndAwait(WatchCall.key("a").setWatchId(1))))
                    .isEqualTo("#1 @1 created");
            assertThat(WireText.of(call.createAndAwait(WatchCall.key("a").setWatchId(1))))
                    .isEqualTo("#-1 @1 created canceled \"mvcc: duplicate watch ID provided on the WatchStream\"");
            assertThat(WireText.of(call.createAndAwait(WatchCall.key("a")))).isEqualTo("#0 @1 created");
            assertThat(WireText.of(call.createAndAwait(WatchCall.key("a")))).isEqualTo("#2 @1 created");
        }
    }

    @Test
    void rejected_duplicate_id_does_not_affect_the_existing_watch() {
        try (WatchCall call = WatchCall.open(fresh.api())) {
            var _ = call.createAndAwait(WatchCall.key("a").setWatchId(7));
            var _ = call.createAndAwait(WatchCall.key("b").setWatchId(7));
            fresh.api().put("b", "1");
            fresh.api().put("a", "1");
            assertThat(WireText.of(call.next())).isEqualTo("#7 @3 PUT a=1 c3 m3 v1");
        }
    }

    @Test
    void id_of_a_canceled_watch_can_be_reused() {
        try (WatchCall call = WatchCall.open(fresh.api())) {
            var _ = call.createAndAwait(WatchCall.key("a").setWatchId(7));
            for (int id = 0; id < 7; id++) {
                assertThat(call.createAndAwait(WatchCall.key("b")).getWatchId()).isEqualTo(id);
            }
            assertThat(call.createAndAwait(WatchCall.key("b")).getWatchId()).isEqualTo(8);
            call.cancel(7);
            assertThat(WireText.of(call.next())).isEqualTo("#7 @1 canceled");
            assertThat(WireText.of(call.createAndAwait(WatchCall.key("c").setWatchId(7))))
                    .isEqualTo("#7 @1 created");
            fresh.api().put("a", "1");
            fresh.api().put("c", "1");
            assertThat(WireText.of(call.next())).isEqualTo("#7 @3 PUT c=1 c3 m3 v1");
        }
    }

    @Test
    void ids_are_scoped_to_the_stream() {
        try (WatchCall first = WatchCall.open(fresh.api());
                WatchCall second = WatchCall.open(fresh.api())) {
            assertThat(first.createAndAwait(WatchCall.key("a")).getWatchId()).isZero();
            assertThat(second.createAndAwait(WatchCall.key("a")).getWatchId()).isZero();
            first.cancel(0);
            assertThat(WireText.of(first.next())).isEqualTo("#0 @1 canceled");
            fresh.api().put("a", "1");
            assertThat(WireText.of(second.next())).isEqualTo("#0 @2 PUT a=1 c2 m2 v1");
        }
    }

    @Test
    void negative_start_revision_is_rejected_without_closing_the_stream() {
        try (WatchCall call = WatchCall.open(fresh.api())) {
            assertThat(WireText.of(call.createAndAwait(WatchCall.key("a").setStartRevision(-1))))
                    .isEqualTo("#-1 @1 created canceled \"etcdserver: mvcc: required revision has been compacted\"");
            assertThat(WireText.of(call.createAndAwait(WatchCall.key("a")))).isEqualTo("#0 @1 created");
        }
    }

    @Test
    void empty_range_is_rejected_without_closing_the_stream() {
        try (WatchCall call = WatchCall.open(fresh.api())) {
            for (String end : new String[] {"a", "b"}) {
                WatchCreateRequest.Builder empty =
                        WatchCall.key("b").setRangeEnd(WatchCall.key(end).getKey());
                assertThat(WireText.of(call.createAndAwait(empty)))
                        .isEqualTo("#-1 @1 created canceled \"mvcc: watcher range is empty\"");
            }
            assertThat(WireText.of(call.createAndAwait(WatchCall.key("a")))).isEqualTo("#0 @1 created");
        }
    }

    @Test
    void empty_request_is_ignored() {
        try (WatchCall call = WatchCall.open(fresh.api())) {
            call.send(WatchRequest.getDefaultInstance());
            assertThat(WireText.of(call.createAndAwait(WatchCall.key("a")))).isEqualTo("#0 @1 created");
        }
    }
}
