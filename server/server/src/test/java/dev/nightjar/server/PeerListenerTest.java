/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.SocketException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Sends garbage and client traffic to the peer listener. */
@Timeout(120)
final class PeerListenerTest {
    private static final int CONNECTIONS = 200;

    @TempDir
    Path directory;

    /** Opens connections, writes random bytes to every second one, and leaves them open. */
    private static List<Socket> garbageConnections(int port) throws IOException {
        Random random = new Random(1);
        List<Socket> sockets = new ArrayList<>();
        for (int i = 0; i < CONNECTIONS; i++) {
            Socket socket = new Socket(InetAddress.getLoopbackAddress(), port);
            sockets.add(socket);
            byte[] garbage = new byte[i % 2 * 1000];
            random.nextBytes(garbage);
            try {
                socket.getOutputStream().write(garbage);
            } catch (SocketException e) {
                assertThat(e).hasMessageMatching("(?i)broken pipe|connection reset.*"); // already closed by the server
            }
        }
        return sockets;
    }

    private static void put(int port) {
        ManagedChannel channel =
                NettyChannelBuilder.forAddress("127.0.0.1", port).usePlaintext().build();
        try {
            var _ = KVGrpc.newBlockingStub(channel)
                    .put(PutRequest.newBuilder()
                            .setKey(ByteString.copyFromUtf8("key"))
                            .build());
        } finally {
            channel.shutdownNow();
        }
    }

    private static int request(HttpClient client, int port, String path, int bodyBytes) throws Exception {
        HttpRequest request = HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + path))
                .method(bodyBytes == 0 ? "GET" : "POST", HttpRequest.BodyPublishers.ofByteArray(new byte[bodyBytes]))
                .build();
        return client.send(request, HttpResponse.BodyHandlers.discarding()).statusCode();
    }

    @Test
    void non_peer_traffic_is_rejected_and_does_not_affect_clients() throws Exception {
        ServerConfig config = ServerConfig.of(Map.of(
                "data-dir", directory.resolve("data").toString(),
                "listen-peer-urls", "http://127.0.0.1:0",
                "listen-client-urls", "http://127.0.0.1:0",
                "advertise-client-urls", "http://127.0.0.1:1"));
        try (NightjarServer server = NightjarServer.start(config);
                HttpClient client = HttpClient.newHttpClient()) {
            int port = server.peerUrls().getFirst().port();
            List<Socket> garbageConnections = garbageConnections(port);
            assertThatThrownBy(() -> put(port)).hasMessageContaining("UNIMPLEMENTED");
            assertThat(request(client, port, "/raft/nightjar/log", 10)).isEqualTo(404);
            assertThat(request(client, port, "/v3/kv/put", 10)).isEqualTo(404);
            assertThat(request(client, port, "/members", 0)).isEqualTo(200);
            put(server.clientUrls().getFirst().port());
            for (Socket socket : garbageConnections) {
                socket.close();
            }
        }
    }
}
