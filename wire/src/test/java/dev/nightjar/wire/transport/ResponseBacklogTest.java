/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.transport;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.server.TestServer;
import dev.nightjar.wire.testing.Bytes;
import dev.nightjar.wire.testing.H2Client;
import dev.nightjar.wire.testing.Limits;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class ResponseBacklogTest {
    private static final int INITIAL_WINDOW = 4; // SETTINGS_INITIAL_WINDOW_SIZE
    private static final int LARGE_WINDOW = 1 << 30;
    private static final int MESSAGE_BYTES = 1000;

    /** More than the socket buffers of both ends can hold. */
    private static final int MESSAGES = 20_000;

    private static final int CLIENTS = 4;
    private static final int FLOOD_BYTES = 1_000_000; // more than the stream window

    private static final long BUDGET_BYTES = 20_000;

    /** The number of identical samples after which the queue is considered stable. */
    private static final int STABLE_SAMPLES = 2000;

    @Test
    void stream_limit_shrinks_as_the_backlog_grows() {
        var backlog = new ResponseLimiter.Backlog(1_000_000, Long.MAX_VALUE);
        assertThat(backlog.maxStreamBytes()).isEqualTo(250_000);
        backlog.add(600_000);
        assertThat(backlog.maxStreamBytes()).isEqualTo(100_000);
        backlog.add(600_000);
        assertThat(backlog.maxStreamBytes())
                .as("never below the minimum")
                .isEqualTo(ResponseLimiter.Backlog.MIN_STREAM_BYTES);
        backlog.add(-1_200_000);
        assertThat(backlog.maxStreamBytes()).isEqualTo(250_000);
    }

    @Test
    void budget_is_capped_by_direct_memory() {
        assertThat(new ResponseLimiter.Backlog(1_000_000, 1L << 30).maxStreamBytes())
                .isEqualTo(250_000);
        assertThat(new ResponseLimiter.Backlog(1L << 30, 8_000_000).maxStreamBytes())
                .isEqualTo(250_000);
    }

    @Test
    void stalled_clients_share_the_budget_and_lose_no_data() throws Exception {
        try (var port = TestServer.open(builder -> builder.limits(Limits.with(b -> b.backlogBytes(BUDGET_BYTES))))) {
            List<H2Client> clients = new ArrayList<>();
            long queued = 0;
            for (int i = 0; i < CLIENTS; i++) {
                var client = port.rawClient()
                        .sendPreface(INITIAL_WINDOW, LARGE_WINDOW)
                        .windowUpdate(0, LARGE_WINDOW);
                clients.add(client);
                client.call(1, "/test.Echo/Repeat", Bytes.of(MESSAGES + " " + MESSAGE_BYTES));
                RawCall call = port.echo.calls.poll(60, TimeUnit.SECONDS);
                assertThat(call).isNotNull();
                queued += queuedWhenFull(call);
            }
            assertThat(queued).isBetween(1L, CLIENTS * (ResponseLimiter.Backlog.MIN_STREAM_BYTES + 5L + MESSAGE_BYTES));
            for (var client : clients) {
                assertThat(client.readResponse(1).body()).hasSize(MESSAGES * (5 + MESSAGE_BYTES));
            }
        }
    }

    @Test
    void over_budget_only_connections_with_a_backlog_are_throttled() throws Exception {
        try (var port = TestServer.open(builder -> builder.limits(Limits.with(b -> b.backlogBytes(BUDGET_BYTES))))) {
            var stalled =
                    port.rawClient().sendPreface().windowUpdate(0, LARGE_WINDOW); // only the stream window is exhausted
            stalled.call(1, "/test.Echo/Flood", Bytes.of(Integer.toString(FLOOD_BYTES)));
            RawCall flooded = port.echo.calls.poll(60, TimeUnit.SECONDS);
            assertThat(flooded).isNotNull();
            assertThat(queuedWhenFull(flooded)).isGreaterThan(2 * BUDGET_BYTES);

            assertThat(isWritable(port, stalled, 3))
                    .as("another call of that client")
                    .isFalse();
            assertThat(isWritable(port, port.rawClient().sendPreface(), 1))
                    .as("a call of another client")
                    .isTrue();
        }
    }

    @Test
    void throttled_connection_resumes_when_another_closes() throws Exception {
        try (var port =
                TestServer.open(builder -> builder.limits(Limits.with(b -> b.backlogBytes(3L * FLOOD_BYTES / 4))))) {
            var first = port.rawClient().sendPreface().windowUpdate(0, LARGE_WINDOW);
            var second = port.rawClient().sendPreface().windowUpdate(0, LARGE_WINDOW);
            for (var client : List.of(first, second)) {
                client.call(1, "/test.Echo/Flood", Bytes.of(Integer.toString(FLOOD_BYTES)));
                RawCall flooded = port.echo.calls.poll(60, TimeUnit.SECONDS);
                assertThat(flooded).isNotNull();
                assertThat(queuedWhenFull(flooded)).isPositive();
            }
            assertThat(isWritable(port, first, 3)).isFalse();
            first.call(5, "/test.Echo/Repeat", Bytes.of("2 10"));

            second.socket.close();

            assertThat(first.readResponse(5).body()).hasSize(2 * (5 + 10));
        }
    }

    private static boolean isWritable(TestServer port, H2Client client, int stream) throws Exception {
        client.call(stream, "/test.Echo/Hang", Bytes.of(""));
        RawCall call = port.echo.calls.poll(60, TimeUnit.SECONDS);
        assertThat(call).isNotNull();
        return call.eventLoop().submit(call::isWritable).get(60, TimeUnit.SECONDS);
    }

    /** Polls until the socket buffers are full and the call is unwritable, and returns its queued bytes. */
    private static long queuedWhenFull(RawCall call) throws Exception {
        long deadline = System.nanoTime() + TimeUnit.MINUTES.toNanos(1);
        long queued = 0;
        for (int same = 0; same < STABLE_SAMPLES && System.nanoTime() < deadline; ) {
            long now = call.eventLoop()
                    .submit(() -> call.isWritable() ? -1 : call.queuedBytes())
                    .get(60, TimeUnit.SECONDS);
            same = now == queued && now > 0 ? same + 1 : 0;
            queued = now;
        }
        return queued;
    }
}
