/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.gateway;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.WebSocket;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Streaming calls, WebSockets and timeouts of the JSON gateway. */
@OnEveryServer
class GatewayStreamTest {
    private static final String WATCH_A = "{\"create_request\":{\"key\":\"YQ==\"}}";

    @RegisterExtension
    final FreshServer fresh;

    private final HttpClient client =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

    GatewayStreamTest(ServerKind kind) {
        fresh = new FreshServer(kind).local();
    }

    private static String maskHeader(@Nullable String line) {
        return String.valueOf(line).replaceAll("\"header\":[{][^}]*[}]", "@");
    }

    @Test
    void watch_streams_one_line_per_response() throws Exception {
        HttpRequest watch = HttpRequest.newBuilder(
                        URI.create("http://" + fresh.server().endpoint() + "/v3/watch"))
                .POST(HttpRequest.BodyPublishers.ofString(WATCH_A + WATCH_A))
                .build();
        var body = client.send(watch, HttpResponse.BodyHandlers.ofInputStream()).body();
        try (var lines = new BufferedReader(new InputStreamReader(body, StandardCharsets.UTF_8))) {
            assertThat(maskHeader(lines.readLine())).isEqualTo("{\"result\":{@,\"created\":true}}");
            assertThat(maskHeader(lines.readLine())).isEqualTo("{\"result\":{@,\"watch_id\":\"1\",\"created\":true}}");
            fresh.api().put("a", "1");
            String event = "\"events\":[{\"kv\":{\"key\":\"YQ==\",\"create_revision\":\"2\",\"mod_revision\":\"2\","
                    + "\"version\":\"1\",\"value\":\"MQ==\"}}]}}";
            assertThat(new String[] {maskHeader(lines.readLine()), maskHeader(lines.readLine())})
                    .containsExactlyInAnyOrder("{\"result\":{@," + event, "{\"result\":{@,\"watch_id\":\"1\"," + event);
        }
    }

    @Test
    void concurrent_writes_get_one_line_each() throws Exception {
        HttpRequest watch = HttpRequest.newBuilder(
                        URI.create("http://" + fresh.server().endpoint() + "/v3/watch"))
                .POST(HttpRequest.BodyPublishers.ofString(WATCH_A))
                .build();
        var body = client.send(watch, HttpResponse.BodyHandlers.ofInputStream()).body();
        try (var lines = new BufferedReader(new InputStreamReader(body, StandardCharsets.UTF_8))) {
            assertThat(lines.readLine()).contains("created");
            long last = fresh.api().putConcurrently(100, _ -> ApiClient.putRequest("a", ApiClient.ZERO));
            for (long revision = 2; revision <= last; revision++) {
                assertThat(lines.readLine())
                        .contains("\"revision\":\"" + revision + "\"", "\"mod_revision\":\"" + revision + "\"")
                        .containsOnlyOnce("mod_revision");
            }
        }
    }

    @Test
    void grpc_timeout_header_sets_the_deadline() {
        long first = fresh.api().grant(1000);
        long second = fresh.api().grant(1000);
        String endpoint = fresh.server().endpoint();
        String lock = "{\"name\":\"YQ==\",\"lease\":\"%s\"}";
        assertThat(ServerHttp.send(endpoint, "POST", "/v3/lock/lock", lock.formatted(first))
                        .statusCode())
                .isEqualTo(200);
        HttpResponse<String> timedOut =
                ServerHttp.send(endpoint, "POST", "/v3/lock/lock", lock.formatted(second), "Grpc-Timeout", "200m");
        assertThat(timedOut.statusCode()).isEqualTo(504);
        // In etcd, the gateway's deadline races with the server's, which resets the stream.
        assertThat(timedOut.body()).contains(fresh.kind().isEtcd() ? "\"code\":4" : "context deadline exceeded");
        assertThat(ServerHttp.send(endpoint, "POST", "/v3/lock/lock", "{}", "Grpc-Timeout", "soon")
                        .statusCode())
                .isEqualTo(400);
    }

    /** Reassembles text messages from their fragments. */
    private static final class MessageCollector implements WebSocket.Listener {
        final LinkedBlockingQueue<String> messages = new LinkedBlockingQueue<>();
        private final StringBuilder message = new StringBuilder();

        @Override
        public @Nullable CompletionStage<?> onText(WebSocket socket, CharSequence text, boolean last) {
            message.append(text);
            if (last) {
                messages.add(message.toString());
                message.setLength(0);
            }
            socket.request(1);
            return null;
        }
    }

    @Test
    void watch_works_over_a_websocket() throws Exception {
        MessageCollector collector = new MessageCollector();
        WebSocket socket = client.newWebSocketBuilder()
                .subprotocols("Bearer", "token")
                .buildAsync(URI.create("ws://" + fresh.server().endpoint() + "/v3/watch"), collector)
                .get(60, TimeUnit.SECONDS);
        assertThat(socket.getSubprotocol()).isEqualTo("Bearer");
        socket.sendText(WATCH_A, true).get(60, TimeUnit.SECONDS);
        assertThat(maskHeader(collector.messages.poll(60, TimeUnit.SECONDS)))
                .isEqualTo("{\"result\":{@,\"created\":true}}");
        socket.sendText(WATCH_A, true).get(60, TimeUnit.SECONDS);
        assertThat(collector.messages.poll(60, TimeUnit.SECONDS)).contains("\"watch_id\":\"1\"");
        fresh.api().put("a", "1");
        assertThat(collector.messages.poll(60, TimeUnit.SECONDS)).contains("\"value\":\"MQ==\"");
        socket.abort();
    }
}
