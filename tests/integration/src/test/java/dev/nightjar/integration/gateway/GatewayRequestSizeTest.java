/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.gateway;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.time.Duration;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A {@code --max-request-bytes} far above the server's memory must not cost it the requests that fit. */
@OnEveryServer
class GatewayRequestSizeTest {
    @RegisterExtension
    final FreshServer fresh;

    GatewayRequestSizeTest(ServerKind kind) {
        fresh = new FreshServer(kind, "--max-request-bytes=2000000000").local();
    }

    @ParameterizedTest
    @ValueSource(ints = {200_000, 14_000_000})
    void request_of_unknown_length_is_served(int jsonBytes) throws Exception {
        String put = "{\"key\":\"YQ==\",\"value\":\"" + "A".repeat(jsonBytes) + "\"}";
        HttpRequest request = HttpRequest.newBuilder(
                        URI.create("http://" + fresh.server().endpoint() + "/v3/kv/put"))
                .version(HttpClient.Version.HTTP_1_1)
                .POST(BodyPublishers.fromPublisher(BodyPublishers.ofString(put)))
                .timeout(Duration.ofMinutes(1))
                .build();
        try (HttpClient client = HttpClient.newHttpClient()) {
            assertThat(client.send(request, HttpResponse.BodyHandlers.ofString())
                            .body())
                    .contains("\"revision\":\"2\"");
        }
    }
}
