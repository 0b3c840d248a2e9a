/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.config.ConfigException;
import dev.nightjar.config.ServerConfig;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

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
        assertThat(disallowed.text()).contains("http://c.example:80", "--cors");
        assertThat(disallowed.headers()).doesNotContainKey(ORIGIN);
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
                        .status())
                .isEqualTo(403);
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
                .doesNotContainKey(ORIGIN);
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

    /** Sends a request to a member that advertises db.example. Headers are given as {@code name=value & ...}. */
    private static int status(String path, String headers) throws ConfigException {
        FakeExchange request = new FakeExchange("GET", path);
        for (String header : headers.split(" & ", -1)) {
            String[] parts = header.split("=", 2);
            request.requestHeader(parts[0], parts[1]);
        }
        ServerConfig config = ServerConfig.of(Map.of("advertise-client-urls", "http://DB.example:2379"));
        AccessController.forClients(config, Response.text(200, "page")::send).handle(request);
        return request.status();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "user-agent=curl/8.5.0",
                "user-agent=kube-probe/1.34",
                "user-agent=Prometheus/3.5.0 & accept-encoding=gzip & referer=http://redirector/",
                "user-agent=Patroni/4.0.6 & accept-encoding=identity",
                "user-agent=python-requests/2.32 & accept-encoding=gzip, deflate",
                "user-agent=node & accept-language=* & accept-encoding=gzip, deflate & sec-fetch-mode=cors",
                "user-agent=Deno/2.4 & accept-language=* & accept-encoding=gzip, br",
                "user-agent=Mozilla/5.0 (Windows NT; Windows NT 10.0; en-US) WindowsPowerShell/5.1",
                "upgrade=websocket & origin=http://any.example:2379",
                "upgrade=websocket & origin=http://localhost/",
            })
    void clients_that_are_not_browsers_may_use_any_host_name(String headers) throws ConfigException {
        assertThat(status("/nightjar/v1/subscribe", "host=any.example:2379 & " + headers))
                .isEqualTo(200);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "user-agent=Mozilla/5.0",
                "user-agent=Mozilla/5.0 & x-forwarded-host=localhost & x-forwarded-proto=https",
                "user-agent=Mozilla/5.0 & referer=https://evil.example/ & accept=text/html",
                "user-agent=Mozilla/5.0 & upgrade=websocket & origin=http://evil.example",
                "user-agent=node & accept-language=* & accept-encoding=gzip, deflate",
                "user-agent=curl/8.5.0 & accept-language= & accept-encoding=identity",
                "origin=http://evil.example & x-forwarded-proto=https",
                "origin=https://evil.example",
                "origin=https://evil.example & x-forwarded-proto=https",
                "user-agent=Mozilla/5.0 & referer=https://evil.example/ & x-forwarded-proto=https",
                "user-agent=Mozilla/5.0 & upgrade=websocket & origin=https://evil.example",
            })
    void rebound_page_cannot_pose_as_another_client_or_a_proxy(String headers) throws ConfigException {
        assertThat(status("/metrics", "host=evil.example & " + headers)).isEqualTo(421);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            200 | /metrics    | host=db.example:2379
            200 | /metrics    | host=[::1]
            421 | /metrics    | host=127.0.0.1.evil.example
            421 | /metrics    | host=127.0.0.1 & x-forwarded-host=localhost, evil.example
            403 | /metrics    | host=localhost & sec-fetch-site=cross-site & sec-fetch-dest=image
            200 | /metrics    | host=localhost & sec-fetch-site=cross-site & sec-fetch-dest=document
            200 | /debug/vars | host=localhost & sec-fetch-site=none
            403 | /debug/vars | host=localhost & sec-fetch-site=none & sec-purpose=prefetch
            403 | /debug/vars | host=10.0.0.1
            200 | /v3/watch   | host=10.0.0.1:2379 & origin=http://10.0.0.1:2379
            403 | /v3/watch   | host=10.0.0.1:2379 & origin=http://10.0.0.1
            403 | /v3/watch   | host=10.0.0.1:2379 & origin=https://10.0.0.1:2379
            403 | /v3/watch   | host=10.0.0.1:2379 & origin=null
            403 | /v3/watch   | host=db.example & origin=http://db.example & x-forwarded-proto=https
            421 | /v3/watch   | host=proxy:443 & origin=https://proxy & upgrade=websocket
            403 | /v3/watch   | host=db.example & origin=https://db.example & upgrade=websocket
            200 | /v3/watch   | host=db.example & origin=https://db.example & upgrade=websocket & x-forwarded-proto=https
            """)
    void browser_needs_a_known_host_and_the_same_origin(int expected, String path, String headers)
            throws ConfigException {
        assertThat(status(path, "user-agent=Mozilla/5.0 & " + headers)).isEqualTo(expected);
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
