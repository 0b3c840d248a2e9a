/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.check;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.Relay;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.WatchCall;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

@OnEveryServer
@Tag("full")
class TrafficRecorderServerTest {
    @RegisterExtension
    final FreshServer fresh;

    TrafficRecorderServerTest(ServerKind kind) {
        fresh = new FreshServer(kind).local();
    }

    @Test
    void all_clients_of_a_server_are_recorded() {
        TrafficRecorder recorder = TrafficRecorder.start(fresh.server().endpoint());
        try (Relay relay = new Relay(fresh.server());
                ApiClient watchClient = new ApiClient(relay.endpoint());
                ApiClient writeClient = new ApiClient(fresh.server().endpoint());
                WatchCall call = WatchCall.open(watchClient)) {
            var _ = call.createAndAwait(WatchCall.key("k"));
            writeClient.put("k", "v");
            assertThat(call.next().getEventsCount()).isEqualTo(1);
        }
        recorder.stop();
        assertThat(recorder.check(WatchChecks.ALL)).isEqualTo(new TrafficRecorder.Summary(1, 2));
    }
}
