/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.overload;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Numerous, broken or hostile JSON gateway clients must not affect other clients. */
@OnEveryServer(ClusterSize.ONE)
@Tag("overload")
class GatewayAbuseTest {
    private static final int WATCHES = 1000;

    @RegisterExtension
    final FreshServer fresh;

    private final List<Socket> sockets = new ArrayList<>();

    GatewayAbuseTest(ServerKind kind) {
        fresh = new FreshServer(kind, "-Xmx512m");
    }

    @AfterEach
    void close() throws IOException {
        for (Socket socket : sockets) {
            socket.close();
        }
    }

    private BufferedReader connect() throws IOException {
        Socket socket =
                new Socket(InetAddress.getLoopbackAddress(), fresh.server().clientPort());
        socket.setSoTimeout(60_000);
        sockets.add(socket);
        return new BufferedReader(new InputStreamReader(socket.getInputStream(), StandardCharsets.US_ASCII));
    }

    private void post(String path, String body) throws IOException {
        String request =
                "POST " + path + " HTTP/1.1\r\nHost: x\r\nContent-Length: " + body.length() + "\r\n\r\n" + body;
        sockets.getLast().getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
    }

    /** Returns the next line that contains {@code text}, or "null" if the stream ends first. */
    private static String nextLineContaining(String text, BufferedReader lines) throws IOException {
        String line = lines.readLine();
        while (line != null && !line.contains(text)) {
            line = lines.readLine();
        }
        return String.valueOf(line);
    }

    @Test
    void thousand_watches_are_served_and_can_disconnect_abruptly() throws IOException {
        List<BufferedReader> watches = new ArrayList<>();
        for (int i = 0; i < WATCHES; i++) {
            watches.add(connect());
            post("/v3/watch", "{\"create_request\":{\"key\":\"YQ==\"}}");
        }
        for (BufferedReader watch : watches) {
            assertThat(nextLineContaining("created", watch)).endsWith("\"created\":true}}");
        }
        fresh.api().put("a", "1");
        for (BufferedReader watch : watches) {
            assertThat(nextLineContaining("events", watch)).contains("\"value\":\"MQ==\"");
        }
        close();
        assertThat(fresh.api().put("a", "2")).isEqualTo(3);
    }

    @Test
    void malformed_json_is_rejected() {
        String endpoint = fresh.server().endpoint();
        String[] bodies = {
            "{\"key\":\"%%%\"}",
            "{\"key\":\"YQ==\",\"limit\":1e99999999}",
            "{\"key\":\"YQ==\",\"limit\":" + "9".repeat(1_000_000) + "}",
            "{\"x\":" + "[".repeat(1_000_000),
            "{\"x\":" + "[".repeat(500_000) + "]".repeat(500_000) + "}",
            "{\"x\":[" + "{},".repeat(1_000_000) + "{}],\"key\":5}",
            "{\"key\":\"" + "A".repeat(40_000_000) + "\"}",
            "{\"key\":{\"key\":{}}}",
            "{\"key\":\"YQ==\",,}",
            "\u0000\u0001\u0002",
            "}{",
        };
        for (String body : bodies) {
            assertThat(ServerHttp.send(endpoint, "POST", "/v3/kv/range", body).statusCode())
                    .as(body.substring(0, Math.min(50, body.length())))
                    .isBetween(400, 499);
        }
        assertThat(fresh.api().put("a", "1")).isEqualTo(2);
    }

    /** Sends a request with the given transfer encoding and returns the first and last line of the response. */
    private String sendEncoded(String encoding, String body) throws IOException {
        BufferedReader response = connect();
        sockets.getLast()
                .getOutputStream()
                .write(("POST /v3/kv/range HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: " + encoding + "\r\n\r\n" + body)
                        .getBytes(StandardCharsets.US_ASCII));
        String text = response.lines().collect(Collectors.joining("\n")); // reads until the connection closes
        return text.lines().findFirst().orElse("") + text.substring(text.lastIndexOf("\n"));
    }

    @Test
    void invalid_transfer_encoding_is_rejected_unless_it_follows_a_complete_request() throws IOException {
        for (String body : new String[] {"zz\r\n{}\r\n0\r\n\r\n", "2\r\n{\"\r\n-1\r\n"}) {
            assertThat(sendEncoded("chunked", body))
                    .startsWith("HTTP/1.1 400 Bad Request")
                    .contains("\"code\":3", "\"invalid byte in chunk length\"");
        }
        assertThat(sendEncoded("chunked", "e\r\n{\"key\":\"YQ==\"}\r\nzz\r\n")).startsWith("HTTP/1.1 200 OK");
        assertThat(sendEncoded("gzip, chunked", "2\r\n{}\r\n0\r\n\r\n")).startsWith("HTTP/1.1 501 Not Implemented");
        assertThat(sendEncoded("gzip", "")).startsWith("HTTP/1.1 501 Not Implemented");
    }

    @Test
    void transaction_can_return_a_large_range() {
        ByteString value = ByteString.copyFrom(new byte[1 << 20]);
        for (int i = 0; i < 5; i++) {
            fresh.api().put(ByteString.copyFromUtf8("big/" + i), value);
        }
        String body = "{\"success\":[{\"request_range\":{\"key\":\"AA==\",\"range_end\":\"AA==\"}}]}";
        assertThat(ServerHttp.send(fresh.server().endpoint(), "POST", "/v3/kv/txn", body)
                        .body())
                .hasSizeGreaterThan(5 << 20)
                .endsWith("}");
    }
}
