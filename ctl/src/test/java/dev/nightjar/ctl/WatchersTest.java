/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests {@code watchers} against a stub HTTP server. */
class WatchersTest {

    private static final String LISTING = """
            {"revision":9,"totals":{"streams":2,"watchers":3,"unsynced":0,"victims":1,"queued_bytes":65536},\
            "streams":[{"stream":4,"client":"10.0.0.7:4711","watchers":1,"lagging":1,"queued_bytes":65536,"takes_events":false}],\
            "watchers":[{"lag":7,"state":"victim","next_revision":3,"key_base64":"/wA=","client":"10.0.0.7:4711","stream":4,\
            "watch_id":0,"options":[]}]}
            """;

    private final CtlHarness ctl = new CtlHarness();
    private final List<String> requests = Collections.synchronizedList(new ArrayList<>());
    private final HttpServer server;
    private int status = 200;
    private String response = LISTING;

    WatchersTest() throws IOException {
        server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    }

    @BeforeEach
    void start() {
        server.createContext("/", exchange -> {
            requests.add(exchange.getRequestURI().toString());
            byte[] body = response.getBytes(StandardCharsets.UTF_8);
            exchange.sendResponseHeaders(status, body.length);
            exchange.getResponseBody().write(body);
            exchange.close();
        });
        server.start();
    }

    @AfterEach
    void stop() {
        server.stop(0);
    }

    private int run(String... options) {
        List<String> words = new ArrayList<>(List.of("--endpoints", endpoint(), "watchers"));
        words.addAll(List.of(options));
        return ctl.run(InputStream.nullInputStream(), words.toArray(String[]::new));
    }

    private String endpoint() {
        return "127.0.0.1:" + server.getAddress().getPort();
    }

    @Test
    void default_format_is_a_table() {
        assertThat(run()).isZero();
        assertThat(requests).containsExactly("/debug/watchers?limit=100");
        assertThat(ctl.out.text())
                .startsWith(endpoint() + ": revision 9, streams 2, watchers 3, unsynced 0, victims 1, queued 66 kB\n┌")
                .contains("│ LAG │ STATE  │ NEXT REVISION │     KEY     │ RANGE END │    CLIENT     │")
                .contains("│   7 │ victim │             3 │ base64:/wA= │           │ 10.0.0.7:4711 │");
    }

    @Test
    void json_is_printed_unchanged() {
        assertThat(run("--limit", "5", "-w", "json")).isZero();
        assertThat(requests).containsExactly("/debug/watchers?limit=5");
        assertThat(ctl.out.text()).isEqualTo(LISTING);
    }

    @Test
    void not_found_suggests_enable_pprof() {
        status = 404;
        assertThat(run()).isEqualTo(1);
        assertThat(ctl.err.text())
                .isEqualTo("Failed to get the watchers of endpoint " + endpoint() + " (watcher listing is unavailable;"
                        + " it requires a Nightjar server started with --enable-pprof)\n");
    }

    @Test
    void server_error_for_an_invalid_limit_is_printed() {
        status = 400;
        response = "limit must be a number from 1 to 10000\n";
        assertThat(run("--limit", "0")).isEqualTo(1);
        assertThat(ctl.err.text()).contains("(limit must be a number from 1 to 10000)");
    }

    @Test
    void unreachable_server_is_an_error() {
        stop();
        assertThat(run()).isEqualTo(1);
        assertThat(ctl.err.text()).contains("is a server running there?");
    }

    @Test
    void unsupported_format_is_rejected_before_any_request() {
        assertThat(run("-w", "protobuf")).isEqualTo(4);
        assertThat(requests).isEmpty();
    }
}
