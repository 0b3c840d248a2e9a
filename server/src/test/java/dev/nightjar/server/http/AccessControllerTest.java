/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class AccessControllerTest {
    private static final String ORIGIN = "Access-Control-Allow-Origin";

    private static FakeExchange handle(List<String> origins, List<String> hosts, FakeExchange request) {
        new AccessController(
                        origins, hosts, exchange -> Response.text(200, "page").send(exchange))
                .handle(request);
        return request;
    }

    private static FakeExchange request(String path, String host, String origin) {
        FakeExchange request = new FakeExchange("GET", path);
        request.requestHeader("host", host);
        request.requestHeader("origin", origin);
        return request;
    }

    @Test
    void only_listed_origins_get_cors_headers() {
        List<String> origins = List.of("https://a.example:443", "http://b.example:80");
        List<String> hosts = List.of("*");

        FakeExchange allowed = handle(origins, hosts, request("/health", "x", "http://b.example:80"));
        assertThat(allowed.headers())
                .containsEntry(ORIGIN, "http://b.example:80")
                .containsEntry("Access-Control-Allow-Methods", "POST, GET, OPTIONS, PUT, DELETE")
                .containsEntry("Access-Control-Allow-Headers", "accept, content-type, authorization");
        FakeExchange disallowed = handle(origins, hosts, request("/health", "x", "http://c.example:80"));
        assertThat(disallowed.text()).isEqualTo("page");
        assertThat(disallowed.headers()).isEmpty();
        assertThat(handle(origins, hosts, new FakeExchange("GET", "/health")).headers())
                .isEmpty();
    }

    @Test
    void origin_without_a_port_matches_the_default_port() {
        List<String> origins = List.of("https://a.example:443", "http://b.example:80");
        for (String origin : List.of("https://a.example", "http://b.example")) {
            assertThat(handle(origins, List.of("*"), request("/health", "x", origin))
                            .headers())
                    .containsEntry(ORIGIN, origin);
        }
        assertThat(handle(origins, List.of("*"), request("/health", "x", "http://a.example"))
                        .headers())
                .isEmpty();
    }

    @Test
    void websocket_from_an_unlisted_origin_is_rejected() {
        List<String> origins = List.of("https://a.example:443");
        FakeExchange disallowed = request("/v3/watch", "x", "https://evil.example");
        disallowed.requestHeader("upgrade", "websocket");
        assertThat(handle(origins, List.of("*"), disallowed).status()).isEqualTo(403);

        FakeExchange allowed = request("/v3/watch", "x", "https://a.example");
        allowed.requestHeader("upgrade", "websocket");
        assertThat(handle(origins, List.of("*"), allowed).text()).isEqualTo("page");

        FakeExchange nonBrowser = new FakeExchange("GET", "/v3/watch");
        nonBrowser.requestHeader("upgrade", "websocket");
        assertThat(handle(origins, List.of("*"), nonBrowser).text()).isEqualTo("page");
    }

    @Test
    void debug_endpoints_get_no_cors_headers() {
        List<String> any = List.of("*");
        assertThat(handle(any, any, request("/v3/kv/put", "x", "http://a")).headers())
                .containsEntry(ORIGIN, "*");
        assertThat(handle(any, any, request("/debug/vars", "x", "http://a")).headers())
                .isEmpty();
        FakeExchange preflight = new FakeExchange("OPTIONS", "/debug/vars");
        assertThat(handle(any, any, preflight).headers()).isEmpty();
        assertThat(preflight.text()).isEmpty();
    }

    @Test
    void host_whitelist_applies_only_without_tls() throws Exception {
        List<String> hosts = List.of("localhost", "db.example");

        assertThat(handle(List.of("*"), hosts, request("/health", "db.example:2379", ""))
                        .status())
                .isEqualTo(200);
        FakeExchange rejected = handle(List.of("*"), hosts, request("/health", "evil.example:2379", ""));
        assertThat(rejected.status()).isEqualTo(421);
        assertThat(rejected.text()).contains("\"evil.example\"", "--host-whitelist", "CVE-2018-5702");
        assertThat(rejected.headers()).doesNotContainKey(ORIGIN);
        assertThat(handle(List.of("*"), hosts, new FakeExchange("GET", "/health"))
                        .status())
                .isEqualTo(421);

        FakeExchange encrypted = request("/health", "evil.example:2379", "");
        encrypted.useTls();
        assertThat(handle(List.of("*"), hosts, encrypted).status()).isEqualTo(200);
    }

    @ParameterizedTest
    @CsvSource({
        "localhost:2379, localhost",
        "localhost, localhost",
        "[::1]:2379, ::1",
        "[::1], [::1]",
    })
    void port_is_stripped_from_the_host_header(String header, String name) {
        assertThat(AccessController.hostName(header)).isEqualTo(name);
    }
}
