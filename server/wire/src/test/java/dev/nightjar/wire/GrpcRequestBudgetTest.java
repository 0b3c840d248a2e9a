/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.wire.server.TestServer;
import dev.nightjar.wire.testing.Bytes;
import dev.nightjar.wire.testing.H2Client;
import dev.nightjar.wire.testing.Limits;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.Arrays;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests how gRPC calls charge the {@link RequestBudget}. */
class GrpcRequestBudgetTest {
    private static final int MESSAGE_BYTES = 100_000;

    /** Has 256 KiB in each pool for unauthenticated connections; the echo service never authenticates. */
    private final RequestBudget budget = new RequestBudget(
            new RequestBudget.Limits(1152 << 10, 1536 << 10, MESSAGE_BYTES),
            new RequestBudget.Limits(288 << 10, Math.max(384 << 10, MESSAGE_BYTES / 2 * 3), MESSAGE_BYTES),
            System::nanoTime);

    private final TestServer port = TestServer.open(
            builder -> builder.budget(budget).limits(Limits.with(all -> all.maxMessageBytes(MESSAGE_BYTES))));

    @AfterEach
    void closeAndCheckThatEverythingIsReleased() throws IOException {
        port.close();
        assertThat(budget.usedBytes()).isZero();
    }

    @Test
    void incomplete_messages_beyond_the_fair_share_are_rejected_until_others_end() throws Exception {
        var client = port.rawClient().sendPreface();
        byte[] part = Arrays.copyOf(Bytes.framed(new byte[50_000]), 100);
        for (int stream = 1; stream <= 5; stream += 2) {
            client.headers(stream, H2Client.grpc("/test.Echo/Collect"), false).data(stream, part, false);
        }
        H2Client.Response rejected = client.readResponse(5);
        assertThat(rejected.status()).isEqualTo("8");
        assertThat(rejected.message()).isEqualTo("too many unfinished requests");

        client.reset(1).headers(7, H2Client.grpc("/test.Echo/Collect"), false).data(7, part, false);
        assertThat(client.sync()).noneMatch(frame -> frame.type() == H2Client.HEADERS);
    }

    @Test
    void calls_beyond_the_fair_share_are_rejected_without_affecting_other_connections() throws Exception {
        var greedy = port.rawClient().sendPreface();
        for (int stream = 1; stream <= 199; stream += 2) {
            greedy.headers(stream, H2Client.grpc("/test.Echo/Hang"), false);
        }
        H2Client.Response rejected = greedy.readResponse(199);
        assertThat(rejected.status()).isEqualTo("8");
        assertThat(rejected.message()).isEqualTo("too many open calls");

        var other = port.rawClient().sendPreface().call(1, "/test.Echo/Unary", Bytes.of("served"));
        assertThat(other.readResponse(1).status()).isEqualTo("0");
    }

    @Test
    void request_is_charged_until_its_call_ends() throws Exception {
        var client = port.rawClient().sendPreface().call(1, "/test.Echo/Hang", new byte[10_000]);
        var _ = Objects.requireNonNull(port.echo.calls.poll(60, TimeUnit.SECONDS));
        var _ = client.sync();
        long open = budget.usedBytes();
        var _ = client.reset(1).sync();
        assertThat(open - budget.usedBytes()).isBetween(10_000L, 20_000L);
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
