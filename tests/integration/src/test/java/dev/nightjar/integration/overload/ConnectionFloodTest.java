/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.overload;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Installation;
import dev.nightjar.integration.support.driver.Ports;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.etcdserverpb.DefragmentRequest;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Opens more connections to every port than the server has file descriptors. */
@EnabledOnOs(OS.LINUX)
@Tag("overload")
class ConnectionFloodTest {
    private static final int DESCRIPTORS = 512;
    private static final int CONNECTIONS = 600;

    private final int httpPort = Ports.free();
    private final int metricsPort = Ports.free();

    @Test
    void member_serves_new_clients_and_opens_files(@TempDir Path directory) throws IOException {
        List<String> flags = List.of(
                "-Dnightjar.test.segment-bytes=65536",
                "--snapshot-count=5",
                "--listen-client-http-urls=http://127.0.0.1:" + httpPort,
                "--listen-metrics-urls=http://127.0.0.1:" + metricsPort);
        String limited = "ulimit -n " + DESCRIPTORS + " && exec \"$@\"";
        try (ServerUnderTest server = Installation.newServer(directory, flags, "sh", "-c", limited, "sh")) {
            server.start();
            try (ApiClient api = new ApiClient(server.endpoint());
                    WatchCall bystander = WatchCall.open(api)) {
                var _ = bystander.createAndAwait(WatchCall.key("quiet"));
                flood(server, client -> client.http2());
                flood(server, _ -> {});
                flood(server, client -> client.sendText("GET /health HTTP/1.1\r\nHo"));
                api.put("quiet", "");
                assertThat(bystander.next().getEventsCount()).isEqualTo(1);
            }
            flood(server, client -> client.http2().headers(Attacker.grpc("/etcdserverpb.Watch/Watch"), 0));
            assertThat(metric("nightjar_resource_evictions_total")).isGreaterThan(CONNECTIONS);
            assertThat(server.output().lines())
                    .anyMatch(line -> line.contains(PoolMetrics.EVICTION_MESSAGE) && line.contains("descriptors"))
                    .noneMatch(line -> line.contains("Too many open files"));
        }
    }

    private void flood(ServerUnderTest server, Attacker.Script script) throws IOException {
        List<Integer> ports = List.of(server.clientPort(), httpPort, metricsPort, server.peerPort());
        List<Attacker> attackers = ports.stream().map(Attacker::new).toList();
        try {
            attackers.forEach(attacker -> attacker.run(CONNECTIONS, script));
            for (int port : ports) { // a response shows that the port's accept queue has drained
                Await.until("a response", Duration.ofMinutes(1), () -> responds(port));
            }
            try (ApiClient newcomer = new ApiClient(server.endpoint())) {
                var _ = newcomer.fill(10, i -> ApiClient.putRequest("k" + i, ByteString.copyFrom(new byte[50_000])));
                var _ = newcomer.maintenance().defragment(DefragmentRequest.getDefaultInstance());
            }
            assertThat(metric("process_open_fds")).isLessThan(DESCRIPTORS - 40);
        } finally {
            for (Attacker attacker : attackers) {
                attacker.close();
            }
        }
    }

    private static boolean responds(int port) {
        try {
            return ServerHttp.send("127.0.0.1:" + port, "GET", "/version", "").statusCode() < 500;
        } catch (UncheckedIOException e) {
            return false; // displaced by the connections that were queued on another port
        }
    }

    private double metric(String name) {
        return ServerHttp.metricSum("127.0.0.1:" + metricsPort, name);
    }
}
