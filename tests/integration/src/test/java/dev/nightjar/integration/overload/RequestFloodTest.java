/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.overload;

import static dev.nightjar.integration.overload.Attacker.END_STREAM;
import static dev.nightjar.integration.overload.Attacker.MAX_FRAME_BYTES;
import static dev.nightjar.integration.overload.Attacker.grpc;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.proto.etcdserverpb.AuthenticateRequest;
import dev.nightjar.proto.etcdserverpb.Compare;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import io.grpc.CallOptions;
import io.grpc.reflection.v1.ServerReflectionGrpc;
import io.grpc.reflection.v1.ServerReflectionRequest;
import io.grpc.stub.ClientCalls;
import io.netty.handler.codec.http2.Http2Headers;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collections;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Floods a server that has a small heap with connections, calls and incomplete requests, while another client keeps
 * writing.
 */
@Tag("overload")
class RequestFloodTest {
    private static final String WATCH = "/etcdserverpb.Watch/Watch";
    private static final String AUTHENTICATE = "/etcdserverpb.Auth/Authenticate";
    private static final String REFLECTION = "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo";
    private static final String LOGIN_MESSAGES_METRIC = "grpc_server_msg_received_total{grpc_method=\"Authenticate\","
            + "grpc_service=\"etcdserverpb.Auth\",grpc_type=\"unary\"}";
    private static final String LIMIT_MESSAGE = "resource limit reached";
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final int MIB = 1 << 20;

    @RegisterExtension
    final FreshServer fresh = new FreshServer(ServerKind.NIGHTJAR, "-Xmx128m", "--bcrypt-cost=6");

    private String token = "";

    @BeforeEach
    void enableAuthentication() {
        var _ = Accounts.enable(fresh.api());
        token = Accounts.token(fresh.api(), Accounts.ROOT);
    }

    @Test
    void survives_unclosed_json_objects() throws Exception {
        byte[] body = ("{\"key\":\"" + "A".repeat(3 * MIB)).getBytes(US_ASCII);
        String head = "POST /v3/kv/range HTTP/1.1\r\nHost: x\r\nContent-Length: 4000000\r\nAuthorization: " + token
                + "\r\n\r\n";
        assertRejectsFlood(
                120,
                "{\"code\":8,",
                client -> client.startReading().sendText(head).sendBytes(body));
    }

    @Test
    void survives_anonymous_unclosed_json_objects_over_http2() throws Exception {
        byte[] body = ("{\"key\":\"" + "A".repeat(60_000)).getBytes(US_ASCII);
        assertRejectsFlood(300, "", client -> {
            client.startReading().http2();
            for (int i = 0; i < 3; i++) {
                client.headers(Attacker.request("POST", "/v3/auth/authenticate"), 0)
                        .data(body, 0);
            }
        });
    }

    /** In each of these inputs, a lenient parser would find values that the value limit does not count. */
    @Test
    void json_values_hidden_by_invalid_syntax_are_rejected() {
        String values = "{},".repeat(200_000);
        for (String list : List.of(
                "1;".repeat(200_000) + "1",
                "'\"'," + values + "'\"'",
                "a\"," + values + "b\"",
                "/*\"*/" + values + "/*\"*/1",
                "#\"\n" + values + "#\"\n1")) {
            var response = ServerHttp.send(
                    fresh.server().endpoint(), "POST", "/v3/auth/authenticate", "{\"a\":[" + list + "]}");
            assertThat(response.body()).as(list.substring(0, 8)).contains("malformed request");
        }
    }

    @Test
    void survives_incomplete_websocket_frames() throws Exception {
        byte[] frame = ByteBuffer.allocate(3 * MIB)
                .putShort((short) 0x81ff)
                .putLong(4 * MIB)
                .array();
        assertRejectsFlood(
                120,
                "\"code\":8,",
                client -> client.webSocket("/v3/watch").startReading().sendBytes(frame));
    }

    @Test
    void survives_incomplete_http1_headers() throws Exception {
        String head = "GET /health HTTP/1.1\r\nHost: x\r\n" + "a:b\r\n".repeat(15_000);
        assertRejectsFlood(
                500, "429 Too Many Requests", client -> client.startReading().sendText(head));
    }

    /** The paused server finds all connections readable in one poll, and cleans up the rejected ones only after that. */
    @ParameterizedTest
    @ValueSource(strings = {"a:b\r\n", "\r\nGET / HTTP/1.1\r\nHost:x\r\n"})
    void survives_http1_input_that_arrives_on_all_connections_at_once(String repeated) throws IOException {
        byte[] input = ("GET /health HTTP/1.1\r\nHost: x\r\n" + repeated.repeat(60_000 / repeated.length()))
                .getBytes(US_ASCII);
        List<Socket> sockets = new ArrayList<>();
        try {
            while (sockets.size() < 500) {
                sockets.add(new Socket(
                        InetAddress.getLoopbackAddress(), fresh.server().clientPort()));
            }
            assertNewClientsAreServed(); // so the earlier connections have been accepted
            fresh.server().pause();
            for (Socket socket : sockets) {
                socket.getOutputStream().write(input);
            }
            fresh.server().resume();

            var _ = fresh.server().output().await(LIMIT_MESSAGE, TIMEOUT);
            assertNewClientsAreServed();
        } finally {
            for (Socket socket : sockets) {
                socket.close();
            }
        }
    }

    @Test
    void survives_pipelined_requests_with_unread_responses() throws Exception {
        String requests = "GET /v3/openapi.json HTTP/1.1\r\nHost: x\r\n\r\n".repeat(1000);
        assertRejectsFlood(400, "", client -> client.sendText(requests));
    }

    @Test
    void survives_incomplete_http2_headers() throws Exception {
        byte[] part = new byte[MAX_FRAME_BYTES];
        assertRejectsFlood(2500, "too many open calls", client -> {
            client.startReading().http2().frame(Attacker.HEADERS, 0, 1, part);
            for (int i = 0; i < 3; i++) {
                client.frame(Attacker.CONTINUATION, 0, 1, part);
            }
        });
    }

    @Test
    void survives_half_a_million_watch_calls() throws Exception {
        Http2Headers headers = grpc(WATCH).set("token", token);
        assertRejectsFlood(
                1,
                "too many open calls",
                client -> openStreams(client.startReading().http2(), headers, 500_000));
    }

    @Test
    void survives_watch_calls_with_unread_rejections() throws Exception {
        assertRejectsFlood(2, "", client -> openStreams(client.http2(), grpc(WATCH), 1_000_000));
    }

    @Test
    void survives_watch_calls_with_many_headers_on_many_connections() throws Exception {
        Http2Headers headers = grpc(WATCH);
        for (int i = 0; i < 1000; i++) {
            headers.add("authorization", "x");
        }
        assertRejectsFlood(200, "", client -> openStreams(client.startReading().http2(), headers, 50));
    }

    @Test
    void survives_open_requests_with_many_query_parameters() throws Exception {
        String query =
                IntStream.range(0, 1000).mapToObj(i -> Integer.toString(i, 36)).collect(Collectors.joining("&"));
        Http2Headers headers = Attacker.request("POST", "/v3/watch?" + query);
        assertRejectsFlood(8, "", client -> openStreams(client.startReading().http2(), headers, 1500));
    }

    @Test
    void survives_calls_that_declare_a_large_message_and_send_one_byte() throws Exception {
        byte[] start = ByteBuffer.allocate(6).put((byte) 0).putInt(2_000_000).array();
        assertRejectsFlood(20, "too many unfinished requests", client -> {
            client.startReading().http2();
            for (int i = 0; i < 500; i++) {
                client.headers(grpc(WATCH), 0).data(start, 0);
            }
        });
    }

    @Test
    void survives_unread_reflection_responses() throws Exception {
        byte[] request = "\0\0\0\0\23\"\21etcdserverpb.Auth".getBytes(US_ASCII); // file_containing_symbol
        assertRejectsFlood(20, "", client -> {
            client.startReading().http2();
            for (int i = 0; i < 1500; i++) {
                client.headers(grpc(REFLECTION), 0).data(request, 0);
            }
        });
    }

    @Test
    void large_reflection_request_is_rejected_instead_of_echoed() {
        var request = ServerReflectionRequest.newBuilder()
                .setHost("h".repeat(MIB))
                .setListServices("")
                .build();
        assertThatThrownBy(() -> ClientCalls.blockingUnaryCall(
                        fresh.api().channel(),
                        ServerReflectionGrpc.getServerReflectionInfoMethod(),
                        CallOptions.DEFAULT.withDeadlineAfter(TIMEOUT),
                        request))
                .hasMessageContaining("request is too large");
    }

    @Test
    void large_stream_message_is_released_once_handled() throws Exception {
        byte[] create = gzip(WatchRequest.newBuilder()
                .setCreateRequest(WatchCreateRequest.newBuilder().setKey(ByteString.copyFrom(new byte[MIB])))
                .build());
        try (Attacker client = new Attacker(fresh.server().clientPort())) {
            client.run(
                    1,
                    stream -> stream.startReading()
                            .http2()
                            .headers(gzipHeaders(WATCH), 0)
                            .data(create, 0));
            Await.until("the watch exists", TIMEOUT, () -> metric("etcd_debugging_mvcc_watcher_total") == 1);
            Await.until("its request is released", Duration.ofSeconds(8), () -> pool().requestBytes() < MIB);
        }
    }

    @Test
    void survives_parsed_transactions_queued_behind_unread_responses() throws Exception {
        ByteString key = ByteString.copyFromUtf8("k");
        var _ = fresh.api().withToken(token).put(key, ByteString.copyFrom(new byte[900_000]));
        RequestOp range = RequestOp.newBuilder()
                .setRequestRange(RangeRequest.newBuilder().setKey(key))
                .build();
        byte[] txn = gzip(TxnRequest.newBuilder()
                .addAllCompare(Collections.nCopies(
                        128, Compare.newBuilder().setKey(key).build()))
                .addAllSuccess(Collections.nCopies(128, range))
                .addAllFailure(Collections.nCopies(128, range))
                .build());
        assertRejectsFlood(2, "", client -> {
            client.startReading().http2();
            for (int i = 0; i < 15_000; i++) {
                client.headers(gzipHeaders("/etcdserverpb.KV/Txn"), 0).data(txn, END_STREAM);
            }
        });
    }

    @Test
    void survives_blocked_calls_with_long_names() throws Exception {
        String method = "/v3lockpb.Lock/Lock";
        // The name is field 1, like the key of a RangeRequest.
        byte[] lock = gzip(RangeRequest.newBuilder()
                .setKey(ByteString.copyFrom(new byte[700_000]))
                .build());
        Attacker.Script script = client -> {
            client.startReading().http2();
            for (int i = 0; i < 2; i++) {
                client.headers(gzipHeaders(method), 0).data(lock, END_STREAM);
            }
        };
        assertSurvives(
                40, script, attacker -> attacker.received("no memory for more streams") && settledCalls(method) >= 80);
    }

    /** Returns the number of calls that have ended or are waiting. */
    private double settledCalls(String method) {
        String label = "grpc_method=\"" + method.substring(method.lastIndexOf('/') + 1) + "\"";
        String metrics = ServerHttp.get(fresh.server(), "/metrics").body();
        String series = "(grpc_server_handled_total.*" + label + "|etcd_debugging_mvcc_watcher_total ).*";
        return metrics.lines()
                .filter(line -> line.matches(series))
                .mapToDouble(line -> Double.parseDouble(line.substring(line.lastIndexOf(' ') + 1)))
                .sum();
    }

    private Http2Headers gzipHeaders(String path) {
        return grpc(path).set("grpc-encoding", "gzip").set("token", token);
    }

    @Test
    void survives_cancelled_compressed_logins_with_huge_credentials() throws Exception {
        byte[] message = gzip(AuthenticateRequest.newBuilder()
                .setName("n".repeat(500_000))
                .setPassword("p".repeat(1_000_000))
                .build());
        Attacker.Script script = client -> {
            client.startReading().http2();
            for (int i = 0; i < 300; i++) {
                client.headers(grpc(AUTHENTICATE).set("grpc-encoding", "gzip"), 0)
                        .data(message, END_STREAM);
                if (i % 2 == 0) {
                    client.reset();
                }
            }
        };
        assertSurvives(8, script, attacker -> metric(LOGIN_MESSAGES_METRIC) >= 200);
    }

    private static void openStreams(Attacker.Connection client, Http2Headers headers, int calls) throws IOException {
        for (int i = 0; i < calls; i++) {
            client.headers(headers, 0);
        }
    }

    private static byte[] gzip(MessageLite message) throws IOException {
        var bytes = new ByteArrayOutputStream();
        try (var out = new GZIPOutputStream(bytes)) {
            message.writeTo(out);
        }
        return ByteBuffer.allocate(5 + bytes.size())
                .put((byte) 1)
                .putInt(bytes.size())
                .put(bytes.toByteArray())
                .array();
    }

    /** Asserts that the server survives an attack and reports the rejections without flooding its log. */
    private void assertRejectsFlood(int connections, String expectedResponse, Attacker.Script script) throws Exception {
        assertSurvives(
                connections,
                script,
                attacker -> pool().rejectionsAndEvictions() > 0 && attacker.received(expectedResponse));
        var _ = fresh.server().output().await(LIMIT_MESSAGE, TIMEOUT);
        assertThat(fresh.server().output().lines().stream().filter(line -> line.contains(LIMIT_MESSAGE)))
                .hasSizeLessThanOrEqualTo(10);
    }

    /**
     * Asserts that existing and new clients are served during an attack, and that the memory is released
     * afterwards.
     */
    private void assertSurvives(int connections, Attacker.Script script, Predicate<Attacker> tookEffect)
            throws Exception {
        try (var _ = new Bystander(new ApiClient(fresh.server().endpoint()).withToken(token));
                Attacker attacker = new Attacker(fresh.server().clientPort())) {
            var sent = attacker.start(connections, script);
            Await.until("the attack is sent or held back", TIMEOUT, () -> sent.isDone() || attacker.isBlocked());
            Await.until("the attack takes effect", TIMEOUT, () -> tookEffect.test(attacker));
            assertNewClientsAreServed();
        }
        Await.until("the memory is free", TIMEOUT, () -> pool().requestBytes() < MIB);
    }

    private void assertNewClientsAreServed() {
        try (ApiClient client = new ApiClient(fresh.server().endpoint())) {
            var _ = client.withToken(token).put(ByteString.copyFromUtf8("large"), ByteString.copyFrom(new byte[MIB]));
        }
        String put = "{\"key\":\"YQ==\",\"value\":\"" + Base64.getEncoder().encodeToString(new byte[MIB]) + "\"}";
        assertThat(ServerHttp.send(fresh.server().endpoint(), "POST", "/v3/kv/put", put, "Authorization", token)
                        .body())
                .contains("revision");
    }

    private PoolMetrics pool() {
        return new PoolMetrics(fresh.server());
    }

    private double metric(String name) {
        return ServerHttp.metric(fresh.server(), name);
    }
}
