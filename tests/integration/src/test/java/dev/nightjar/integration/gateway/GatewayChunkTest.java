/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.gateway;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.v3electionpb.CampaignRequest;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Each message of a streamed JSON response is exactly one HTTP/1.1 chunk, as read from a plain socket. */
@OnEveryServer
@Tag("memory")
class GatewayChunkTest {
    private static final String PREFIX_K = "\"key\":\"aw==\",\"range_end\":\"bA==\"";
    private static final String WATCH = "{\"create_request\":{" + PREFIX_K + ",\"prev_kv\":true}}";
    private static final ByteString MEGABYTE = ByteString.copyFrom(new byte[1 << 20]);

    @RegisterExtension
    final FreshServer fresh;

    private final List<Socket> sockets = new ArrayList<>();

    GatewayChunkTest(ServerKind kind) {
        fresh = new FreshServer(kind, "-Xmx128m");
    }

    @AfterEach
    void closeSockets() throws IOException {
        for (Socket socket : sockets) {
            socket.close();
        }
    }

    @Test
    void watch_response_of_any_size_is_one_chunk() throws IOException {
        InputStream watch = post("/v3/watch", WATCH + WATCH);
        assertThat(result(watch).has("created")).isTrue();
        assertThat(result(watch).has("created")).isTrue();
        int[] sizes = {0, 30_000, 65_400, 70_000, 1 << 20, 1 << 20, 1 << 20, 1 << 20, 1 << 20, 1};
        for (int i = 0; i < sizes.length; i++) {
            fresh.api().put(ByteString.copyFromUtf8("k" + i), MEGABYTE.substring(0, sizes[i]));
            assertThat(events(watch)).hasSize(1);
            assertThat(events(watch)).hasSize(1);
        }
        deleteAll();
        assertThat(events(watch)).hasSize(sizes.length);
        assertThat(events(watch)).hasSize(sizes.length);
    }

    @Test
    void response_of_any_other_streaming_method_is_one_chunk() throws IOException {
        fresh.api().putConcurrently(3, i -> ApiClient.putRequest("k" + i, MEGABYTE));
        assertThat(results(post("/v3/maintenance/snapshot", "{}"))).hasSizeGreaterThan(1);

        String renewal = "{\"ID\":\"" + fresh.api().grant(1000) + "\"}";
        assertThat(results(post("/v3/lease/keepalive", renewal.repeat(50)))).hasSize(50);

        var _ = fresh.api()
                .election()
                .campaign(CampaignRequest.newBuilder()
                        .setName(ByteString.copyFromUtf8("n"))
                        .setValue(MEGABYTE)
                        .build());
        assertThat(result(post("/v3/election/observe", "{\"name\":\"bg==\"}")).has("kv"))
                .isTrue();
    }

    /** The JSON for all watchers together is more than six times the heap. */
    @Test
    void huge_chunk_is_not_held_in_memory_for_clients_that_do_not_read() throws IOException {
        assumeTrue(fresh.kind().isNightjar(), "etcd holds the whole message for each client");
        int keys = 30;
        for (int i = 0; i < keys; i++) {
            var _ = fresh.api().kv().put(ApiClient.putRequest("k" + i, MEGABYTE));
        }
        List<InputStream> watches = new ArrayList<>();
        for (int i = 0; i < 20; i++) {
            watches.add(post("/v3/watch", WATCH));
            assertThat(result(watches.getLast()).has("created")).isTrue();
        }
        deleteAll();
        for (InputStream stalled : watches.subList(1, watches.size())) {
            assertThat(chunkSize(stalled)).isGreaterThan(keys * MEGABYTE.size());
        }
        fresh.api().put("k", "");
        assertThat(events(watches.getFirst())).hasSize(keys);
        assertThat(events(watches.getFirst())).hasSize(1);
    }

    private void deleteAll() {
        var _ = fresh.api()
                .kv()
                .deleteRange(DeleteRangeRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8("k"))
                        .setRangeEnd(ByteString.copyFromUtf8("l"))
                        .build());
    }

    /** Sends a request and returns the chunked body of its response. */
    private InputStream post(String path, String body) throws IOException {
        Socket socket =
                new Socket(InetAddress.getLoopbackAddress(), fresh.server().clientPort());
        sockets.add(socket);
        socket.setSoTimeout(60_000);
        String request =
                "POST " + path + " HTTP/1.1\r\nHost: x\r\nContent-Length: " + body.length() + "\r\n\r\n" + body;
        socket.getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
        InputStream in = new BufferedInputStream(socket.getInputStream());
        List<String> head = new ArrayList<>();
        for (String line = line(in); !line.isEmpty(); line = line(in)) {
            head.add(line);
        }
        assertThat(head).contains("HTTP/1.1 200 OK").anyMatch("transfer-encoding: chunked"::equalsIgnoreCase);
        return in;
    }

    private JsonArray events(InputStream body) throws IOException {
        return result(body).getAsJsonArray("events");
    }

    private JsonObject result(InputStream body) throws IOException {
        JsonObject result = nextResult(body);
        if (result == null) {
            throw new AssertionError("the response has ended");
        }
        return result;
    }

    private List<JsonObject> results(InputStream body) throws IOException {
        List<JsonObject> results = new ArrayList<>();
        for (JsonObject result = nextResult(body); result != null; result = nextResult(body)) {
            results.add(result);
        }
        return results;
    }

    /** Parses the next chunk, which must be one whole message; returns null at the end of the body. */
    private @Nullable JsonObject nextResult(InputStream body) throws IOException {
        String chunk = new String(body.readNBytes(chunkSize(body)), StandardCharsets.UTF_8);
        assertThat(line(body)).as("end of the chunk").isEmpty();
        if (chunk.isEmpty()) {
            return null;
        }
        if (fresh.kind().isEtcd() && chunk.isBlank()) { // etcd sends the line break after a large message separately
            return nextResult(body);
        }
        JsonObject message = JsonParser.parseString(chunk).getAsJsonObject();
        assertThat(message.keySet()).containsExactly("result");
        return message.getAsJsonObject("result");
    }

    private static int chunkSize(InputStream body) throws IOException {
        return Integer.parseInt(line(body), 16);
    }

    private static String line(InputStream in) throws IOException {
        StringBuilder line = new StringBuilder();
        for (int next = in.read(); next != '\n'; next = in.read()) {
            assertThat(next).as("the connection is open").isNotNegative();
            line.append((char) next);
        }
        assertThat(line).endsWith("\r");
        return line.substring(0, line.length() - 1);
    }
}
