/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.wire.memory.Resource;
import dev.nightjar.wire.memory.ResourcePool;
import dev.nightjar.wire.memory.Use;
import dev.nightjar.wire.server.TestServer;
import dev.nightjar.wire.testing.Bytes;
import dev.nightjar.wire.testing.H2Client;
import dev.nightjar.wire.testing.Limits;
import io.grpc.Status;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.Arrays;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests how gRPC calls charge the {@link ResourcePool}. */
class GrpcMemoryTest {
    private static final int MESSAGE_BYTES = 100_000;

    /** The echo service never authenticates, so its calls get half of what is free. */
    private final ResourcePool pool = new ResourcePool(512 << 10, 64 << 20, Long.MAX_VALUE, System::nanoTime);

    private final TestServer port = TestServer.open(
            builder -> builder.pool(pool).limits(Limits.with(all -> all.maxMessageBytes(MESSAGE_BYTES))));

    @AfterEach
    void closeAndCheckThatEverythingIsReleased() throws IOException {
        port.close();
        assertThat(Resource.values()).allMatch(resource -> pool.used(resource) == 0);
    }

    @Test
    void large_message_waits_with_its_client_and_holds_up_no_small_one() throws Exception {
        var client = port.rawClient().sendPreface();
        byte[] message = Bytes.framed(new byte[MESSAGE_BYTES]);
        for (int stream = 1; stream <= 5; stream += 2) {
            client.headers(stream, H2Client.grpc("/test.Echo/Collect"), false)
                    .data(stream, Arrays.copyOf(message, 100), false);
        }
        assertThat(client.sync())
                .filteredOn(frame -> frame.type() == H2Client.WINDOW_UPDATE && frame.stream() > 0)
                .noneMatch(frame -> frame.stream() == 5);
        assertThat(pool.used(Resource.HEAP, Use.REQUESTS)).isEqualTo(2 * MESSAGE_BYTES);

        assertThat(client.call(7, "/test.Echo/Unary", Bytes.of("x"))
                        .readResponse(7)
                        .status())
                .isEqualTo("0");
        client.reset(1);
        for (int offset = 100; offset < message.length; offset += 10_000) {
            if (offset == 60_100) { // the end of the initial window
                assertThat(client.await(H2Client.WINDOW_UPDATE).stream()).isEqualTo(5);
            }
            int end = Math.min(offset + 10_000, message.length);
            client.data(5, Arrays.copyOfRange(message, offset, end), end == message.length);
        }

        assertThat(client.readResponse(5).body()).isEqualTo(Bytes.framed(Bytes.of("1 " + MESSAGE_BYTES)));
        assertThat(pool.rejections(Use.CALLS) + pool.rejections(Use.REQUESTS)).isZero();
    }

    @Test
    void new_streams_get_a_small_window_while_many_wait() throws Exception {
        var client = port.rawClient().sendPreface();
        client.sync();
        byte[] start = Arrays.copyOf(Bytes.framed(new byte[MESSAGE_BYTES]), 100);
        for (int stream = 1; stream < 40; stream += 2) {
            client.headers(stream, H2Client.grpc("/test.Echo/Collect"), false).data(stream, start, false);
        }
        assertThat(client.await(H2Client.SETTINGS).payload()).containsExactly(0, 4, 0, 0, 4, 0);

        for (int stream = 1; stream < 40; stream += 2) {
            client.reset(stream);
        }
        assertThat(client.await(H2Client.SETTINGS).payload()).containsExactly(0, 4, 0, 0, -1, -1);
    }

    @Test
    void calls_beyond_the_fair_share_are_rejected_without_affecting_other_connections() throws Exception {
        var greedy = port.rawClient().sendPreface();
        for (int stream = 1; stream <= 399; stream += 2) {
            greedy.headers(stream, H2Client.grpc("/test.Echo/Hang"), false);
        }
        H2Client.Response rejected = greedy.readResponse(399);
        assertThat(rejected.status()).isEqualTo("8");
        assertThat(rejected.message()).isEqualTo("too many open calls");

        assertThat(greedy.sync()).noneMatch(frame -> frame.type() == H2Client.GOAWAY);
        var other = port.rawClient().sendPreface().call(1, "/test.Echo/Unary", Bytes.of("served"));
        assertThat(other.readResponse(1).status()).isEqualTo("0");
    }

    @Test
    void request_of_a_cancelled_call_is_charged_until_its_handler_has_finished() throws Exception {
        var client = port.rawClient().sendPreface().call(1, "/test.Echo/Hang", new byte[10_000]);
        RawCall call = Objects.requireNonNull(port.echo.calls.poll(60, TimeUnit.SECONDS));

        var _ = client.reset(1).sync();
        assertThat(pool.used(Resource.HEAP, Use.REQUESTS)).isEqualTo(10_000);

        call.eventLoop().submit(() -> call.finish(Status.OK)).sync();
        assertThat(pool.used(Resource.HEAP, Use.CALLS) + pool.used(Resource.HEAP, Use.REQUESTS))
                .isZero();
    }

    @Test
    void highly_compressed_messages_stay_in_order_and_do_not_block_other_calls() throws Exception {
        var frames = new ByteArrayOutputStream();
        var writer = new H2Client.FrameWriter(frames);
        var messages = new ByteArrayOutputStream();
        for (int i = 0; i < 50; i++) {
            messages.write(Bytes.framed(1, gzip(new byte[MESSAGE_BYTES])));
            messages.write(Bytes.framed(new byte[1]));
        }
        writer.headers(1, H2Client.grpc("/test.Echo/Collect").set("grpc-encoding", "gzip"), false);
        writer.frame(H2Client.DATA, H2Client.END_STREAM, 1, messages.toByteArray());
        writer.headers(3, H2Client.grpc("/test.Echo/Unary"), false);
        writer.frame(H2Client.DATA, H2Client.END_STREAM, 3, Bytes.framed(new byte[1]));
        var client = port.rawClient().sendPreface().bytes(frames.toByteArray());

        assertThat(client.await(H2Client.HEADERS).stream()).isEqualTo(3);
        assertThat(client.readResponse(1).body()).isEqualTo(Bytes.framed(Bytes.of("100 " + 50 * (MESSAGE_BYTES + 1))));
    }

    @Test
    void deferred_message_is_not_delivered_while_reading_is_paused() throws Exception {
        var client = port.rawClient().sendPreface();
        client.headers(1, H2Client.grpc("/test.Echo/Paused").set("grpc-encoding", "gzip"), false);
        var _ = client.data(1, Bytes.framed(1, gzip(new byte[MESSAGE_BYTES])), true)
                .sync();
        RawCall call = Objects.requireNonNull(port.echo.calls.poll(60, TimeUnit.SECONDS));
        call.eventLoop()
                .submit(() -> {
                    call.setAutoRead(true); // defers the message
                    call.setAutoRead(false);
                })
                .sync();
        call.eventLoop().schedule(() -> {}, 0, TimeUnit.NANOSECONDS).sync(); // runs after the time slice
        assertThat(client.sync()).noneMatch(frame -> frame.type() == H2Client.HEADERS);

        call.eventLoop().execute(() -> call.setAutoRead(true));
        assertThat(client.readResponse(1).body()).isEqualTo(Bytes.framed(Bytes.of("1 " + MESSAGE_BYTES)));
    }

    private static byte[] gzip(byte[] message) throws IOException {
        var compressed = new ByteArrayOutputStream();
        try (var out = new GZIPOutputStream(compressed)) {
            out.write(message);
        }
        return compressed.toByteArray();
    }
}
