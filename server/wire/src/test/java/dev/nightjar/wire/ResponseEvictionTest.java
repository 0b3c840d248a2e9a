/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.wire.inprocess.InProcessChannel;
import dev.nightjar.wire.inprocess.InProcessResponses;
import dev.nightjar.wire.memory.Resource;
import dev.nightjar.wire.memory.ResourcePool;
import dev.nightjar.wire.memory.Use;
import dev.nightjar.wire.server.TestServer;
import dev.nightjar.wire.testing.Bytes;
import dev.nightjar.wire.testing.H2Client;
import io.grpc.Status;
import java.io.IOException;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests how each transport ends a call that the {@link ResourcePool} evicts. */
class ResponseEvictionTest {
    private static final int INITIAL_WINDOW = 4; // SETTINGS_INITIAL_WINDOW_SIZE
    private static final int LARGE_WINDOW = 1 << 30;

    /** More than the socket buffers of both ends can hold. */
    private static final int FLOOD_BYTES = 20_000_000;

    private static final byte[] FLOOD = Bytes.of(Integer.toString(FLOOD_BYTES));

    private final ResourcePool pool = new ResourcePool(1 << 30, 1 << 30, 3 << 20, () -> System.nanoTime() * 10);
    private final TestServer port = TestServer.open(builder -> builder.pool(pool));

    @AfterEach
    void close() throws IOException {
        port.close();
    }

    /** Lets another call of the same client wait for memory, until the stalled one has released all of its own. */
    private void awaitEviction(Callable<?> startCall) throws Exception {
        var _ = port.echo.calls.take();
        Awaitility.await().atMost(1, TimeUnit.MINUTES).until(() -> responseBytes() > 0);
        var _ = startCall.call();
        RawCall waiter = port.echo.calls.take();
        assertThat(waiter.eventLoop()
                        .submit(() -> {
                            waiter.memory().connection().markAuthenticated("");
                            return waiter.memory().hasMemoryFor(FLOOD_BYTES);
                        })
                        .get())
                .isFalse();
        assertThat(port.echo.cancels.take().getCode()).isEqualTo(Status.Code.UNAVAILABLE);
        Awaitility.await().atMost(1, TimeUnit.MINUTES).until(() -> responseBytes() == 0);
        assertThat(pool.evictions(Use.RESPONSES)).isOne();
    }

    private long responseBytes() {
        return pool.used(Resource.OFF_HEAP, Use.RESPONSES) + pool.used(Resource.HEAP, Use.RESPONSES);
    }

    private void awaitEviction() throws Exception {
        awaitEviction(() -> port.rawClient().sendPreface().call(1, "/test.Echo/Hang", FLOOD));
    }

    @Test
    void stalled_stream_gets_its_status_and_the_connection_stays_usable() throws Exception {
        H2Client client =
                port.rawClient().sendPreface().windowUpdate(0, LARGE_WINDOW).call(1, "/test.Echo/Flood", FLOOD);
        awaitEviction();
        H2Client.Response response = client.readResponse(1);
        assertThat(response.status()).isEqualTo("14");
        assertThat(response.message()).isEqualTo("too many unread responses");
        assertThat(client.call(3, "/test.Echo/Unary", FLOOD).readResponse(3).status())
                .isEqualTo("0");
    }

    @Test
    void connection_that_reads_nothing_is_closed_with_the_reason() throws Exception {
        H2Client client = port.rawClient().sendPreface(INITIAL_WINDOW, 0).call(1, "/test.Echo/Flood", FLOOD);
        awaitEviction();
        assertThat(Bytes.text(client.await(H2Client.GOAWAY).payload())).endsWith("too many unread responses");
        client.awaitClose();
    }

    @Test
    void data_that_has_passed_flow_control_is_freed_by_closing_the_connection() throws Exception {
        H2Client client = port.rawClient()
                .sendPreface(INITIAL_WINDOW, LARGE_WINDOW)
                .windowUpdate(0, LARGE_WINDOW)
                .call(1, "/test.Echo/Flood", FLOOD);
        awaitEviction();
        client.awaitClose();
    }

    @Test
    void in_process_call_loses_its_queue_and_gets_the_status() throws Exception {
        var channel = new InProcessChannel(
                Map.of("flood", port.echo::flood, "hang", port.echo::hang),
                port.loops,
                new WireObserver() {},
                pool,
                FLOOD_BYTES,
                FLOOD_BYTES);
        InProcessResponses stalled = channel.call("flood", Map.of(), FLOOD);
        awaitEviction(() -> channel.call("hang", Map.of(), FLOOD));
        assertThat(stalled.status()).isEqualTo(ResourcePool.UNREAD_RESPONSES);
        assertThat(stalled.poll()).isNull();
        channel.close();
    }
}
