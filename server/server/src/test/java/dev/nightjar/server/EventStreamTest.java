/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonParser;
import com.google.protobuf.ByteString;
import com.google.protobuf.util.JsonFormat;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.network.tls.Certificates;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.v1.SubscribeResponse;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import io.netty.pkitesting.X509Bundle;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpClient.Version;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Subscribes to a real server with Server-Sent Events, over HTTP/1.1 and HTTP/2. */
@Timeout(300)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
final class EventStreamTest {

    private static final String ORIGIN = "http://page.example:8080";

    private final NightjarServer server;
    private final HttpClient client;
    private final ManagedChannel channel;

    EventStreamTest(@TempDir Path directory) throws Exception {
        X509Bundle authority = Certificates.authority("ca");
        X509Bundle certificate = Certificates.server(authority);
        server = NightjarServer.start(ServerConfig.of(Map.of(
                "data-dir",
                directory.resolve("data").toString(),
                "listen-peer-urls",
                "http://127.0.0.1:0",
                "advertise-client-urls",
                "https://127.0.0.1:1",
                "listen-client-urls",
                "http://127.0.0.1:0,https://127.0.0.1:0",
                "cert-file",
                Certificates.write(directory.resolve("cert"), certificate.getCertificatePathPEM())
                        .toString(),
                "key-file",
                Certificates.write(directory.resolve("key"), certificate.getPrivateKeyPEM())
                        .toString(),
                "cors",
                ORIGIN,
                "bcrypt-cost",
                "4")));
        client = HttpClient.newBuilder()
                .sslContext(Certificates.context(authority.getCertificate(), null))
                .build();
        channel = NettyChannelBuilder.forAddress(server.clientAddresses().getFirst())
                .usePlaintext()
                .build();
    }

    @AfterAll
    void close() {
        channel.shutdownNow();
        client.shutdownNow();
        server.close();
    }

    @ParameterizedTest
    @EnumSource(Version.class)
    void stream_resumes_by_last_event_id_and_resets_after_compaction(Version version) throws Exception {
        String prefix = "resume/" + version + "/";
        String query = "encoding=text&resume_token=&prefix=" + prefix;
        long first = put(prefix + "a", ByteString.copyFromUtf8("one"));
        long second;
        String firstId;
        String secondId;
        try (Events events = new Events(send(request(version, query)))) {
            assertThat(events.response.version()).isEqualTo(version);
            assertThat(events.response.headers().firstValue("content-type")).contains("text/event-stream");
            assertThat(events.response.headers().firstValue("cache-control")).contains("no-store, no-transform");
            events.expect("reset", 0L);
            assertThat(events.expect("snapshot", null)).contains("\"key\":\"" + prefix + "a\"", "\"value\":\"one\"");
            events.expect("synced", first);
            firstId = events.lastId;
            second = put(prefix + "a", ByteString.copyFromUtf8("two"));
            assertThat(events.expect("changes", second)).contains("\"value\":\"two\"");
            secondId = events.lastId;
        }

        long third = put(prefix + "a", ByteString.copyFromUtf8("three"));
        try (Events events = new Events(send(request(version, query).header("Last-Event-ID", secondId)))) {
            events.expect("bookmark", second);
            assertThat(events.expect("changes", third)).contains("\"value\":\"three\"");
        }

        var _ = KVGrpc.newBlockingStub(channel)
                .compact(CompactionRequest.newBuilder().setRevision(third).build());
        try (Events events = new Events(send(request(version, query).header("Last-Event-ID", firstId)))) {
            assertThat(events.expect("reset", 0L)).contains("COMPACTED");
            assertThat(events.expect("snapshot", null)).contains("\"value\":\"three\"");
            events.expect("synced", third);
        }
        try (Events events = new Events(send(request(version, query).header("Last-Event-ID", "0")))) {
            events.expect("reset", 0L);
        }
        try (Events events = new Events(send(request(version, query).header("Last-Event-ID", secondId + "x")))) {
            assertThat(events.response.statusCode()).isEqualTo(400);
        }
    }

    @ParameterizedTest
    @EnumSource(Version.class)
    @Tag("full")
    void large_binary_values_arrive_intact(Version version) throws Exception {
        String key = "binary/" + version;
        byte[] bytes = new byte[1_200_000];
        new Random(1).nextBytes(bytes);
        ByteString value = ByteString.copyFrom(bytes);
        long first = put(key, value);
        try (Events events = new Events(send(request(version, "prev_kv&key=" + key)))) {
            events.expect("reset", 0L);
            assertThat(parse(events.expect("snapshot", null))
                            .getSnapshot()
                            .getKvs(0)
                            .getValue())
                    .isEqualTo(value);
            events.expect("synced", first);
            long second = put(key, value.substring(1));
            var event = parse(events.expect("changes", second)).getChanges().getEvents(0);
            assertThat(event.getPrevKv().getValue()).isEqualTo(value);
            assertThat(event.getKv().getValue()).isEqualTo(value.substring(1));
        }
    }

    @ParameterizedTest
    @CsvSource({"prefx=a, prefx", "key=a&bookmark_interval_ms=1, bookmark_interval_ms", "key=b&range_end=a, range_end"})
    void invalid_request_gets_400_naming_the_parameter(String query, String name) throws Exception {
        HttpResponse<String> response =
                client.send(request(Version.HTTP_1_1, query).build(), HttpResponse.BodyHandlers.ofString());

        assertThat(response.statusCode()).isEqualTo(400);
        assertThat(response.body()).startsWith("{\"code\":3,").contains(name);
    }

    @Test
    void allowed_origin_may_send_last_event_id() throws Exception {
        HttpResponse<Void> preflight = client.send(
                request(Version.HTTP_1_1, "key=a")
                        .header("Origin", ORIGIN)
                        .method("OPTIONS", HttpRequest.BodyPublishers.noBody())
                        .build(),
                HttpResponse.BodyHandlers.discarding());
        assertThat(preflight
                        .headers()
                        .firstValue("access-control-allow-headers")
                        .orElseThrow())
                .contains("last-event-id");

        try (Events events = new Events(send(request(Version.HTTP_1_1, "key=a").header("Origin", ORIGIN)))) {
            assertThat(events.response.headers().firstValue("access-control-allow-origin"))
                    .contains(ORIGIN);
        }
    }

    @Test
    void token_is_accepted_as_header_or_parameter_until_permission_is_revoked() throws Exception {
        post("user/add", "{'name':'root','password':'p'}", "");
        post("role/add", "{'name':'root'}", "");
        post("user/grant", "{'user':'root','role':'root'}", "");
        post("user/add", "{'name':'reader','password':'p'}", "");
        post("role/add", "{'name':'a'}", "");
        post("role/grant", "{'name':'a','perm':{'key':'YQ=='}}", "");
        post("user/grant", "{'user':'reader','role':'a'}", "");
        long revision = put("other", ByteString.EMPTY);
        post("enable", "{}", "");
        String root = login("root");
        try {
            String token = login("reader");
            assertThat(status(request(Version.HTTP_1_1, "key=a"))).isEqualTo(400);
            assertThat(status(request(Version.HTTP_1_1, "key=a&token=forged"))).isEqualTo(401);
            assertThat(status(request(Version.HTTP_1_1, "key=b&token=" + token)))
                    .isEqualTo(403);
            assertThat(status(request(Version.HTTP_1_1, "key=a&token=forged").header("Authorization", token)))
                    .isEqualTo(200);
            try (Events events = new Events(send(request(Version.HTTP_2, "key=a&token=" + token)))) {
                events.expect("reset", 0L);
                events.expect("synced", revision);
                post("user/revoke", "{'name':'reader','role':'a'}", root);
                assertThat(events.expect("failure", null)).startsWith("{\"code\":7,");
                assertThat(events.lines.readLine()).isNull();
            }
        } finally {
            post("disable", "{}", root);
        }
    }

    private String login(String user) throws Exception {
        String response = post("authenticate", "{'name':'" + user + "','password':'p'}", "");
        return JsonParser.parseString(response).getAsJsonObject().get("token").getAsString();
    }

    private String post(String method, String json, String token) throws Exception {
        HttpRequest.Builder request = HttpRequest.newBuilder(uri("http", "/v3/auth/" + method))
                .POST(HttpRequest.BodyPublishers.ofString(json.replace('\'', '"')));
        if (!token.isEmpty()) {
            request.header("Authorization", token);
        }
        HttpResponse<String> response = client.send(request.build(), HttpResponse.BodyHandlers.ofString());
        assertThat(response.statusCode()).as(response.body()).isEqualTo(200);
        return response.body();
    }

    private long put(String key, ByteString value) {
        return KVGrpc.newBlockingStub(channel)
                .put(PutRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8(key))
                        .setValue(value)
                        .build())
                .getHeader()
                .getRevision();
    }

    /** The JDK's client negotiates HTTP/2 only with TLS. */
    private HttpRequest.Builder request(Version version, String query) {
        return HttpRequest.newBuilder(
                        uri(version == Version.HTTP_2 ? "https" : "http", "/nightjar/v1/subscribe?" + query))
                .version(version);
    }

    private URI uri(String scheme, String target) {
        return URI.create(
                scheme + "://127.0.0.1:" + server.clientUrls().getFirst().port() + target);
    }

    private HttpResponse<InputStream> send(HttpRequest.Builder request) throws Exception {
        return client.send(request.build(), HttpResponse.BodyHandlers.ofInputStream());
    }

    private int status(HttpRequest.Builder request) throws Exception {
        try (Events events = new Events(send(request))) {
            return events.response.statusCode();
        }
    }

    private static SubscribeResponse parse(String json) throws IOException {
        SubscribeResponse.Builder response = SubscribeResponse.newBuilder();
        JsonFormat.parser().merge(json, response);
        return response.build();
    }

    /** Reads the events of a response. */
    private static final class Events implements AutoCloseable {

        final HttpResponse<InputStream> response;
        final BufferedReader lines;
        String lastId = "";

        Events(HttpResponse<InputStream> response) {
            this.response = response;
            lines = new BufferedReader(new InputStreamReader(response.body(), StandardCharsets.UTF_8));
        }

        /** Checks the name and position of the next event, and returns its data. Skips unexpected bookmarks. */
        String expect(String name, @Nullable Long revision) throws IOException {
            Map<String, String> fields;
            do {
                fields = new HashMap<>();
                for (String line = lines.readLine();
                        !Objects.requireNonNull(line, "end of stream").isEmpty();
                        line = lines.readLine()) {
                    String[] field = line.split(": ", 2);
                    fields.put(field[0], field[1]);
                }
            } while (fields.containsKey("retry")
                    || ("bookmark".equals(fields.get("event")) && !name.equals("bookmark")));
            assertThat(fields.get("event")).isEqualTo(name);
            lastId = fields.getOrDefault("id", lastId);
            if (revision == null || revision == 0) {
                assertThat(fields.get("id")).isEqualTo(revision == null ? null : "0");
            } else {
                assertThat(fields.get("data"))
                        .startsWith("{\"resume_revision\":\"" + revision + "\",\"resume_token\":\"" + lastId + "\"");
            }
            return Objects.requireNonNull(fields.get("data"));
        }

        @Override
        public void close() throws IOException {
            lines.close();
        }
    }
}
