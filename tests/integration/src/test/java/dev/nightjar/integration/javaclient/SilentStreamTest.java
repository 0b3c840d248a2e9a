/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient;

import static dev.nightjar.integration.javaclient.ClientFixture.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.client.NightjarClient;
import dev.nightjar.integration.support.driver.Deployment;
import dev.nightjar.integration.support.driver.ProxyProcess;
import dev.nightjar.integration.support.driver.Relay;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A proxy can send each stream to another member, so a passed health check does not show that a stream works. */
@Tag("java-client")
class SilentStreamTest {
    @Test
    void streams_that_fall_silent_behind_a_proxy_are_replaced(@TempDir Path directory) throws IOException {
        try (ServerUnderTest server = Deployment.NIGHTJAR.newServer(directory, List.of());
                Relay relay = new Relay(server);
                ProxyProcess nginx = ProxyProcess.nginx(relay.endpoint(), directory.resolve("nginx"));
                NightjarClient client = NightjarClient.builder()
                        .endpoints(nginx.endpoint())
                        .requestTimeout(TIMEOUT)
                        .build()) {
            server.start();
            List<StreamCopy> copies = StreamCopy.ofEachKind(client.store());

            relay.silenceConnections(); // nginx opens one for each call
            long start = System.nanoTime();
            long revision = new WriteLog().writeAcknowledged(client.store());

            copies.forEach(copy -> copy.awaitRevision(revision));
            assertThat(Duration.ofNanos(System.nanoTime() - start))
                    .as("before nginx gives up")
                    .isLessThan(Duration.ofSeconds(45));
        }
    }
}
