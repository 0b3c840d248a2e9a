/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.proto.v1.SourceAddress;
import dev.nightjar.proto.v1.SourceAddress.Outcome;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class AddressProbeTest {
    private static Outcome probe(String url) {
        return AddressProbe.probe(SourceAddress.newBuilder().setUrl(url).build())
                .getOutcome();
    }

    private static ServerSocket listen() throws IOException {
        return new ServerSocket(0, 10, InetAddress.ofLiteral("127.0.0.1"));
    }

    /** The server responds only to a request that begins with one byte: 22 for TLS, and 71 for "GET". */
    @ParameterizedTest
    @CsvSource({
        "http, 71, RESPONDED",
        "http, 22, RESPONDED",
        "https, 22, RESPONDED",
        "https, 71, RESPONDED",
        "http, 0, CLOSED"
    })
    void server_responds_whichever_protocol_it_speaks(String scheme, int firstByte, Outcome expected) throws Exception {
        Thread thread;
        try (ServerSocket server = listen()) {
            thread = Thread.ofPlatform().start(() -> {
                while (!server.isClosed()) {
                    try (Socket socket = server.accept()) {
                        byte[] request = new byte[1 << 16];
                        if (socket.getInputStream().read(request) > 0 && request[0] == firstByte) {
                            socket.getOutputStream().write(21);
                        }
                    } catch (IOException e) {
                        if (!server.isClosed()) {
                            throw new UncheckedIOException(e);
                        }
                    }
                }
            });

            assertThat(probe(scheme + "://127.0.0.1:" + server.getLocalPort())).isEqualTo(expected);
        }
        thread.join();
    }

    @Test
    void suspended_process_differs_from_a_stopped_one() throws IOException {
        try (ServerSocket suspended = listen();
                Socket stopped = new Socket()) {
            stopped.bind(new InetSocketAddress(suspended.getInetAddress(), 0)); // holds a port without listening

            assertThat(probe("http://127.0.0.1:" + suspended.getLocalPort())).isEqualTo(Outcome.ACCEPTED);
            assertThat(probe("http://127.0.0.1:" + stopped.getLocalPort())).isEqualTo(Outcome.REFUSED);
        }
    }
}
