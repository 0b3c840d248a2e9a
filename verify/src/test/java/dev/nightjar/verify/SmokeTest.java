/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.api.etcdserverpb.WatchResponse;
import dev.nightjar.verify.driver.ApiClient;
import dev.nightjar.verify.driver.FreshServer;
import dev.nightjar.verify.driver.ServerHttp;
import dev.nightjar.verify.driver.ServerKind;
import dev.nightjar.verify.driver.ServerUnderTest;
import dev.nightjar.verify.driver.WatchCall;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** The only test of the quick tier that meets the server as a process. */
class SmokeTest {
    @RegisterExtension
    final FreshServer fresh = new FreshServer(ServerKind.NIGHTJAR);

    @Test
    void a_write_survives_a_kill_and_reaches_a_watcher_and_the_gateway() {
        ServerUnderTest server = fresh.server();
        long revision = fresh.api().put("a", "1");
        server.kill();
        server.start();

        try (ApiClient api = new ApiClient(server.endpoint());
                WatchCall watch = WatchCall.open(api)) {
            var _ = watch.created(WatchCall.key("a").setStartRevision(revision));
            WatchResponse response = watch.next();
            assertThat(response.getEvents(0).getKv().getValue().toStringUtf8()).isEqualTo("1");
        }
        assertThat(ServerHttp.send(server.endpoint(), "POST", "/v3/kv/range", "{\"key\":\"YQ==\"}")
                        .body())
                .contains("\"value\":\"MQ==\"");
        assertThat(ServerHttp.get(server, "/health").statusCode()).isEqualTo(200);
    }
}
