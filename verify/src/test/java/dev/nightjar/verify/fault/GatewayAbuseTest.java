/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.fault;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.verify.driver.FreshServer;
import dev.nightjar.verify.driver.Members;
import dev.nightjar.verify.driver.OnEveryServer;
import dev.nightjar.verify.driver.ServerHttp;
import dev.nightjar.verify.driver.ServerKind;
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
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Clients of the JSON gateway that are many, slow, broken or hostile. Others do not notice. */
@OnEveryServer(Members.ONE)
class GatewayAbuseTest {
    private static final Logger LOG = LoggerFactory.getLogger(GatewayAbuseTest.class);

    private static final int WATCHES = 1000;
    private static final int PIPELINED = 500;
    private static final int MEGABYTES = 60;
    private static final int SLOW_READERS = 20;

    /** The whole heap and some buffers; if their answers were made at once, these would take over 1.5 GiB. */
    private static final long BOUND = 700L << 20;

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

    /** Reads on to a line with a text; fails if there is none. */
    private static String lineWith(String text, BufferedReader lines) throws IOException {
        String line = lines.readLine();
        while (line != null && !line.contains(text)) {
            line = lines.readLine();
        }
        return String.valueOf(line);
    }

    @Test
    void a_thousand_watches_are_served_and_their_sudden_end_harms_nobody() throws IOException {
        List<BufferedReader> watches = new ArrayList<>();
        for (int i = 0; i < WATCHES; i++) {
            watches.add(connect());
            post("/v3/watch", "{\"create_request\":{\"key\":\"YQ==\"}}");
        }
        for (BufferedReader watch : watches) {
            assertThat(lineWith("created", watch)).endsWith("\"created\":true}}");
        }
        fresh.api().put("a", "1");
        for (BufferedReader watch : watches) {
            assertThat(lineWith("events", watch)).contains("\"value\":\"MQ==\"");
        }
        close();
        assertThat(fresh.api().put("a", "2")).isEqualTo(3);
    }

    @Test
    void requests_that_come_all_at_once_are_answered_in_order() throws IOException {
        BufferedReader answers = connect();
        for (int i = 0; i < PIPELINED; i++) {
            post("/v3/lease/grant", "{\"TTL\":100,\"ID\":" + (1000 + i) + "}");
        }
        for (int i = 0; i < PIPELINED; i++) {
            assertThat(answers.readLine()).isEqualTo("HTTP/1.1 200 OK");
            int length = 0;
            for (String line = answers.readLine(); !line.isEmpty(); line = answers.readLine()) {
                if (line.toLowerCase(java.util.Locale.ROOT).startsWith("content-length: ")) {
                    length = Integer.parseInt(line.substring(16));
                }
            }
            char[] body = new char[length];
            for (int read = 0; read < length; ) {
                read += answers.read(body, read, length - read);
            }
            assertThat(new String(body)).contains("\"" + (1000 + i) + "\"");
        }
    }

    @Test
    void what_makes_no_sense_is_refused() {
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

    /** How a request is answered whose body has this encoding. */
    private String answer(String encoding, String body) throws IOException {
        BufferedReader answer = connect();
        sockets.getLast()
                .getOutputStream()
                .write(("POST /v3/kv/range HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: " + encoding + "\r\n\r\n" + body)
                        .getBytes(StandardCharsets.US_ASCII));
        String text = answer.lines().collect(Collectors.joining("\n")); // to the end of the connection
        return text.lines().findFirst().orElse("") + text.substring(text.lastIndexOf("\n"));
    }

    @Test
    void a_badly_encoded_body_is_refused_unless_the_request_in_it_came_before() throws IOException {
        for (String body : new String[] {"zz\r\n{}\r\n0\r\n\r\n", "2\r\n{\"\r\n-1\r\n"}) {
            assertThat(answer("chunked", body))
                    .startsWith("HTTP/1.1 400 Bad Request")
                    .contains("\"code\":3", "\"invalid byte in chunk length\"");
        }
        assertThat(answer("chunked", "e\r\n{\"key\":\"YQ==\"}\r\nzz\r\n")).startsWith("HTTP/1.1 200 OK");
        assertThat(answer("gzip, chunked", "2\r\n{}\r\n0\r\n\r\n")).startsWith("HTTP/1.1 501 Not Implemented");
        assertThat(answer("gzip", "")).startsWith("HTTP/1.1 501 Not Implemented");
    }

    @Test
    void what_a_transaction_reads_may_be_as_long_as_any_answer() {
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

    @Test
    void long_answers_that_are_not_read_take_little_memory() throws IOException {
        ByteString value = ByteString.copyFrom(new byte[1 << 20]);
        for (int i = 0; i < MEGABYTES; i++) {
            fresh.api().put(ByteString.copyFromUtf8("big/%03d".formatted(i)), value);
        }
        fresh.server().settleMemory();
        long before = ServerMemory.of(fresh.server()).anonymousBytes();
        List<BufferedReader> answers = new ArrayList<>();
        for (int i = 0; i < SLOW_READERS; i++) {
            BufferedReader answer = connect();
            answers.add(answer);
            post("/v3/kv/range", "{\"key\":\"AA==\",\"range_end\":\"AA==\"}");
            assertThat(answer.readLine()).isEqualTo("HTTP/1.1 200 OK");
            assertThat(fresh.api().put("small", "value " + i)).isPositive();
        }
        long cost = ServerMemory.of(fresh.server()).anonymousBytes() - before;
        LOG.info("{}: {} unread answers of {} MiB take {} MiB", fresh.kind(), SLOW_READERS, MEGABYTES, cost >> 20);
        if (fresh.kind().isNightjar()) {
            assertThat(cost).isLessThan(BOUND);
        }
        assertThat(lineWith("\"count\":\"" + (MEGABYTES + 1) + "\"", answers.getLast()))
                .endsWith("}");
    }
}
