/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.grpc;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.WireObserver;
import dev.nightjar.wire.server.TestServer;
import dev.nightjar.wire.testing.Bytes;
import dev.nightjar.wire.testing.EchoHandlers;
import dev.nightjar.wire.testing.H2Client;
import io.grpc.CallOptions;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCalls;
import io.netty.buffer.ByteBuf;
import io.netty.handler.codec.http2.Http2Headers;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.assertj.core.api.Assertions;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests sending one message in parts. */
@Timeout(value = 120, unit = TimeUnit.SECONDS)
class MessagePartsTest {

    private static final int INITIAL_WINDOW = 4;
    private static final int LARGE_WINDOW = 100_000_000;
    private static final int PART_BYTES = 100_000;
    private static final int PARTS = 200;

    private final AtomicLong maxQueuedBytes = new AtomicLong();
    private final AtomicInteger sentMessages = new AtomicInteger();
    private final AtomicLong sentBytes = new AtomicLong();
    private final TestServer port = TestServer.open(builder -> builder.addMethod("test.Echo/Parts", this::parts)
            .addMethod("test.Echo/Broken", this::broken)
            .addMethod("test.Echo/Precompressed", this::precompressed)
            .observer(new WireObserver() {
                @Override
                public void messagesSent(String fullMethod, int messages, int bytes) {
                    sentMessages.addAndGet(messages);
                    sentBytes.addAndGet(bytes);
                }
            }));

    @AfterEach
    void close() throws Exception {
        port.close();
    }

    private static ByteBuf part(RawCall call, int number) {
        ByteBuf part = call.buffer(5 + PART_BYTES);
        if (number == 0) {
            part.writeByte(0).writeInt(PARTS * PART_BYTES);
        }
        // Written in bulk, because the leak detector records every access.
        byte[] body = new byte[PART_BYTES];
        for (int i = 0; i < PART_BYTES; i++) {
            body[i] = (byte) (number + i);
        }
        return part.writeBytes(body);
    }

    private RawCall.Listener parts(RawCall call, Http2Headers headers) {
        return new EchoHandlers.ListenerAdapter() {
            private int next;

            @Override
            public void onMessage(ByteBuf message) {
                onWritable();
            }

            @Override
            public void onWritable() {
                while (next < PARTS && call.isWritable()) {
                    call.sendPart(part(call, next), next == 0);
                    next++;
                    maxQueuedBytes.accumulateAndGet(call.queuedBytes(), Math::max);
                }
                if (next == PARTS) {
                    call.finish(Status.OK);
                }
            }
        };
    }

    private RawCall.Listener broken(RawCall call, Http2Headers headers) {
        return new EchoHandlers.ListenerAdapter() {
            @Override
            public void onMessage(ByteBuf message) {
                call.sendPart(part(call, 0), true);
                call.finish(Status.RESOURCE_EXHAUSTED.withDescription("in the middle"));
            }
        };
    }

    private RawCall.Listener precompressed(RawCall call, Http2Headers headers) {
        return new EchoHandlers.ListenerAdapter() {
            @Override
            public void onMessage(ByteBuf message) {
                ByteBuf framed = call.buffer(5 + PART_BYTES)
                        .writeByte(0)
                        .writeInt(PART_BYTES)
                        .writeZero(PART_BYTES);
                assertThat(call.isCompressionEnabled()).isTrue();
                call.send(call.compress(framed));
                call.finish(Status.OK);
            }
        };
    }

    private static void assertComplete(byte[] message) {
        assertThat(message).hasSize(PARTS * PART_BYTES);
        for (int i = 0; i < message.length; i += 777) {
            if (message[i] != (byte) (i / PART_BYTES + i % PART_BYTES)) {
                Assertions.fail("byte %d is wrong", i);
            }
        }
    }

    private byte[] call(String method, String compression) {
        return ClientCalls.blockingUnaryCall(
                port.channel(builder -> builder.maxInboundMessageSize(LARGE_WINDOW)),
                Bytes.UNARY.toBuilder().setFullMethodName("test.Echo/" + method).build(),
                CallOptions.DEFAULT.withCompression(compression),
                new byte[1]);
    }

    @Test
    void parts_arrive_as_one_message() {
        assertComplete(call("Parts", "identity"));
        assertThat(sentMessages).hasValue(1);
        assertThat(sentBytes).hasValue((long) PARTS * PART_BYTES);
    }

    @Test
    void parts_are_not_compressed() {
        assertComplete(call("Parts", "gzip"));
        assertThat(sentBytes).hasValue((long) PARTS * PART_BYTES);
    }

    @Test
    void precompressed_message_is_not_compressed_again() {
        assertThat(call("Precompressed", "gzip")).isEqualTo(new byte[PART_BYTES]);
    }

    @Test
    void sending_parts_lowers_the_queue_limit() throws Exception {
        var client = port.rawClient().sendPreface(INITIAL_WINDOW, LARGE_WINDOW);
        client.call(1, "/test.Echo/Parts", new byte[1]);
        client.sync();
        assertThat(maxQueuedBytes.get())
                .isBetween((long) PART_BYTES, (long) GrpcCall.MAX_QUEUED_PART_BYTES + PART_BYTES);
        client.windowUpdate(0, LARGE_WINDOW);
        var next = client.await(H2Client.DATA);
        assertThat(next.stream()).isEqualTo(1);
        client.readResponse(1);
        assertThat(maxQueuedBytes.get()).isLessThan(GrpcCall.MAX_QUEUED_PART_BYTES + PART_BYTES);
    }

    @Test
    void finishing_within_a_message_is_an_error_for_the_client() throws Exception {
        var client = port.rawClient().sendPreface(INITIAL_WINDOW, LARGE_WINDOW);
        client.windowUpdate(0, LARGE_WINDOW);
        client.call(1, "/test.Echo/Broken", new byte[1]);
        var response = client.readResponse(1);
        assertThat(response.body()).hasSize(5 + PART_BYTES);
        assertThat(response.status()).isEqualTo(Integer.toString(Status.Code.RESOURCE_EXHAUSTED.value()));
        assertThat(response.message()).isEqualTo("in the middle");
        Assertions.assertThatThrownBy(() -> call("Broken", "identity")).isInstanceOf(StatusRuntimeException.class);
    }
}
