/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.http2;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.server.TestServer;
import dev.nightjar.wire.testing.Bytes;
import dev.nightjar.wire.testing.EchoHandlers;
import dev.nightjar.wire.testing.H2Client;
import dev.nightjar.wire.testing.Polling;
import dev.nightjar.wire.transport.AbstractCall;
import io.grpc.Status;
import java.io.ByteArrayOutputStream;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Small messages bypass Netty's flow controller, and must keep its windows and its order. */
class FrameBatcherTest {
    private static final int INITIAL_WINDOW = 4; // SETTINGS_INITIAL_WINDOW_SIZE
    private static final int DEFAULT_WINDOW = 65_535;
    private static final int LARGE_WINDOW = 1 << 30;

    private final TestServer port = TestServer.open();

    @AfterEach
    void close() throws Exception {
        port.close();
    }

    private RawCall open(H2Client client, int stream) throws Exception {
        client.headers(stream, H2Client.grpc("/test.Echo/Hang"), false);
        return Objects.requireNonNull(port.echo.calls.poll(60, TimeUnit.SECONDS));
    }

    private static void onEventLoop(RawCall call, Runnable task) throws Exception {
        call.eventLoop().submit(task).get(60, TimeUnit.SECONDS);
    }

    private static List<H2Client.Frame> data(List<H2Client.Frame> frames) {
        return frames.stream().filter(frame -> frame.type() == H2Client.DATA).toList();
    }

    @ParameterizedTest
    @CsvSource({"1000, 1000", "100000, 65535"})
    void small_messages_stop_at_the_window_of_the_stream_and_of_the_connection(int streamWindow, int expectedBytes)
            throws Exception {
        var client = port.rawClient().sendPreface(INITIAL_WINDOW, streamWindow);
        RawCall call = open(client, 1);
        onEventLoop(call, () -> {
            for (int i = 0; i < 700; i++) {
                EchoHandlers.send(call, new byte[94]);
            }
            call.finish(Status.OK);
        });
        int received = 0;
        while (received < expectedBytes) {
            received += client.await(H2Client.DATA).payload().length;
        }
        assertThat(received).isEqualTo(expectedBytes);
        assertThat(data(client.sync())).as("beyond the window").isEmpty();

        client.windowUpdate(0, LARGE_WINDOW).windowUpdate(1, LARGE_WINDOW);
        assertThat(received + client.readResponse(1).body().length).isEqualTo(700 * 99);
    }

    @Test
    void small_and_large_messages_and_trailers_keep_their_order_on_each_stream() throws Exception {
        Random random = new Random(Long.getLong("nightjar.seed", 1));
        var client =
                port.rawClient().sendPreface(INITIAL_WINDOW, DEFAULT_WINDOW).windowUpdate(0, LARGE_WINDOW);
        List<RawCall> calls = List.of(open(client, 1), open(client, 3), open(client, 5));
        List<ByteArrayOutputStream> sent =
                calls.stream().map(_ -> new ByteArrayOutputStream()).toList();
        for (int task = 0; task < 20; task++) {
            onEventLoop(calls.getFirst(), () -> {
                for (int i = 0; i < 20; i++) {
                    int index = random.nextInt(calls.size());
                    int size = random.nextInt(16) == 0 ? FrameBatcher.MAX_PAYLOAD_BYTES : random.nextInt(600);
                    byte[] message = Bytes.random(random, size);
                    sent.get(index).writeBytes(Bytes.framed(message));
                    EchoHandlers.send(calls.get(index), message);
                }
            });
        }
        onEventLoop(calls.getFirst(), () -> calls.forEach(call -> call.finish(Status.OK)));

        List<ByteArrayOutputStream> received =
                calls.stream().map(_ -> new ByteArrayOutputStream()).toList();
        for (int ended = 0; ended < calls.size(); ) {
            H2Client.Frame frame = client.next();
            int index = frame.stream() / 2;
            if (frame.type() == H2Client.DATA) {
                received.get(index).writeBytes(frame.payload());
                client.windowUpdate(frame.stream(), frame.payload().length);
            } else if (frame.type() == H2Client.HEADERS && frame.has(H2Client.END_STREAM)) {
                assertThat(received.get(index).toByteArray())
                        .isEqualTo(sent.get(index).toByteArray());
                ended++;
            }
        }
    }

    @Test
    void consecutive_messages_of_a_stream_share_frames_up_to_the_frame_size() throws Exception {
        var client = port.rawClient().sendPreface();
        RawCall call = open(client, 1);
        onEventLoop(call, () -> {
            for (int i = 0; i < 5; i++) {
                EchoHandlers.send(call, new byte[FrameBatcher.MAX_PAYLOAD_BYTES - 5]);
            }
        });
        assertThat(data(client.sync()))
                .extracting(frame -> frame.payload().length)
                .containsExactly(H2Client.MAX_FRAME, FrameBatcher.MAX_PAYLOAD_BYTES);
        assertThat(call.eventLoop().submit(call::queuedBytes).get(60, TimeUnit.SECONDS))
                .isZero();
    }

    @Test
    void closing_the_connection_frees_the_unflushed_messages() throws Exception {
        RawCall call = open(port.rawClient().sendPreface(), 1);
        onEventLoop(call, () -> {
            EchoHandlers.send(call, new byte[100]);
            ((AbstractCall) call).connection().abort();
        });
        Polling.await().until(() -> call.eventLoop().submit(call::queuedBytes).get() == 0);
    }
}
