/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.transport;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.server.TestServer;
import dev.nightjar.wire.testing.Bytes;
import dev.nightjar.wire.testing.EchoHandlers;
import dev.nightjar.wire.testing.H2Client;
import dev.nightjar.wire.testing.Tunings;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.handler.codec.http2.Http2Headers;
import java.io.IOException;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests clients that send requests but do not read the responses. */
@Tag("full")
class ResponseLimiterTest {

    private static final int INITIAL_WINDOW = 4; // SETTINGS_INITIAL_WINDOW_SIZE
    private static final int LARGE_WINDOW = 1 << 30;
    private static final int MAX_LARGE_BYTES = 400_000;
    private static final int CALLS = 300;

    /** Calls to {@link #large} that have acquired capacity and await their response. */
    private final Queue<RawCall> admitted = new ConcurrentLinkedQueue<>();

    private TestServer open() {
        return TestServer.open(
                Tunings.maxLargeResponseBytes(MAX_LARGE_BYTES),
                builder -> builder.addMethod("test.Echo/Large", this::large));
    }

    /** Acquires the number of bytes in the request, and leaves the response to the test. */
    private RawCall.Listener large(RawCall call, Http2Headers headers) {
        return new EchoHandlers.ListenerAdapter() {
            @Override
            public void onMessage(ByteBuf message) {
                call.reserveResponse(Integer.parseInt(Bytes.text(Bytes.of(message))), () -> admitted.add(call));
            }
        };
    }

    private static void respond(RawCall call, int bytes) throws Exception {
        call.eventLoop()
                .submit(() -> {
                    EchoHandlers.send(call, new byte[bytes]);
                    call.finish(Status.OK);
                })
                .get(60, TimeUnit.SECONDS);
    }

    private void respondToAll(int bytes) throws Exception {
        for (RawCall call = admitted.poll(); call != null; call = admitted.poll()) {
            respond(call, bytes);
        }
    }

    @Test
    void large_responses_wait_until_the_client_reads() throws Exception {
        try (var port = open()) {
            var client = port.rawClient().sendPreface(INITIAL_WINDOW, 0);
            for (int i = 0; i < CALLS; i++) {
                client.call(2 * i + 1, "/test.Echo/Large", Bytes.of("150000"));
            }
            client.sync();
            assertThat(admitted).as("150,000 bytes of 400,000 each").hasSize(2);

            respondToAll(190_000);
            client.sync();
            assertThat(admitted).as("380,010 bytes are queued").isEmpty();

            client.windowUpdate(0, LARGE_WINDOW);
            int completed = 0;
            for (int i = 0; i < CALLS; i++) {
                client.windowUpdate(2 * i + 1, LARGE_WINDOW);
            }
            while (completed < CALLS) {
                completed += completedResponses(client);
                respondToAll(1_000);
            }
            assertThat(completed).isEqualTo(CALLS);
        }
    }

    @Test
    void small_calls_proceed_while_large_responses_wait() throws Exception {
        try (var port = open()) {
            var client = port.rawClient().sendPreface(INITIAL_WINDOW, 0);
            for (int stream = 1; stream < 9; stream += 2) {
                client.call(stream, "/test.Echo/Large", Bytes.of("200000"));
            }
            client.sync();
            respondToAll(200_000);
            client.headers(9, H2Client.grpc("/test.Echo/Unary"), false).windowUpdate(9, 1000);
            client.data(9, Bytes.framed(Bytes.of("small")), true);
            assertThat(client.readResponse(9).status()).isEqualTo("0");
        }
    }

    @Test
    void response_of_any_size_is_admitted_when_it_is_the_only_one() throws Exception {
        try (var port = open()) {
            var client = port.rawClient().sendPreface();
            client.call(1, "/test.Echo/Large", Bytes.of("2000000000"));
            client.call(3, "/test.Echo/Large", Bytes.of("2000000000"));
            client.sync();
            assertThat(admitted).hasSize(1);
            respond(admitted.remove(), 10);
            awaitAdmitted(client, 1);
        }
    }

    @Test
    void cancelled_call_releases_its_reservation() throws Exception {
        try (var port = open()) {
            var client = port.rawClient().sendPreface();
            for (int stream = 1; stream < 7; stream += 2) {
                client.call(stream, "/test.Echo/Large", Bytes.of("400000"));
            }
            client.sync();
            assertThat(admitted).hasSize(1);
            client.reset(3).reset(1);
            awaitAdmitted(client, 2); // the third call; the second was cancelled while waiting
        }
    }

    /** Polls, because waiting calls resume in a later iteration of the event loop. */
    private void awaitAdmitted(H2Client client, int count) throws IOException {
        for (int i = 0; i < 100 && admitted.size() < count; i++) {
            client.sync();
        }
        assertThat(admitted).hasSize(count);
    }

    @Test
    void stalled_connection_does_not_block_another() throws Exception {
        try (var port = open()) {
            var stalled = port.rawClient().sendPreface(INITIAL_WINDOW, 0);
            stalled.call(1, "/test.Echo/Flood", Bytes.of("1500000"));
            stalled.sync();
            var other = port.rawClient().sendPreface();
            other.call(1, "/test.Echo/Unary", Bytes.of("x"));
            assertThat(other.readResponse(1).status()).isEqualTo("0");
        }
    }

    @Test
    void reading_client_receives_all_large_responses() throws Exception {
        try (var port = open()) {
            var client = port.rawClient().sendPreface(INITIAL_WINDOW, LARGE_WINDOW);
            client.windowUpdate(0, LARGE_WINDOW);
            for (int i = 0; i < CALLS; i++) {
                client.call(2 * i + 1, "/test.Echo/Large", Bytes.of("150000"));
            }
            int completed = 0;
            while (completed < CALLS) {
                respondToAll(150_000);
                completed += completedResponses(client);
            }
            assertThat(completed).isEqualTo(CALLS);
        }
    }

    /** Returns how many responses have completed since the last call, and asserts that all succeeded. */
    private static int completedResponses(H2Client client) throws IOException {
        int completedResponses = 0;
        for (H2Client.Frame frame : client.sync()) {
            if (frame.type() == H2Client.HEADERS && frame.has(H2Client.END_STREAM)) {
                assertThat(frame.headers()).containsEntry("grpc-status", "0");
                completedResponses++;
            }
        }
        return completedResponses;
    }
}
