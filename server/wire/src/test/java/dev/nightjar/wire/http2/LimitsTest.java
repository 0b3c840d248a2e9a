/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.http2;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.wire.WireLimits;
import dev.nightjar.wire.memory.ResourcePool;
import dev.nightjar.wire.server.TestServer;
import dev.nightjar.wire.testing.Bytes;
import dev.nightjar.wire.testing.H2Client;
import dev.nightjar.wire.testing.Limits;
import dev.nightjar.wire.testing.Tunings;
import dev.nightjar.wire.transport.PortConfig;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests the limits on headers, streams, connections and control frames. */
class LimitsTest {

    private static final int CONTINUATION = 9;
    private static final int PROTOCOL_ERROR = 1;
    private static final int ENHANCE_YOUR_CALM = 11;
    private static final int REFUSED_STREAM = 7;

    private static TestServer withLimits(Consumer<Limits> changes) {
        return TestServer.open(builder -> builder.limits(Limits.with(changes)));
    }

    private static TestServer withTuning(PortConfig.Tuning tuning) {
        return TestServer.open(tuning, builder -> builder);
    }

    private static void assertGoaway(H2Client client, int error, String reason) throws IOException {
        H2Client.Frame frame = client.await(H2Client.GOAWAY);
        assertThat(frame.intAt(4)).isEqualTo(error);
        assertThat(new String(frame.payload(), 8, frame.payload().length - 8, StandardCharsets.US_ASCII))
                .contains(reason);
        client.awaitClose();
    }

    @Test
    void oversized_header_list_gets_431() throws Exception {
        try (var port = withLimits(limits -> limits.maxHeaderListBytes(2000))) {
            var client = port.rawClient().sendPreface();
            client.headers(1, H2Client.grpc("/test.Echo/Unary").set("x-long", "x".repeat(2000)), true);
            assertThat(client.await(H2Client.HEADERS).headers()).containsEntry(":status", "431");
            client.call(3, "/test.Echo/Unary", Bytes.of("next"));
            assertThat(client.readResponse(3).status()).isEqualTo("0");
        }
    }

    @Test
    void endless_header_block_closes_the_connection() throws Exception {
        try (var port = TestServer.open(builder -> builder)) {
            var client = port.rawClient().sendPreface();
            byte[] fragment = new byte[16_000];
            client.frame(H2Client.HEADERS, 0, 1, fragment);
            int limit = WireLimits.defaults().maxHeaderListBytes();
            for (int sent = 0; sent < 2 * limit; sent += fragment.length) {
                client.frame(CONTINUATION, 0, 1, fragment);
            }
            assertGoaway(client, PROTOCOL_ERROR, "Header size exceeded");
        }
    }

    @Test
    void stream_beyond_max_concurrent_streams_is_refused() throws Exception {
        try (var port = withLimits(limits -> limits.maxConcurrentStreams(2))) {
            var client = port.rawClient().sendPreface();
            client.headers(1, H2Client.grpc("/test.Echo/Hang"), false);
            client.headers(3, H2Client.grpc("/test.Echo/Hang"), false);
            client.headers(5, H2Client.grpc("/test.Echo/Hang"), false);
            H2Client.Frame refused = client.await(H2Client.RST_STREAM);
            assertThat(refused.stream()).isEqualTo(5);
            assertThat(refused.intAt(0)).isEqualTo(REFUSED_STREAM);
            client.reset(1).call(7, "/test.Echo/Unary", Bytes.of("accepted"));
            assertThat(client.readResponse(7).status()).isEqualTo("0");
        }
    }

    @Test
    void connection_beyond_the_limit_replaces_one_that_has_made_no_call() throws Exception {
        try (var port = TestServer.open(builder -> builder.pool(Tunings.descriptors(4)))) {
            var idle = port.rawClient().sendPreface();
            idle.sync();
            var busy = port.rawClient().sendPreface().call(1, "/test.Echo/Hang", Bytes.of("x"));
            busy.sync();

            port.rawClient().sendPreface().sync();

            idle.awaitClose();
            busy.call(3, "/test.Echo/Unary", Bytes.of("x"));
            assertThat(busy.readResponse(3).status()).isEqualTo("0");
        }
    }

    @Test
    void rst_stream_flood_closes_the_connection() throws Exception {
        assertThat(Tunings.DEFAULTS.maxRstFrames()).isEqualTo(50_000);
        try (var port = withTuning(Tunings.maxRstFrames(50))) {
            var client = port.rawClient().sendPreface();
            for (int i = 0; i < 51; i++) {
                int stream = 2 * i + 1;
                client.headers(stream, H2Client.grpc("/test.Echo/Hang"), false).reset(stream);
            }
            assertGoaway(client, ENHANCE_YOUR_CALM, "RST");
        }
    }

    @Test
    void settings_flood_closes_the_connection() throws Exception {
        try (var port = TestServer.open()) {
            var client = port.rawClient().sendPreface();
            for (int i = 0; i < Http2ServerHandler.MAX_SETTINGS_FRAMES; i++) {
                client.frame(H2Client.SETTINGS, 0, 0, new byte[0]);
            }
            assertGoaway(client, ENHANCE_YOUR_CALM, "too_many_settings");
        }
    }

    @Test
    void third_ping_strike_closes_the_connection() throws Exception {
        try (var port = withLimits(limits -> limits.keepaliveMinTime(Duration.ofHours(1)))) {
            var client = port.rawClient().sendPreface();
            client.headers(1, H2Client.grpc("/test.Echo/Hang"), false);
            client.ping(1).ping(2).ping(3);
            client.sync(); // the fourth ping, and the third strike
            assertGoaway(client, ENHANCE_YOUR_CALM, "too_many_pings");
        }
    }

    @Test
    void pings_without_an_open_stream_are_strikes() throws Exception {
        try (var port = withLimits(limits -> limits.keepaliveMinTime(Duration.ZERO))) {
            var client = port.rawClient().sendPreface();
            client.ping(1).ping(2).ping(3).ping(4);
            assertGoaway(client, ENHANCE_YOUR_CALM, "too_many_pings");
        }
    }

    @Test
    void pings_that_respect_the_minimum_interval_are_accepted() throws Exception {
        try (var port = withLimits(limits -> limits.keepaliveMinTime(Duration.ZERO))) {
            var client = port.rawClient().sendPreface();
            client.headers(1, H2Client.grpc("/test.Echo/Hang"), false);
            for (int i = 0; i < 20; i++) {
                client.sync();
            }
            client.call(3, "/test.Echo/Unary", Bytes.of("x"));
            assertThat(client.readResponse(3).status()).isEqualTo("0");
        }
    }

    @Test
    void responses_reset_ping_strikes() throws Exception {
        try (var port = withLimits(limits -> limits.keepaliveMinTime(Duration.ofHours(1)))) {
            var client = port.rawClient().sendPreface();
            client.headers(1, H2Client.grpc("/test.Echo/Bidi"), false);
            for (int i = 0; i < 20; i++) {
                client.data(1, Bytes.framed(Bytes.of("x")), false);
                client.await(H2Client.DATA);
                client.sync();
            }
            client.data(1, new byte[0], true);
            assertThat(client.readResponse(1).status()).isEqualTo("0");
        }
    }

    @Test
    void connection_without_a_complete_preface_times_out() throws Exception {
        try (var port = withTuning(Tunings.handshakeTimeout(Duration.ofMillis(100)))) {
            var partial = port.rawClient();
            partial.bytes(Bytes.of("PR"));
            partial.awaitClose();
        }
        try (var port = withTuning(Tunings.headerTimeout(Duration.ofSeconds(1)))) {
            var partial = port.rawClient();
            partial.bytes(Bytes.of("PRI * HTTP/2.0\r\n"));
            partial.awaitClose();
        }
    }

    @Test
    @Tag("full")
    void connection_that_waits_for_memory_gets_three_handshake_timeouts() throws Exception {
        var tooSmallForHandlers = new ResourcePool(16 << 10, 1 << 20, Long.MAX_VALUE, System::nanoTime);
        Duration timeout = Duration.ofSeconds(2);
        try (var port =
                TestServer.open(Tunings.handshakeTimeout(timeout), builder -> builder.pool(tooSmallForHandlers))) {
            long startNanos = System.nanoTime();
            var client = port.rawClient();

            client.bytes(Bytes.of("PRI * HTTP/2.0\r\n"));
            client.awaitClose();

            assertThat(Duration.ofNanos(System.nanoTime() - startNanos)).isGreaterThan(timeout.multipliedBy(3));
        }
    }

    @Test
    @Tag("full")
    void idle_client_is_pinged_and_disconnected_without_an_ack() throws Exception {
        try (var port = withLimits(limits -> limits.keepalive(Duration.ofMillis(100), Duration.ofSeconds(5)))) {
            var client = port.rawClient().sendPreface();
            client.headers(1, H2Client.grpc("/test.Echo/Hang"), false);
            H2Client.Frame ping = client.await(H2Client.PING);
            client.frame(H2Client.PING, H2Client.ACK, 0, ping.payload());
            client.await(H2Client.PING);
        }
        try (var port = withLimits(limits -> limits.keepalive(Duration.ofSeconds(1), Duration.ofSeconds(1)))) {
            var client = port.rawClient().sendPreface();
            client.headers(1, H2Client.grpc("/test.Echo/Hang"), false);
            client.await(H2Client.PING);
            assertThatThrownBy(() -> client.await(H2Client.PING)).isInstanceOf(IOException.class);
            assertThat(port.echo.cancels.poll(60, TimeUnit.SECONDS)).isNotNull();
        }
    }
}
