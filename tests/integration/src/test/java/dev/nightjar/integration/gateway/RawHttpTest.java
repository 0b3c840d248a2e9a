/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.gateway;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.Ports;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.proto.etcdserverpb.LeaseGrantRequest;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Requests as shell scripts, load balancers and old clients write them.
 *
 * <p>Each row has the expected responses and the request, in which {@code ~} is CRLF and {@code $} is a bare LF. A
 * response is its status, with the HTTP version if that is 1.0 and with its location, if any. {@code EOF} means that
 * the server then closes the connection. {@code FIN} at the end of a request is a half-close.
 */
@OnEveryServer(ClusterSize.ONE)
class RawHttpTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final Pattern HEAD = Pattern.compile("HTTP/(1\\.[01]) (\\d{3})(.*?\r\n)\r\n", Pattern.DOTALL);
    private static final Pattern LOCATION = Pattern.compile("\r\nLocation: (\\S+)");

    private static final String HEALTH_CHECKS = """
            200/1.0 EOF | GET /health HTTP/1.0~~
            200/1.0 EOF | GET /health HTTP/1.0$$
            200/1.0 EOF | GET /health HTTP/1.0~~$
            200/1.0 EOF | OPTIONS / HTTP/1.0~~
            200/1.0 EOF | OPTIONS * HTTP/1.0~~
            404/1.0 EOF | HEAD / HTTP/1.0~~
            200/1.0 200/1.0 EOF | GET /health HTTP/1.0~Connection: Keep-Alive~~GET /version HTTP/1.0~~
            200 | GET /health HTTP/1.1$Host: x$$
            200 | GET /health HTTP/1.1~Host: x$~
            200 | GET /health HTTP/1.1~Host: x~$
            200 | GET /health HTTP/1.1~Host:x~~
            200 | GET /health HTTP/1.1~Host:~~
            200 | GET /health HTTP/1.1~host:   [::1]:2379  ~~
            200 | GET /health HTTP/1.1~Host: stack_etcd1~A: b~ folded~~
            200 | GET /health HTTP/1.1~Host: x~Content-Length: 0~~
            200 | GET /health HTTP/1.1~Host: x~Connection: Upgrade, HTTP2-Settings~Upgrade: h2c~HTTP2-Settings: AA~~
            200 EOF | GET /readyz HTTP/1.1~Host: x~User-Agent: kube-probe/1.31~Accept: */*~Connection: close~~
            200 | HEAD /metrics HTTP/1.1~Host: x~~
            405 | PRINT /version HTTP/1.1~Host: x~~
            405 | HEAD /health HTTP/1.1~Host: x~~
            200 EOF | GET /version HTTP/1.1~Host: x~~FIN
            200 EOF | GET /metrics HTTP/1.1$Host: x$$FIN
            200 200 EOF | GET /version HTTP/1.1~Host: x~~GET /version HTTP/1.1~Host: x~~FIN
            400 EOF | GET /version HTTP/1.0~FIN
            EOF | FIN
            400 EOF | GET /health HTTP/1.1~~
            400 EOF | GET /health HTTP/1.1~Host: a b~~
            400 EOF | GET /health HTTP/1.1~Host : x~~
            400 EOF | GET /health HTTP/1.1$Host: x$Host: y$$
            """;

    private static final String TARGETS = """
            200 | GET http://x:1/health?serializable=true HTTP/1.1~Host: x~~
            200 | GET /%68ealth? HTTP/1.1~Host: x~~
            200 | GET /health?a=%zz&b=100% HTTP/1.1~Host: x~~
            404 | GET /health/ HTTP/1.1~Host: x~~
            404 | GET /%2e/health HTTP/1.1~Host: x~~
            400 EOF | GET /%zz HTTP/1.1~Host: x~~
            400 EOF | GET health HTTP/1.1~Host: x~~
            400 EOF | GET * HTTP/1.1~Host: x~~
            307:/health?a=b&c=%20 | GET //health?a=b&c=%20 HTTP/1.1~Host: x~~
            307:/health | GET /a/../../health/. HTTP/1.1~Host: x~~
            307:/health/ | HEAD /health// HTTP/1.1~Host: x~~
            307:/health | GET http://x//health HTTP/1.1~Host: x~~
            307:/ | GET http://x HTTP/1.1~Host: x~~
            307:/ | GET // HTTP/1.1~Host: x~~
            307:/example.org/ | GET //example.org/ HTTP/1.1~Host: x~~
            307:/v3/?a=b | GET /v3?a=b HTTP/1.1~Host: x~~
            307:/debug/pprof/ | GET /debug/pprof HTTP/1.1~Host: x~~
            307:/v3/kv/put 200 | POST //v3/kv/put HTTP/1.1~Host: x~Content-Length: 2~~{}GET /version HTTP/1.1~Host: x~~
            200 | OPTIONS //v3/kv/put HTTP/1.1~Host: x~~
            """;

    /** {@code POST} stands for the request line and host of a status request, and {@code NEXT} for a second request. */
    private static final String BODIES = """
            200 200 | POST$Content-Length: 2$${}NEXT
            200 200 | POST~Content-Length: 2~~{}~NEXT
            200 200 | POST~Content-Length: 2~Content-Length: 2~~{}NEXT
            100 200 | POST~Content-Length: 2~Expect: 100-continue~~{}
            200 200 | POST$Transfer-Encoding: chunked$$1;a=b~{~1~}~0~A: b~~NEXT
            400 EOF | POST~Content-Length: 2~~{FIN
            400 EOF | POST~Content-Length: 2~Content-Length: 3~~{}NEXT
            400 EOF | POST~Content-Length: 2, 2~~{}NEXT
            400 EOF | POST~Content-Length: +2~~{}NEXT
            400 EOF | GET /version HTTP/1.0~Connection: keep-alive~Content-Length: 0~Content-Length: 9~~NEXT
            400 EOF | POST~Transfer-Encoding: chunked~~2${}~0~~NEXT
            400 EOF | POST~Transfer-Encoding: chunked~~2;a${}~0~~NEXT
            400 EOF | POST~Transfer-Encoding: chunked~~1~{$1~}~0~~NEXT
            200 EOF | POST~Transfer-Encoding: chunked~~2~{}~0$~NEXT
            400 EOF | POST~Transfer-Encoding : chunked~Content-Length: 2~~{}NEXT
            501 EOF | POST~Transfer-Encoding: identity~Content-Length: 2~~{}NEXT
            """;

    private static final String METRICS_AND_PEER_PORTS = """
            307:/version | GET //version HTTP/1.1$Host: x$$
            200 | OPTIONS * HTTP/1.1~Host: x~~
            """;

    /** etcd cancels these requests when it sees the half-close, and escapes a location twice. */
    private static final String NIGHTJAR_ONLY = """
            200/1.0 EOF | GET /health HTTP/1.0$$FIN
            200 200 EOF | POST /v3/kv/put HTTP/1.1~Host: x~Content-Length: 14~~{"key":"YQ=="}GET /readyz HTTP/1.1~Host: x~~FIN
            307:/%5Cexample.org/a%20b | GET /\\example.org//a%20b HTTP/1.1~Host: x~~
            """;

    private final int metricsPort = Ports.free();

    @RegisterExtension
    final FreshServer fresh;

    RawHttpTest(ServerKind kind) {
        fresh = new FreshServer(kind, "--enable-pprof", "--listen-metrics-urls=http://127.0.0.1:" + metricsPort);
    }

    @Test
    void requests_get_the_responses_of_etcd() throws IOException {
        int port = fresh.server().clientPort();
        assertRows(port, HEALTH_CHECKS + TARGETS);
        assertRows(
                port,
                BODIES.replace("POST", "POST /v3/maintenance/status HTTP/1.1~Host: x")
                        .replace("NEXT", "GET /version HTTP/1.1~Host: x~~"));
        assertRows(metricsPort, METRICS_AND_PEER_PORTS);
        assertRows(fresh.server().peerPort(), METRICS_AND_PEER_PORTS);
        if (fresh.kind().isNightjar()) {
            assertRows(port, NIGHTJAR_ONLY);
        }
        try (Socket socket = send(port, "GET /version HTTP/1.0~Connection: keep-alive~~FIN")) {
            assertThat(socket.getInputStream())
                    .asString(StandardCharsets.US_ASCII)
                    .contains("\nContent-Length: ", "\nContent-Type: ", "\nConnection: keep-alive");
        }
    }

    @Test
    void half_close_cancels_a_watch_and_a_waiting_lock() throws IOException {
        long lease = fresh.api()
                .lease()
                .leaseGrant(LeaseGrantRequest.newBuilder().setTTL(3600).build())
                .getID();
        String lock = "{\"name\":\"bG9jaw==\",\"lease\":" + lease + "}";
        assertThat(ServerHttp.send(fresh.server().endpoint(), "POST", "/v3/lock/lock", "{\"name\":\"bG9jaw==\"}")
                        .statusCode())
                .isEqualTo(200);
        assertCancelled("/v3/lock/lock", lock);
        assertCancelled("/v3/watch", "{\"create_request\":{\"key\":\"YQ==\"}}");
    }

    private void assertCancelled(String path, String json) throws IOException {
        String gauge = "etcd_debugging_mvcc_watcher_total"; // a waiting lock watches its predecessor
        String request = "POST " + path + " HTTP/1.1~Host: x~Content-Length: " + json.length() + "~~" + json;
        try (Socket socket = send(fresh.server().clientPort(), request)) {
            Await.until("the start of " + path, TIMEOUT, () -> ServerHttp.metric(fresh.server(), gauge) == 1);
            socket.shutdownOutput();
            assertThat(socket.getInputStream())
                    .asString(StandardCharsets.US_ASCII)
                    .startsWith("HTTP/1.1 ");
            Await.until("the end of " + path, TIMEOUT, () -> ServerHttp.metric(fresh.server(), gauge) == 0);
        }
    }

    private static void assertRows(int port, String rows) throws IOException {
        for (String row : rows.lines().toList()) {
            String[] columns = row.split(" \\| ", 2);
            List<String> expected = List.of(columns[0].split(" ", -1));
            try (Socket socket = send(port, columns[1])) {
                assertThat(readResponses(socket.getInputStream(), expected.size()))
                        .as(row)
                        .isEqualTo(expected);
            }
        }
    }

    private static Socket send(int port, String request) throws IOException {
        var socket = new Socket(InetAddress.getLoopbackAddress(), port);
        socket.setSoTimeout((int) TIMEOUT.toMillis());
        String text = request.replace("FIN", "").replace("~", "\r\n").replace("$", "\n");
        socket.getOutputStream().write(text.getBytes(StandardCharsets.US_ASCII));
        if (request.endsWith("FIN")) {
            socket.shutdownOutput();
        }
        return socket;
    }

    private static List<String> readResponses(InputStream in, int count) throws IOException {
        StringBuilder received = new StringBuilder();
        List<String> responses = List.of();
        byte[] buffer = new byte[1 << 16];
        while (responses.size() < count) {
            int length = in.read(buffer);
            if (length < 0) {
                return Stream.concat(responses.stream(), Stream.of("EOF")).toList();
            }
            received.append(new String(buffer, 0, length, StandardCharsets.US_ASCII));
            responses =
                    HEAD.matcher(received).results().map(RawHttpTest::describe).toList();
        }
        return responses;
    }

    private static String describe(MatchResult head) {
        Matcher location = LOCATION.matcher(head.group(3));
        return head.group(2)
                + (head.group(1).equals("1.0") ? "/1.0" : "")
                + (location.find() ? ":" + location.group(1) : "");
    }
}
