/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.watch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.Relay;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests a client that loses its connection after each response and resumes at the header revision plus one, as APISIX
 * does.
 */
@OnEveryServer
class WatchResumeTest {
    @RegisterExtension
    final FreshServer fresh;

    WatchResumeTest(ServerKind kind) {
        fresh = new FreshServer(kind).local();
    }

    @ParameterizedTest
    @ValueSource(ints = {900, 1500})
    void resuming_client_receives_every_event_of_a_long_history(int events) {
        assumeTrue(events <= 1000 || fresh.kind().isNightjar(), "etcd loses events beyond 1,000 revisions");
        assertGetsEveryPut(events, 1000, WatchCall.prefix("k/"));
    }

    /** The history exceeds the 16 MiB limit of one fragmented response. */
    @Test
    void resuming_client_receives_every_event_of_fragmented_responses() {
        assertGetsEveryPut(20, 1 << 20, WatchCall.prefix("k/").setFragment(true));
    }

    private void assertGetsEveryPut(int puts, int valueBytes, WatchCreateRequest.Builder watch) {
        ByteString value = ByteString.copyFrom(new byte[valueBytes]);
        long last = fresh.api().putConcurrently(puts, i -> ApiClient.putRequest("k/" + i, value));
        List<Long> revisions = new ArrayList<>();
        try (Relay relay = new Relay(fresh.server())) {
            long header = 0;
            while (header < last) {
                try (ApiClient api = new ApiClient(relay.endpoint());
                        WatchCall call = WatchCall.open(api)) {
                    call.createAndAwait(watch.setStartRevision(header + 1));
                    for (WatchResponse fragment : call.until(response -> !response.getFragment())) {
                        fragment.getEventsList()
                                .forEach(event -> revisions.add(event.getKv().getModRevision()));
                        header = fragment.getHeader().getRevision();
                    }
                    relay.resetConnections();
                }
            }
        }
        assertThat(revisions)
                .hasSize(puts)
                .isEqualTo(LongStream.rangeClosed(2, last).boxed().toList());
    }
}
