/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.config.ServerConfig;
import dev.nightjar.config.ServerUrl;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Timeout(300)
final class HttpListenersTest {
    private static final String ANY = "http://127.0.0.1:0";

    @TempDir
    Path directory;

    private ServerConfig config(String... overrides) throws Exception {
        Map<String, String> flags = new HashMap<>(Map.of(
                "data-dir", directory.resolve("data").toString(),
                "listen-peer-urls", ANY,
                "listen-client-urls", ANY,
                "advertise-client-urls", ANY));
        for (int i = 0; i < overrides.length; i += 2) {
            flags.put(overrides[i], overrides[i + 1]);
        }
        return ServerConfig.of(flags);
    }

    private static HttpResponse<String> get(HttpClient client, ServerUrl url, String path) throws Exception {
        return client.send(
                HttpRequest.newBuilder(URI.create(url + path)).build(), HttpResponse.BodyHandlers.ofString());
    }

    @Test
    void metrics_listener_serves_only_metrics_and_health() throws Exception {
        ServerConfig config = config("listen-metrics-urls", ANY, "host-whitelist", "nobody.example");
        try (NightjarServer server = NightjarServer.start(config);
                HttpClient client = HttpClient.newHttpClient()) {
            ServerUrl monitoring = server.metricsUrls().getFirst();
            assertThat(get(client, monitoring, "/health").body()).isEqualTo("{\"health\":\"true\",\"reason\":\"\"}");
            assertThat(get(client, monitoring, "/readyz").body()).isEqualTo("ok\n");
            assertThat(get(client, monitoring, "/metrics").body()).contains("\netcd_server_has_leader 1\n");
            for (String path : new String[] {"/version", "/debug/vars", "/v3/kv/range"}) {
                assertThat(get(client, monitoring, path).statusCode()).as(path).isEqualTo(404);
            }
            assertThat(get(client, server.clientUrls().getFirst(), "/health").statusCode())
                    .as("the host whitelist applies only to the client listener")
                    .isEqualTo(421);
        }
    }

    @Test
    void http_can_be_served_on_a_separate_listener() throws Exception {
        try (NightjarServer server = NightjarServer.start(config("listen-client-http-urls", ANY));
                HttpClient client = HttpClient.newHttpClient()) {
            ServerUrl http = server.httpUrls().getFirst();
            assertThat(get(client, http, "/health").statusCode()).isEqualTo(200);
            assertThat(get(client, http, "/version").body()).startsWith("{\"etcdserver\"");
            assertThat(get(client, http, "/debug/vars").body())
                    .startsWith("{\n\"cmdline\": [],\n\"file_descriptor_limit\": ")
                    .contains("\n\"raft.status\": {\"id\":\"" + server.memberId() + "\"");
            HttpResponse<String> json = client.send(
                    HttpRequest.newBuilder(URI.create(http + "/v3/kv/range"))
                            .POST(HttpRequest.BodyPublishers.ofString("{\"key\":\"YQ==\"}"))
                            .build(),
                    HttpResponse.BodyHandlers.ofString());
            assertThat(json.body()).startsWith("{\"header\":{");
            assertThat(json.headers().firstValue("access-control-allow-origin")).isEmpty();
            HttpResponse<String> grpcOnly = get(client, server.clientUrls().getFirst(), "/health");
            assertThat(grpcOnly.statusCode()).isEqualTo(404);
            assertThat(grpcOnly.body()).contains("--listen-client-http-urls");
        }
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = ';',
            value = {
                "listen-client-http-urls; http://127.0.0.1:4711; cannot bind both --listen-client-urls and"
                        + " --listen-client-http-urls on the same url http://127.0.0.1:4711",
                "listen-client-http-urls; https://127.0.0.1:4712; TLS key/cert (--cert-file, --key-file) must be"
                        + " provided for client url https://127.0.0.1:4712 with HTTPS scheme",
                "listen-metrics-urls; https://127.0.0.1:4712; client TLS key/cert (--cert-file, --key-file) must be"
                        + " provided for metrics secure url",
            })
    void invalid_listen_urls_are_rejected_before_any_file_is_created(String flag, String url, String error) {
        assertThatThrownBy(() -> NightjarServer.start(config("listen-client-urls", "http://127.0.0.1:4711", flag, url)))
                .isInstanceOf(StartupException.class)
                .hasMessage(error);
        assertThat(directory.resolve("data")).doesNotExist();
    }
}
