/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import static org.assertj.core.api.Assertions.assertThat;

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

/** A connection without a socket, whose clock moves only when it is told to. */
class PingAnswersTest {

    private static final int INITIAL_WINDOW = 4;

    private final ByteArrayOutputStream toServer = new ByteArrayOutputStream();
    private final H2Client.Frames client = new H2Client.Frames(toServer);
    private final EmbeddedChannel channel = new EmbeddedChannel();

    @BeforeEach
    void connect() throws IOException {
        channel.freezeTime();
        channel.pipeline()
                .addLast(ServerConnectionBuilder.build(new PortConfig(
                        new MethodTable(Map.of("test.Echo/Unary", new EchoHandlers()::unary)),
                        exchange -> {},
                        WireLimits.defaults(),
                        new WireObserver() {},
                        null,
                        PortTuning.defaults(),
                        new UnreadBytes(1 << 20),
                        RequestBudget.ofHeap(1 << 20))));
        client.greet(INITIAL_WINDOW, 1000);
        exchange();
    }

    @AfterEach
    void close() {
        channel.finishAndReleaseAll();
    }

    @Test
    void who_pings_after_a_time_of_silence_is_answered_at_once() throws IOException {
        ping(7);
        assertThat(exchange()).containsExactly("pong 7");
        call(1, "x");
        assertThat(exchange()).containsExactly("headers", "data", "headers");
        channel.advanceTimeBy(PingAnswers.SILENCE_NANOS - 1, TimeUnit.NANOSECONDS);
        ping(8);
        assertThat(exchange()).isEmpty();
        channel.advanceTimeBy(PingAnswers.WAIT_NANOS, TimeUnit.NANOSECONDS);
        assertThat(exchange()).containsExactly("pong 8");
        ping(9);
        assertThat(exchange()).containsExactly("pong 9");
    }

    @Test
    void the_answer_to_a_ping_after_an_answer_waits_whatever_small_answers_leave_before() throws IOException {
        call(1, "x");
        exchange();
        ping(7);
        assertThat(exchange()).isEmpty();
        call(3, "x");
        assertThat(exchange()).containsExactly("headers", "data", "headers");
        channel.advanceTimeBy(PingAnswers.WAIT_NANOS - 1, TimeUnit.NANOSECONDS);
        assertThat(exchange()).isEmpty();
        channel.advanceTimeBy(1, TimeUnit.NANOSECONDS);
        assertThat(exchange()).containsExactly("pong 7");
    }

    @Test
    void it_leaves_when_so_much_has_left_that_the_client_would_take_it_for_a_wide_line() throws IOException {
        client.frame(
                H2Client.WINDOW_UPDATE,
                0,
                0,
                ByteBuffer.allocate(4).putInt(1 << 20).array());
        call(1, "x");
        exchange();
        ping(7);
        int answers = 0;
        for (List<String> frames = exchange(); !frames.contains("pong 7"); frames = exchange()) {
            answers++;
            call(1 + 2 * answers, "x".repeat(895));
        }
        assertThat(answers).isEqualTo(PingAnswers.MEASURED_BYTES / 900 + 1);
    }

    @Test
    void it_leaves_behind_an_answer_for_which_the_client_has_no_room() throws IOException {
        call(1, "x");
        exchange();
        ping(7);
        assertThat(exchange()).isEmpty();
        call(3, "x".repeat(2000));
        assertThat(exchange()).containsExactly("headers", "data", "pong 7");
    }

    @Test
    void one_ping_waits_at_most() throws IOException {
        call(1, "x");
        exchange();
        ping(7);
        ping(8);
        assertThat(exchange()).containsExactly("pong 7", "pong 8");
    }

    @Test
    void a_ping_that_measures_bytes_on_their_way_is_answered_at_once() throws IOException {
        call(1, "x".repeat(2000));
        assertThat(exchange()).containsExactly("headers", "data");
        ping(7);
        assertThat(exchange()).containsExactly("pong 7");
    }

    private void ping(long data) throws IOException {
        client.frame(H2Client.PING, 0, 0, ByteBuffer.allocate(8).putLong(data).array());
    }

    private void call(int stream, String message) throws IOException {
        client.headers(stream, H2Client.grpc("/test.Echo/Unary"), false);
        client.frame(H2Client.DATA, H2Client.END_STREAM, stream, Bytes.framed(Bytes.of(message)));
    }

    /** Hands over what the client has written in one read, and names what comes back. */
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
