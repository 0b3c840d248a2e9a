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
import dev.nightjar.wire.testing.Limits;
import dev.nightjar.wire.transport.AbstractCall;
import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import io.netty.handler.codec.http2.DefaultHttp2Headers;
import io.netty.util.concurrent.Future;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests flow control and flushing with slow readers, paused handlers and concurrent streams. */
class FlowControlTest {

    private static final int INITIAL_WINDOW = 4; // SETTINGS_INITIAL_WINDOW_SIZE
    private static final int DEFAULT_WINDOW = 65_535;
    private static final int LARGE_WINDOW = 1 << 30;

    private final TestServer port = TestServer.open();

    @AfterEach
    void close() throws Exception {
        port.close();
    }

    private RawCall serverCall() throws InterruptedException {
        RawCall call = port.echo.calls.poll(60, TimeUnit.SECONDS);
        assertThat(call).isNotNull();
        return call;
    }

    private static <T> T onEventLoop(RawCall call, Callable<T> task) throws Exception {
        Future<T> response = call.eventLoop().submit(task);
        return response.get(60, TimeUnit.SECONDS);
    }

    private static int dataBytes(List<H2Client.Frame> frames, int stream) {
        return frames.stream()
                .filter(frame -> frame.type() == H2Client.DATA && frame.stream() == stream)
                .mapToInt(frame -> frame.payload().length)
                .sum();
    }

    @Test
    void slow_reader_applies_backpressure_without_losing_data() throws Exception {
        var client = port.rawClient().sendPreface();
        client.call(1, "/test.Echo/Repeat", Bytes.of("500 10000"));
        int total = 500 * (5 + 10_000);

        int received = 0;
        while (received < DEFAULT_WINDOW) {
            received += client.await(H2Client.DATA).payload().length;
        }
        assertThat(received).isEqualTo(DEFAULT_WINDOW);
        assertThat(dataBytes(client.sync(), 1)).as("beyond the window").isZero();
        RawCall call = serverCall();
        assertThat(onEventLoop(call, call::isWritable)).isFalse();
        assertThat(onEventLoop(call, call::queuedBytes))
                .as("at most one message is queued after the window closes")
                .isLessThanOrEqualTo(DEFAULT_WINDOW);

        client.windowUpdate(0, LARGE_WINDOW).windowUpdate(1, LARGE_WINDOW);
        byte[] remainder = client.readResponse(1).body();
        assertThat(received + remainder.length).isEqualTo(total);
    }

    @Test
    void response_is_sent_through_a_one_byte_window() throws Exception {
        var client = port.rawClient().sendPreface(INITIAL_WINDOW, 1);
        byte[] message = Bytes.of("byte by byte");
        client.call(1, "/test.Echo/Unary", message);
        var body = new ByteArrayOutputStream();
        while (body.size() < 5 + message.length) {
            byte[] part = client.await(H2Client.DATA).payload();
            assertThat(part).hasSize(1);
            body.write(part);
            client.windowUpdate(1, 1);
        }
        assertThat(body.toByteArray()).isEqualTo(Bytes.framed(message));
        assertThat(client.readResponse(1).status()).isEqualTo("0");
    }

    @Test
    void stalled_stream_does_not_block_other_streams() throws Exception {
        var client = port.rawClient().sendPreface(INITIAL_WINDOW, 1000);
        client.windowUpdate(0, LARGE_WINDOW);
        client.call(1, "/test.Echo/Flood", Bytes.of("5000000"));
        RawCall stalled = serverCall();
        assertThat(dataBytes(client.sync(), 1)).isEqualTo(1000);
        assertThat(onEventLoop(stalled, stalled::isWritable)).isFalse();

        client.headers(3, H2Client.grpc("/test.Echo/Repeat"), false).windowUpdate(3, LARGE_WINDOW);
        client.data(3, Bytes.framed(Bytes.of("500 10000")), true);
        assertThat(client.readResponse(3).body()).hasSize(500 * 10_005);
        client.reset(1);
        assertThat(port.echo.cancels.poll(60, TimeUnit.SECONDS)).isNotNull();
    }

    @Test
    void small_response_overtakes_a_large_one() throws Exception {
        var client = port.rawClient().sendPreface(INITIAL_WINDOW, LARGE_WINDOW);
        client.call(1, "/test.Echo/Flood", Bytes.of("10000000"));
        client.call(3, "/test.Echo/Unary", Bytes.of("small"));
        // Ensures that both responses are queued before the connection window opens.
        var earlyFrames = new ArrayDeque<>(client.sync());
        client.windowUpdate(0, LARGE_WINDOW);
        int large = 0;
        boolean small = false;
        while (large < 10_000_005) {
            var frame = earlyFrames.isEmpty() ? client.next() : earlyFrames.remove();
            if (frame.type() == H2Client.DATA && frame.stream() == 1) {
                large += frame.payload().length;
            }
            if (frame.type() == H2Client.HEADERS && frame.stream() == 3 && frame.has(H2Client.END_STREAM)) {
                small = true;
                assertThat(large)
                        .as("bytes of the large response received first")
                        .isLessThan(1_000_000);
            }
        }
        assertThat(small).isTrue();
    }

    @Test
    void two_large_responses_share_the_connection_evenly() throws Exception {
        var client = port.rawClient().sendPreface(INITIAL_WINDOW, LARGE_WINDOW);
        client.call(1, "/test.Echo/Flood", Bytes.of("4000000"));
        client.call(3, "/test.Echo/Flood", Bytes.of("4000000"));
        // Ensures that both responses are queued before the connection window opens.
        List<H2Client.Frame> earlyFrames = client.sync();
        int[] received = {0, dataBytes(earlyFrames, 1), 0, dataBytes(earlyFrames, 3)};
        client.windowUpdate(0, LARGE_WINDOW);
        int maxLead = 0;
        while (received[1] + received[3] < 8_000_010) {
            var frame = client.await(H2Client.DATA);
            received[frame.stream()] += frame.payload().length;
            if (received[3] > 0 && received[1] < 3_900_000) {
                maxLead = Math.max(maxLead, received[1] - received[3]);
            }
        }
        assertThat(maxLead).as("maximum lead of the first stream").isLessThan(1_000_000);
    }

    @Test
    void paused_call_withholds_only_its_own_window() throws Exception {
        var client = port.rawClient().sendPreface();
        client.sync();
        byte[] message = Bytes.framed(new byte[1024 - 5]);
        client.headers(1, H2Client.grpc("/test.Echo/Paused"), false);
        RawCall paused = serverCall();
        sendMany(client, 1, message, 48);
        assertThat(windowUpdateBytes(client.sync(), 1))
                .as("window updates for a paused call")
                .isZero();

        for (int stream = 3; stream < 9; stream += 2) {
            client.headers(stream, H2Client.grpc("/test.Echo/Collect"), false);
            sendMany(client, stream, message, 1000);
            client.data(stream, new byte[0], true);
            assertThat(Bytes.text(client.readResponse(stream).body())).endsWith("1000 " + 1000 * (1024 - 5));
        }

        paused.eventLoop().execute(() -> paused.setAutoRead(true));
        while (windowUpdateBytes(List.of(client.await(H2Client.WINDOW_UPDATE)), 1) == 0) {
            assertThat(client.socket.isConnected()).isTrue();
        }
        sendMany(client, 1, message, 1000);
        client.data(1, new byte[0], true);
        assertThat(Bytes.text(client.readResponse(1).body())).endsWith("1048 " + 1048 * (1024 - 5));
    }

    private static void sendMany(H2Client client, int stream, byte[] message, int count) throws IOException {
        byte[] batch = new byte[16 * message.length];
        for (int i = 0; i < 16; i++) {
            System.arraycopy(message, 0, batch, i * message.length, message.length);
        }
        int remaining = count;
        for (; remaining >= 16; remaining -= 16) {
            client.data(stream, batch, false);
        }
        for (; remaining > 0; remaining--) {
            client.data(stream, message, false);
        }
    }

    private static int windowUpdateBytes(List<H2Client.Frame> frames, int stream) {
        return frames.stream()
                .filter(frame -> frame.type() == H2Client.WINDOW_UPDATE && frame.stream() == stream)
                .mapToInt(frame -> frame.intAt(0))
                .sum();
    }

    @Test
    void call_is_unwritable_above_its_queue_limit() throws Exception {
        try (var small = TestServer.open(builder -> builder.limits(Limits.with(b -> b.streamQueueBytes(20_000))))) {
            var client = small.rawClient().sendPreface(INITIAL_WINDOW, LARGE_WINDOW);
            client.call(1, "/test.Echo/Repeat", Bytes.of("3 100000"));
            RawCall call = small.echo.calls.poll(60, TimeUnit.SECONDS);
            assertThat(call).isNotNull();
            int received = 0;
            while (received < DEFAULT_WINDOW) {
                received += client.await(H2Client.DATA).payload().length;
            }
            assertThat(onEventLoop(call, call::queuedBytes)).isEqualTo(100_005);
            assertThat(onEventLoop(call, call::isWritable)).isFalse();
            client.windowUpdate(0, LARGE_WINDOW);
            assertThat(received + client.readResponse(1).body().length).isEqualTo(3 * 100_005);
        }
    }

    @Test
    void writes_are_coalesced_up_to_the_early_flush_threshold() throws Exception {
        var queued = new LinkedBlockingQueue<Long>();
        try (var open = TestServer.open(builder -> builder.addMethod("test.Echo/Bursts", (call, headers) -> {
            for (int size : new int[] {10_000, 10_000, ConnectionWriter.EARLY_FLUSH_BYTES - 20_000}) {
                EchoHandlers.send(call, new byte[size - 5]);
                queued.add(call.queuedBytes());
            }
            return open(call);
        }))) {
            var client = open.rawClient().sendPreface();
            client.call(1, "/test.Echo/Bursts", new byte[1]);
            assertThat(client.readResponse(1).status()).isEqualTo("0");
            assertThat(queued).containsExactly(10_000L, 20_000L, 0L);
        }
    }

    @Test
    void large_unary_response_and_its_trailers_take_one_flush() throws Exception {
        var recorder = new FlushRecorder();
        int size = 300_000;
        try (var open = TestServer.open(
                builder -> builder.addMethod("test.Echo/Large", (call, headers) -> recorder.respondWith(call, size)))) {
            var client =
                    open.rawClient().sendPreface(INITIAL_WINDOW, LARGE_WINDOW).windowUpdate(0, LARGE_WINDOW);
            client.call(1, "/test.Echo/Large", new byte[1]);
            var response = client.readResponse(1);
            assertThat(response.status()).isEqualTo("0");
            assertThat(response.body()).hasSize(5 + size);
            assertThat(recorder.flushedBytes).hasSize(1).allMatch(bytes -> bytes > size);
        }
    }

    /** Records the size of each flush, starting with the response. */
    private static final class FlushRecorder extends ChannelOutboundHandlerAdapter {
        private final Queue<Integer> flushedBytes = new LinkedBlockingQueue<>();
        private int bytes;

        /** Responds with {@code size} zero bytes. */
        RawCall.Listener respondWith(RawCall call, int size) {
            return new EchoHandlers.ListenerAdapter() {
                @Override
                public void onMessage(ByteBuf message) {
                    ((AbstractCall) call).connection().channel().pipeline().addFirst(FlushRecorder.this);
                    call.sendAndFinish(
                            call.buffer(5 + size).writeByte(0).writeInt(size).writeZero(size));
                }
            };
        }

        @Override
        @SuppressWarnings("FutureReturnValueIgnored") // the outcome is reported through the promise
        public void write(ChannelHandlerContext ctx, Object message, ChannelPromise promise) {
            bytes += ((ByteBuf) message).readableBytes();
            ctx.write(message, promise);
        }

        @Override
        public void flush(ChannelHandlerContext ctx) {
            if (bytes > 0) {
                flushedBytes.add(bytes);
                bytes = 0;
            }
            ctx.flush();
        }
    }

    private static RawCall.Listener open(RawCall call) {
        return new EchoHandlers().collect(call, new DefaultHttp2Headers());
    }
}
