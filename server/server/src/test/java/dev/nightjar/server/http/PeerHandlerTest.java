/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.proto.etcdserverpb.Member;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PeerHandlerTest {
    private final PeerHandler handler = new PeerHandler(
            () -> List.of(
                    Member.newBuilder()
                            .setID(-1)
                            .setName("b \"2\"")
                            .addPeerURLs("http://b:1")
                            .addPeerURLs("http://b:2")
                            .addClientURLs("http://b:3")
                            .build(),
                    Member.newBuilder()
                            .setID(1)
                            .setIsLearner(true)
                            .addPeerURLs("http://a:1")
                            .build()),
            _ -> false,
            "cdf818194e3a8c32",
            () -> "3.7.0");

    private FakeExchange call(String method, String target) {
        FakeExchange exchange = new FakeExchange(method, target);
        handler.handle(exchange);
        return exchange;
    }

    @Test
    void members_are_sorted_by_id_and_omit_empty_fields() {
        FakeExchange exchange = call("GET", "/members");
        assertThat(exchange.status()).isEqualTo(200);
        assertThat(exchange.contentType()).isEqualTo("application/json");
        assertThat(exchange.headers()).containsEntry("X-Etcd-Cluster-ID", "cdf818194e3a8c32");
        assertThat(exchange.text())
                .isEqualTo("[{\"id\":1,\"peerURLs\":[\"http://a:1\"],\"isLearner\":true},"
                        + "{\"id\":18446744073709551615,\"peerURLs\":[\"http://b:1\",\"http://b:2\"],"
                        + "\"name\":\"b \\\"2\\\"\",\"clientURLs\":[\"http://b:3\"]}]\n");
    }

    @Test
    void version_matches_the_client_endpoint() {
        assertThat(call("GET", "/version").text())
                .isEqualTo("{\"etcdserver\":\"3.7.3\",\"etcdcluster\":\"3.7.0\",\"storage\":\"3.7.0\"}");
    }

    @ParameterizedTest
    @ValueSource(strings = {"/version", "/members"})
    void methods_other_than_get_are_rejected(String path) {
        for (String method : List.of("POST", "OPTIONS", "HEAD")) {
            FakeExchange exchange = call(method, path);
            assertThat(exchange.status()).isEqualTo(405);
            assertThat(exchange.headers()).containsEntry("Allow", "GET");
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"/", "/health", "/metrics", "/livez", "/members/"})
    void everything_else_is_not_found(String path) {
        FakeExchange exchange = call("GET", path);
        assertThat(exchange.status()).isEqualTo(404);
        assertThat(exchange.text()).isEqualTo("404 page not found\n");
    }
}
