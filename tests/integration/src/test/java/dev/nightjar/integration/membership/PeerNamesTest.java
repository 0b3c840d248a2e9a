/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.membership;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Ports;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.etcdserverpb.MemberAddRequest;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/**
 * Members addressed by DNS name, like Kubernetes pods. Names resolve through a hosts file to addresses in 127.0.0.0/8.
 */
@EnabledOnOs(OS.LINUX)
@Tag("operations")
class PeerNamesTest {
    /** Well below the 30 seconds for which the JVM caches an address by default. */
    private static final Duration RECONNECT_LIMIT = Duration.ofSeconds(15);

    private static final String UNRESOLVED = "failed to resolve URL Host";

    private final int port = Ports.free();
    private final Map<String, List<String>> addresses = new TreeMap<>();
    private final List<ServerUnderTest> servers = new ArrayList<>();
    private final List<AutoCloseable> sockets = new ArrayList<>();

    @TempDir
    Path directory;

    @AfterEach
    void stop() throws Exception {
        servers.forEach(ServerUnderTest::close);
        for (AutoCloseable socket : sockets) {
            socket.close();
        }
    }

    private String url(String host) {
        return "http://" + host + ":" + port;
    }

    private void publish(String name, String... newAddresses) throws IOException {
        addresses.put(name, List.of(newAddresses));
        List<String> lines = new ArrayList<>();
        addresses.forEach((host, hostAddresses) -> hostAddresses.forEach(address -> lines.add(address + " " + host)));
        Path next = Files.write(directory.resolve("hosts.next"), lines);
        Files.move(next, directory.resolve("hosts"), StandardCopyOption.ATOMIC_MOVE);
    }

    private ServerUnderTest member(String name, String cluster) {
        ServerUnderTest server = ServerKind.NIGHTJAR.newServer(
                directory.resolve(name),
                List.of(
                        "-Djdk.net.hosts.file=" + directory.resolve("hosts"),
                        "--name=" + name,
                        "--initial-advertise-peer-urls=" + url(name),
                        "--initial-cluster=" + cluster));
        servers.add(server);
        return server;
    }

    private String listenFlag(String address) {
        return "--listen-peer-urls=" + url(address);
    }

    private static void awaitReady(ServerUnderTest server) {
        server.output().await(ServerUnderTest.READY, ServerUnderTest.START_TIMEOUT);
    }

    /** Makes connection attempts to an address time out: Linux drops them while the accept queue is full. */
    private void blackHole(String address) throws IOException {
        ServerSocket listener = new ServerSocket(port, 1, InetAddress.ofLiteral(address));
        sockets.add(listener);
        try {
            while (true) {
                Socket queued = new Socket();
                sockets.add(queued);
                queued.connect(new InetSocketAddress(address, port), 100);
            }
        } catch (SocketTimeoutException e) {
            // The queue is full.
        }
    }

    @Test
    void rolling_restart_onto_new_addresses_causes_no_outage() throws IOException {
        List<String> names = List.of("a", "b", "c");
        String cluster = "a=" + url("a") + ",b=" + url("b") + ",c=" + url("c");
        for (int i = 0; i < 3; i++) {
            publish(names.get(i), "127.0.0.1" + i);
        }
        for (int i = 0; i < 3; i++) {
            member(names.get(i), cluster).launchWith(listenFlag("127.0.0.1" + i));
        }
        servers.forEach(PeerNamesTest::awaitReady);

        for (int i = 0; i < 3; i++) {
            ServerUnderTest server = servers.get(i);
            String previous = "127.0.0.1" + i;
            String next = "127.0.0.2" + i;
            var _ = server.terminate();
            publish(names.get(i));
            server.launchWith(listenFlag(next));
            server.output().await("peer became active", ServerUnderTest.START_TIMEOUT);
            if (i == 0) {
                publish(names.get(i), next);
            } else {
                blackHole(previous);
                publish(names.get(i), previous, "127.0.0.99", next);
            }
            server.output().await(ServerUnderTest.READY, RECONNECT_LIMIT);
            try (ApiClient api = new ApiClient(server.endpoint())) {
                assertThat(api.put("key", next)).isEqualTo(i + 2);
            }
        }
    }

    @Test
    void bootstrap_waits_for_unresolved_names() throws IOException {
        publish("a");
        ServerUnderTest first = member("a", "a=" + url("127.0.0.10"));
        first.launchWith(listenFlag("127.0.0.10"));
        first.output().await(UNRESOLVED, ServerUnderTest.START_TIMEOUT);
        publish("a", "127.0.0.10");
        awaitReady(first);

        try (ApiClient api = new ApiClient(first.endpoint())) {
            MemberAddRequest add = MemberAddRequest.newBuilder()
                    .addPeerURLs(url("b"))
                    .setIsLearner(true)
                    .build();
            Await.untilSuccess(
                    "member add", RECONNECT_LIMIT, () -> api.cluster().memberAdd(add));
        }
        ServerUnderTest second = member("b", "a=" + url("alias") + ",b=" + url("b"));
        second.launchWith(listenFlag("127.0.0.11"), "--initial-cluster-state=existing");
        second.output().await(UNRESOLVED, ServerUnderTest.START_TIMEOUT);
        publish("alias", "127.0.0.10");
        publish("b", "127.0.0.11");
        awaitReady(second);
    }
}
