/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class StoppingHandlerTest {
    private final StoppingHandler handler =
            new StoppingHandler(exchange -> Response.notFound().send(exchange));

    @Test
    void only_a_put_from_loopback_announces_a_stop() {
        assertThat(send("PUT", "/stopping", false).status()).isEqualTo(403);
        assertThat(send("POST", "/stopping", true).status()).isEqualTo(405);
        assertThat(send("PUT", "/other", true).status()).isEqualTo(404);
        assertThat(send("GET", "/stopping", true).text()).isEqualTo("false\n");

        assertThat(send("PUT", "/stopping", true).status()).isEqualTo(200);

        assertThat(send("GET", "/stopping", false).text()).isEqualTo("true\n");
    }

    private FakeExchange send(String method, String path, boolean fromLoopback) {
        FakeExchange exchange = new FakeExchange(method, path);
        if (fromLoopback) {
            exchange.useLoopback();
        }
        handler.handle(exchange);
        return exchange;
    }
}
