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
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest.FilterType;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Tests the NOPUT and NODELETE filters, both live and replayed from history. */
@OnEveryServer
class WatchFilterTest {
    @RegisterExtension
    final FreshServer fresh;

    WatchFilterTest(ServerKind kind) {
        fresh = new FreshServer(kind).local();
    }

    @Test
    void filters_drop_live_events() {
        assertThat(filteredResponses(0))
                .containsExactlyInAnyOrder(
                        "#0 @3 DELETE foo m3",
                        "#1 @2 PUT foo=a c2 m2 v1",
                        "#3 @2 PUT foo=a c2 m2 v1",
                        "#3 @3 DELETE foo m3");
    }

    @Test
    void filters_drop_replayed_events() {
        assertThat(filteredResponses(1))
                .containsExactlyInAnyOrder(
                        "#0 @4 DELETE foo m3", "#1 @4 PUT foo=a c2 m2 v1", "#3 @4 PUT foo=a c2 m2 v1; DELETE foo m3");
    }

    /**
     * Returns the event responses of four watches on "foo": NOPUT, NODELETE, both (with NOPUT repeated), and an unknown
     * filter. A fifth watch on a fence key marks the end of the responses.
     */
    private List<String> filteredResponses(long start) {
        try (WatchCall call = WatchCall.open(fresh.api())) {
            if (start > 0) {
                write();
            }
            var foo = WatchCall.key("foo").setStartRevision(start);
            call.create(foo.clone().addFilters(FilterType.NOPUT));
            call.create(foo.clone().addFilters(FilterType.NODELETE));
            call.create(foo.clone()
                    .addFilters(FilterType.NOPUT)
                    .addFilters(FilterType.NODELETE)
                    .addFilters(FilterType.NOPUT));
            call.create(foo.clone().addFiltersValue(99)); // an unknown filter is ignored
            call.create(WatchCall.key("fence"));
            int events = start > 0 ? 3 : 4;
            List<String> responses = new ArrayList<>();
            if (start == 0) {
                responses.addAll(
                        WireText.of(call.until(response -> response.getCreated() && response.getWatchId() == 4)));
                write();
            }
            while (responses.stream().filter(line -> line.contains("foo")).count() < events) {
                responses.add(WireText.of(call.next()));
            }
            fresh.api().put("fence", "");
            responses.addAll(
                    WireText.of(call.until(response -> WireText.of(response).contains("fence=")
                            && response.getHeader().getRevision() == 5)));
            return responses.stream().filter(line -> line.contains("foo")).toList();
        }
    }

    private void write() {
        fresh.api().put("foo", "a");
        var _ = fresh.api().delete("foo");
        fresh.api().put("fence", "");
    }
}
