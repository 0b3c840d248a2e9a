/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** The only quick-tier test that runs the server as a separate process. */
class SmokeTest {
    @RegisterExtension
    final FreshServer fresh = new FreshServer(ServerKind.NIGHTJAR);

    @Test
    void write_survives_kill_and_is_visible_to_watch_and_gateway() {
        ServerUnderTest server = fresh.server();
        long revision = fresh.api().put("a", "1");
        server.kill();
        server.start();

        try (ApiClient api = new ApiClient(server.endpoint());
                WatchCall watch = WatchCall.open(api)) {
            var _ = watch.createAndAwait(WatchCall.key("a").setStartRevision(revision));
            WatchResponse response = watch.next();
            assertThat(response.getEvents(0).getKv().getValue().toStringUtf8()).isEqualTo("1");
        }
        assertThat(ServerHttp.send(server.endpoint(), "POST", "/v3/kv/range", "{\"key\":\"YQ==\"}")
                        .body())
                .contains("\"value\":\"MQ==\"");
        assertThat(ServerHttp.get(server, "/health").statusCode()).isEqualTo(200);
    }
}
