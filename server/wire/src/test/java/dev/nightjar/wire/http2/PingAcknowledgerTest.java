/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.http2;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.wire.WireLimits;
import dev.nightjar.wire.WireObserver;
import dev.nightjar.wire.grpc.GrpcRouter;
import dev.nightjar.wire.memory.ResourcePool;
import dev.nightjar.wire.testing.Bytes;
import dev.nightjar.wire.testing.EchoHandlers;
import dev.nightjar.wire.testing.H2Client;
import dev.nightjar.wire.testing.Tunings;
import dev.nightjar.wire.transport.Connection;
import dev.nightjar.wire.transport.PortConfig;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Uses an embedded channel with a manual clock. */
class PingAcknowledgerTest {

    private static final int INITIAL_WINDOW = 4;
    private static final long GO_BDP = 0x02041010090e0707L;
    private static final long JAVA_BDP = 1234;

    private final ByteArrayOutputStream toServer = new ByteArrayOutputStream();
    private final H2Client.FrameWriter client = new H2Client.FrameWriter(toServer);
    private final EmbeddedChannel channel = new EmbeddedChannel();

    @BeforeEach
    void connect() throws IOException {
        channel.freezeTime();
        var config = new PortConfig(
                exchange -> {}, Map.of(), WireLimits.defaults(), new WireObserver() {}, Tunings.DEFAULTS, true);
        var router = new GrpcRouter(Map.of("test.Echo/Unary", new EchoHandlers()::unary));
        channel.pipeline()
                .addLast(Http2ServerHandler.create(
                        Connection.open(
                                channel, config, ResourcePool.unlimited().open(channel.remoteAddress())),
                        router));
        client.sendPreface(INITIAL_WINDOW, 1000);
        exchange();
    }

    @AfterEach
    void close() {
        channel.finishAndReleaseAll();
    }

    /** The payloads of a keepalive of grpc-go, and of a peer that measures the round-trip time. */
    @ParameterizedTest
    @ValueSource(longs = {0, 5_000_000_123L})
    void other_ping_is_acknowledged_immediately_on_a_busy_connection(long payload) throws IOException {
        call(1, "x");
        exchange();
        ping(payload);
        assertThat(exchange()).containsExactly("pong " + payload);
    }

    @Test
    void ack_is_delayed_while_only_small_responses_are_sent() throws IOException {
        call(1, "x");
        exchange();
        ping(GO_BDP);
        assertThat(exchange()).isEmpty();
        call(3, "x");
        assertThat(exchange()).containsExactly("headers", "data", "headers");
        channel.advanceTimeBy(PingAcknowledger.MAX_DELAY_NANOS - 1, TimeUnit.NANOSECONDS);
        assertThat(exchange()).isEmpty();
        channel.advanceTimeBy(1, TimeUnit.NANOSECONDS);
        assertThat(exchange()).containsExactly("pong " + GO_BDP);
    }

    @Test
    void ack_is_sent_when_the_sample_limit_is_reached() throws IOException {
        client.frame(
                H2Client.WINDOW_UPDATE,
                0,
                0,
                ByteBuffer.allocate(4).putInt(1 << 20).array());
        call(1, "x");
        exchange();
        ping(GO_BDP);
        int responses = 0;
        for (List<String> frames = exchange(); !frames.contains("pong " + GO_BDP); frames = exchange()) {
            responses++;
            call(1 + 2 * responses, "x".repeat(895));
        }
        assertThat(responses).isEqualTo(PingAcknowledger.MAX_SAMPLE_BYTES / 900 + 1);
    }

    @Test
    void ack_is_sent_when_a_response_exceeds_the_window() throws IOException {
        call(1, "x");
        exchange();
        ping(GO_BDP);
        assertThat(exchange()).isEmpty();
        call(3, "x".repeat(2000));
        assertThat(exchange()).containsExactly("headers", "data", "pong " + GO_BDP);
    }

    @Test
    void at_most_one_ack_is_pending() throws IOException {
        call(1, "x");
        exchange();
        ping(GO_BDP);
        ping(JAVA_BDP);
        assertThat(exchange()).containsExactly("pong " + GO_BDP, "pong " + JAVA_BDP);
    }

    @Test
    void ping_is_acknowledged_immediately_while_data_is_queued() throws IOException {
        call(1, "x".repeat(2000));
        assertThat(exchange()).containsExactly("headers", "data");
        ping(GO_BDP);
        assertThat(exchange()).containsExactly("pong " + GO_BDP);
    }

    private void ping(long data) throws IOException {
        client.frame(H2Client.PING, 0, 0, ByteBuffer.allocate(8).putLong(data).array());
    }

    private void call(int stream, String message) throws IOException {
        client.headers(stream, H2Client.grpc("/test.Echo/Unary"), false);
        client.frame(H2Client.DATA, H2Client.END_STREAM, stream, Bytes.framed(Bytes.of(message)));
    }

    /** Delivers the client's output in one read, and returns a description of each frame sent back. */
    private List<String> exchange() {
        if (toServer.size() > 0) {
            channel.writeInbound(Unpooled.wrappedBuffer(toServer.toByteArray()));
            toServer.reset();
        }
        channel.runPendingTasks();
        ByteBuf all = Unpooled.buffer();
        for (ByteBuf part = channel.readOutbound(); part != null; part = channel.readOutbound()) {
            all.writeBytes(part);
            part.release();
        }
        List<String> frames = new ArrayList<>();
        while (all.isReadable()) {
            int length = all.readUnsignedMedium();
            int type = all.readUnsignedByte();
            int flags = all.readUnsignedByte();
            int stream = all.readInt();
            ByteBuf payload = all.readSlice(length);
            frames.add(
                    switch (type) {
                        case H2Client.PING -> (flags == H2Client.ACK ? "pong " : "ping ") + payload.readLong();
                        case H2Client.HEADERS -> "headers";
                        case H2Client.DATA -> "data";
                        default -> "frame " + type + " on " + stream;
                    });
        }
        return frames;
    }
}
