/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.Result;
import dev.nightjar.UnavailableException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import javax.net.ssl.SSLContext;
import org.junit.jupiter.api.Test;

/** Needs no server. The contract suite and the fault tests are in {@code tests/integration}. */
class NightjarClientTest {
    @Test
    void contradictory_or_unusable_settings_are_rejected() throws Exception {
        assertRejected(NightjarClient.builder().endpoints(""), "at least one endpoint");
        assertRejected(NightjarClient.builder().endpoints("a:1,b"), "bad endpoint \"b\"");
        assertRejected(NightjarClient.builder().endpoints("https://a:1", "http://b:1"), "http://b:1 does not");
        assertRejected(
                NightjarClient.builder().endpoints("http://a:1").sslContext(SSLContext.getDefault()),
                "http://a:1 does not");
        assertRejected(NightjarClient.builder().trustedCertificates(Path.of("missing.pem")), "missing.pem");
        assertRejected(
                NightjarClient.builder().trustedCertificates(Path.of("ca")).sslContext(SSLContext.getDefault()),
                "either");
    }

    @Test
    void url_may_lack_a_port_and_its_password_is_not_repeated() {
        try (NightjarClient client = NightjarClient.connect("https://members.invalid")) {
            assertThatThrownBy(() -> client.awaitConnected(Duration.ZERO))
                    .hasMessageContaining("https://members.invalid:443");
        }
        assertThatThrownBy(() -> NightjarClient.connect("https://ann:sec,ret@host:2379"))
                .hasMessage("an endpoint must not contain a user or password");
    }

    private static void assertRejected(NightjarClient.Builder builder, String text) {
        assertThatThrownBy(builder::build)
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining(text);
    }

    @Test
    void close_fails_waiting_requests_and_ends_all_threads() throws Exception {
        try (ServerSocket silent = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            NightjarClient client = NightjarClient.builder()
                    .endpoints("127.0.0.1:" + silent.getLocalPort())
                    .requestTimeout(Duration.ofDays(1))
                    .build();
            BlockingQueue<ConnectionState> states = new LinkedBlockingQueue<>();
            client.addStateListener(states::add);
            CompletableFuture<Result.Put> put = client.store().async().put("a", "1");
            try (Socket connection = silent.accept()) {
                client.close();
                connection.getInputStream().transferTo(OutputStream.nullOutputStream()); // until the client closes it
            }

            assertThatThrownBy(put::join)
                    .hasCauseExactlyInstanceOf(UnavailableException.class)
                    .hasMessageContaining("closed");
            assertThat(List.of(states.take(), states.take()))
                    .containsExactly(ConnectionState.CONNECTING, ConnectionState.CLOSED);
            for (Thread thread : Thread.getAllStackTraces().keySet()) {
                if (thread.getName().startsWith("nightjar-")) {
                    thread.join(30_000);
                    assertThat(thread.isAlive()).as(thread.getName()).isFalse();
                }
            }
        }
    }
}
