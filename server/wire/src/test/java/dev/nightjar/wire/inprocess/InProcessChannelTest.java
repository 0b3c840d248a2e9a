/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.RawHandler;
import dev.nightjar.wire.WireObserver;
import dev.nightjar.wire.memory.Resource;
import dev.nightjar.wire.memory.ResourcePool;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import java.lang.ref.Reference;
import java.lang.ref.WeakReference;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class InProcessChannelTest {
    private static final long TIMEOUT = TimeUnit.MINUTES.toNanos(1);

    private final EventLoops loops = EventLoops.create(2);
    private final ResourcePool pool = ResourcePool.unlimited();
    private final CompletableFuture<Status> cancelled = new CompletableFuture<>();

    @AfterEach
    void close() {
        loops.close();
    }

    @Test
    void messages_are_reassembled_regardless_of_buffer_boundaries() throws Exception {
        InProcessResponses responses = start(channel((call, request) -> {
            call.send(call.buffer(0).writeBytes(new byte[] {0, 0, 0, 0, 1, 7, 0, 0, 0, 0, 0}), 2);
            call.sendPart(call.buffer(0).writeBytes(new byte[] {0, 0, 0, 0, 3, 1}), true);
            call.sendPart(call.buffer(0).writeBytes(new byte[] {2, 3}), false);
            call.finish(Status.OK);
        }));
        assertThat(responses.take(TIMEOUT)).containsExactly(7);
        assertThat(responses.take(TIMEOUT)).isEmpty();
        assertThat(responses.take(TIMEOUT)).containsExactly(1, 2, 3);
        assertEnds(responses, Status.Code.OK);
        assertThat(pool.used(Resource.HEAP)).isZero();
    }

    @Test
    void response_too_large_for_the_heap_fails_only_its_call() throws Exception {
        InProcessResponses responses = start(channel(
                (call, request) -> call.sendPart(call.buffer(0).writeByte(0).writeInt(Integer.MAX_VALUE), true)));
        assertEnds(responses, Status.Code.RESOURCE_EXHAUSTED);
        assertThat(cancelled.get().getCode()).isEqualTo(Status.Code.RESOURCE_EXHAUSTED);
    }

    @Test
    void handler_exception_fails_only_its_call() throws Exception {
        InProcessChannel channel = channel((call, request) -> {
            throw new IllegalStateException("expected by the test");
        });
        for (int i = 0; i < 3; i++) {
            assertEnds(start(channel), Status.Code.INTERNAL);
        }
    }

    @Test
    void open_calls_count_against_the_budget_until_the_channel_closes() throws Exception {
        InProcessChannel channel =
                channel((call, request) -> call.send(call.buffer(0).writeZero(5)));
        InProcessResponses responses = start(channel);
        assertThat(responses.take(TIMEOUT)).isEmpty();
        assertThat(pool.used(Resource.HEAP)).isGreaterThan(10_000);

        channel.close();
        assertEnds(responses, Status.Code.UNAVAILABLE);
        assertThat(cancelled.get().getCode()).isEqualTo(Status.Code.UNAVAILABLE);
        assertEnds(start(channel), Status.Code.UNAVAILABLE);
        loops.close();
        assertEnds(start(channel), Status.Code.UNAVAILABLE);
    }

    @ParameterizedTest
    @CsvSource({
        "test/Unknown, 1, false, UNIMPLEMENTED",
        "test/Call, 1048577, false, INVALID_ARGUMENT",
        "test/Call, 1, true, UNAVAILABLE"
    })
    void rejected_call_does_not_keep_its_request(String method, int bytes, boolean closed, Status.Code code)
            throws Exception {
        InProcessChannel channel = channel((call, message) -> {});
        if (closed) {
            channel.close();
        }
        byte[] request = new byte[bytes];
        var reference = new WeakReference<>(request);
        InProcessResponses responses = channel.call(method, Map.of(), request);
        request = null;

        try {
            assertEnds(responses, code);
            System.gc();
            assertThat(reference.refersTo(null)).isTrue();
        } finally {
            Reference.reachabilityFence(responses);
        }
    }

    private static void assertEnds(InProcessResponses responses, Status.Code code) throws Exception {
        assertThat(responses.take(TIMEOUT)).isNull();
        assertThat(responses.status()).extracting(Status::getCode).isEqualTo(code);
    }

    private static InProcessResponses start(InProcessChannel channel) {
        return channel.call("test/Call", Map.of(), new byte[10_000]);
    }

    private InProcessChannel channel(BiConsumer<RawCall, ByteBuf> onMessage) {
        RawHandler handler = (call, headers) -> new RawCall.Listener() {
            @Override
            public void onMessage(ByteBuf message) {
                onMessage.accept(call, message);
            }

            @Override
            public void onHalfClose() {}

            @Override
            public void onCancel(Status status) {
                cancelled.complete(status);
            }
        };
        return new InProcessChannel(
                Map.of("test/Call", handler), loops, new WireObserver() {}, pool, 1 << 20, 256 << 20);
    }
}
