/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.check;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Tag;
import dev.nightjar.verify.driver.ApiClient;
import dev.nightjar.verify.driver.FreshServer;
import dev.nightjar.verify.driver.OnEveryServer;
import dev.nightjar.verify.driver.Relay;
import dev.nightjar.verify.driver.ServerKind;
import dev.nightjar.verify.driver.WatchCall;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

@OnEveryServer
@Tag("full")
class TapeOfServerTest {
    @RegisterExtension
    final FreshServer fresh;

    TapeOfServerTest(ServerKind kind) {
        fresh = new FreshServer(kind);
    }

    @Test
    void all_clients_of_a_server_are_recorded() {
        Tape tape = Tape.begin(fresh.server().endpoint());
        try (Relay relay = new Relay(fresh.server());
                ApiClient watching = new ApiClient(relay.endpoint());
                ApiClient writing = new ApiClient(fresh.server().endpoint());
                WatchCall call = WatchCall.open(watching)) {
            var _ = call.created(WatchCall.key("k"));
            writing.put("k", "v");
            assertThat(call.next().getEventsCount()).isEqualTo(1);
        }
        tape.end();
        assertThat(tape.check()).isEqualTo(new Tape.Held(1, 2));
    }
}
