/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.topology;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class DelayProxyTest {
    private static final Duration ONE_WAY = Duration.ofMillis(50);
    private static final InetAddress LOOPBACK = InetAddress.getLoopbackAddress();

    @Test
    void both_directions_share_the_bandwidth_of_the_link() throws IOException {
        Link link = new Link(Duration.ZERO);
        link.throttle(800_000);
        byte[] data = new byte[10_000];
        new Random(1).nextBytes(data);
        try (ServerSocket listener = new ServerSocket(0, 0, LOOPBACK);
                DelayProxy proxy = new DelayProxy(listener.getLocalPort(), link);
                Socket client = new Socket(LOOPBACK, proxy.port());
                Socket server = listener.accept()) {
            long start = System.nanoTime();
            client.getOutputStream().write(data);
            server.getOutputStream().write(data);

            assertThat(server.getInputStream().readNBytes(data.length)).isEqualTo(data);
            assertThat(client.getInputStream().readNBytes(data.length)).isEqualTo(data);
            assertThat(Duration.ofNanos(System.nanoTime() - start)).isGreaterThanOrEqualTo(Duration.ofMillis(200));
        }
    }

    @Test
    void delays_both_directions_and_delivers_the_data_before_a_close() throws IOException {
        try (ServerSocket listener = new ServerSocket(0, 0, LOOPBACK);
                DelayProxy proxy = new DelayProxy(listener.getLocalPort(), ONE_WAY);
                Socket client = new Socket(LOOPBACK, proxy.port())) {
            long start = System.nanoTime();
            client.getOutputStream().write(new byte[] {1, 2, 3});
            try (Socket server = listener.accept()) {
                server.getOutputStream().write(server.getInputStream().readNBytes(3));
            }

            assertThat(client.getInputStream().readAllBytes()).containsExactly(1, 2, 3);
            assertThat(Duration.ofNanos(System.nanoTime() - start)).isGreaterThanOrEqualTo(ONE_WAY.multipliedBy(2));
        }
    }
}
