/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.startup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Checks the readiness message. */
@OnEveryServer(ClusterSize.ONE)
@Tag("faults")
class StartupTest {
    private final ServerKind kind;

    StartupTest(ServerKind kind) {
        this.kind = kind;
    }

    @Test
    void restarted_server_accepts_writes_once_it_reports_ready() throws IOException {
        Path directory = FreshServer.newDirectory();
        try (ServerUnderTest server = kind.newServer(directory, List.of())) {
            server.start();
            try (ApiClient api = new ApiClient(server.endpoint())) {
                assertThat(api.put("k", "1")).isEqualTo(2);
            }
            server.terminate();
            server.start();
            try (ApiClient api = new ApiClient(server.endpoint())) {
                assertThat(api.put("k", "2")).isEqualTo(3);
            }
        }
        FreshServer.deleteTree(directory);
    }
}
