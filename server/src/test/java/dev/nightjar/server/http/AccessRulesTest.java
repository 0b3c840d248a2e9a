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

class AccessRulesTest {
    private static final String ORIGIN = "Access-Control-Allow-Origin";

    private static Answer ask(List<String> origins, List<String> hosts, Answer request) {
        new AccessRules(origins, hosts, exchange -> Response.text(200, "page").send(exchange)).handle(request);
        return request;
    }

    private static Answer request(String path, String host, String origin) {
        Answer request = new Answer("GET", path);
        request.requestHeader("host", host);
        request.requestHeader("origin", origin);
        return request;
    }

    @Test
    void pages_of_listed_origins_may_read_answers_and_others_may_not() {
        List<String> origins = List.of("https://a.example:443", "http://b.example:80");
        List<String> hosts = List.of("*");

        Answer known = ask(origins, hosts, request("/health", "x", "http://b.example:80"));
        assertThat(known.headers())
                .containsEntry(ORIGIN, "http://b.example:80")
                .containsEntry("Access-Control-Allow-Methods", "POST, GET, OPTIONS, PUT, DELETE")
                .containsEntry("Access-Control-Allow-Headers", "accept, content-type, authorization");
        Answer foreign = ask(origins, hosts, request("/health", "x", "http://c.example:80"));
        assertThat(foreign.text()).isEqualTo("page");
        assertThat(foreign.headers()).isEmpty();
        assertThat(ask(origins, hosts, new Answer("GET", "/health")).headers()).isEmpty();
    }

    @Test
    void an_origin_without_a_port_has_the_usual_one() {
        List<String> origins = List.of("https://a.example:443", "http://b.example:80");
        for (String origin : List.of("https://a.example", "http://b.example")) {
            assertThat(ask(origins, List.of("*"), request("/health", "x", origin))
                            .headers())
                    .containsEntry(ORIGIN, origin);
        }
        assertThat(ask(origins, List.of("*"), request("/health", "x", "http://a.example"))
                        .headers())
                .isEmpty();
    }

    @Test
    void a_page_of_another_origin_gets_no_socket() {
        List<String> origins = List.of("https://a.example:443");
        Answer foreign = request("/v3/watch", "x", "https://evil.example");
        foreign.requestHeader("upgrade", "websocket");
        assertThat(ask(origins, List.of("*"), foreign).status()).isEqualTo(403);

        Answer known = request("/v3/watch", "x", "https://a.example");
        known.requestHeader("upgrade", "websocket");
        assertThat(ask(origins, List.of("*"), known).text()).isEqualTo("page");

        Answer program = new Answer("GET", "/v3/watch");
        program.requestHeader("upgrade", "websocket");
        assertThat(ask(origins, List.of("*"), program).text()).isEqualTo("page");
    }

    @Test
    void no_page_may_read_what_is_for_operators() {
        List<String> any = List.of("*");
        assertThat(ask(any, any, request("/v3/kv/put", "x", "http://a")).headers())
                .containsEntry(ORIGIN, "*");
        assertThat(ask(any, any, request("/debug/vars", "x", "http://a")).headers())
                .isEmpty();
        Answer asked = new Answer("OPTIONS", "/debug/vars");
        assertThat(ask(any, any, asked).headers()).isEmpty();
        assertThat(asked.text()).isEmpty();
    }

    @Test
    void without_tls_the_server_answers_to_its_names_alone() throws Exception {
        List<String> hosts = List.of("localhost", "db.example");

        assertThat(ask(List.of("*"), hosts, request("/health", "db.example:2379", ""))
                        .status())
                .isEqualTo(200);
        Answer refused = ask(List.of("*"), hosts, request("/health", "evil.example:2379", ""));
        assertThat(refused.status()).isEqualTo(421);
        assertThat(refused.text()).contains("\"evil.example\"", "--host-whitelist", "CVE-2018-5702");
        assertThat(refused.headers()).doesNotContainKey(ORIGIN);
        assertThat(ask(List.of("*"), hosts, new Answer("GET", "/health")).status())
                .isEqualTo(421);

        Answer encrypted = request("/health", "evil.example:2379", "");
        encrypted.encrypt();
        assertThat(ask(List.of("*"), hosts, encrypted).status()).isEqualTo(200);
    }

    @ParameterizedTest
    @CsvSource({
        "localhost:2379, localhost",
        "localhost, localhost",
        "[::1]:2379, ::1",
        "[::1], [::1]",
    })
    void a_port_is_no_part_of_a_name(String header, String name) {
        assertThat(AccessRules.hostName(header)).isEqualTo(name);
    }
}
