/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.wire;

import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.server.WireServer;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.handler.codec.http2.Http2Headers;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/** The service that the external clients call. Its methods are specified in {@code tests/integration/clients/README.md}. */
final class EchoService {

    private static final String NAME = "nightjar.test.Echo";

    /** Peak number of outbound bytes queued on a Repeat call. */
    final AtomicLong peakQueuedBytes = new AtomicLong();

    private final AtomicInteger cancels = new AtomicInteger();

    WireServer.Builder addTo(WireServer.Builder builder) {
        return builder.addMethod(NAME + "/Unary", this::unary)
                .addMethod(NAME + "/Collect", this::collect)
                .addMethod(NAME + "/Repeat", this::repeat)
                .addMethod(NAME + "/Bidi", this::bidi)
                .addMethod(NAME + "/Linger", this::linger)
                .addMethod(NAME + "/Fail", this::fail)
                .addMethod(NAME + "/Hang", this::hang)
                .addMethod(NAME + "/Cancels", this::cancels)
                .addMethod(NAME + "/Metadata", this::metadata);
    }

    private static void send(RawCall call, byte[] message) {
        ByteBuf framed = call.buffer(5 + message.length);
        call.send(framed.writeByte(0).writeInt(message.length).writeBytes(message));
    }

    private static byte[] utf8(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    private abstract static class ListenerAdapter implements RawCall.Listener {
        @Override
        public void onMessage(ByteBuf message) {}

        @Override
        public void onHalfClose() {}

        @Override
        public void onCancel(Status status) {}
    }

    private RawCall.Listener unary(RawCall call, Http2Headers headers) {
        return new ListenerAdapter() {
            @Override
            public void onMessage(ByteBuf message) {
                send(call, ByteBufUtil.getBytes(message));
                call.finish(Status.OK);
            }
        };
    }

    private RawCall.Listener collect(RawCall call, Http2Headers headers) {
        return new ListenerAdapter() {
            private int count;
            private long bytes;

            @Override
            public void onMessage(ByteBuf message) {
                count++;
                bytes += message.readableBytes();
            }

            @Override
            public void onHalfClose() {
                send(call, utf8(count + " " + bytes));
                call.finish(Status.OK);
            }
        };
    }

    private RawCall.Listener repeat(RawCall call, Http2Headers headers) {
        return new ListenerAdapter() {
            private int next;
            private int count;
            private int size;

            @Override
            public void onMessage(ByteBuf message) {
                String[] words = message.toString(StandardCharsets.UTF_8).split(" ", 2);
                count = Integer.parseInt(words[0]);
                size = Integer.parseInt(words[1]);
                onWritable();
            }

            @Override
            public void onWritable() {
                while (next < count && call.isWritable()) {
                    send(call, Arrays.copyOf(utf8(next + " "), size));
                    next++;
                    peakQueuedBytes.accumulateAndGet(call.queuedBytes(), Math::max);
                }
                if (next == count) {
                    call.finish(Status.OK);
                }
            }
        };
    }

    private RawCall.Listener bidi(RawCall call, Http2Headers headers) {
        return new ListenerAdapter() {
            @Override
            public void onMessage(ByteBuf message) {
                send(call, ByteBufUtil.getBytes(message));
            }

            @Override
            public void onHalfClose() {
                call.finish(Status.OK);
            }
        };
    }

    private RawCall.Listener linger(RawCall call, Http2Headers headers) {
        return new ListenerAdapter() {
            private int sentAfterHalfClose;

            @Override
            public void onMessage(ByteBuf message) {
                send(call, ByteBufUtil.getBytes(message));
            }

            @Override
            public void onHalfClose() {
                call.eventLoop().execute(this::sendNext);
            }

            private void sendNext() {
                sentAfterHalfClose++;
                if (sentAfterHalfClose > 3) {
                    call.finish(Status.OK);
                } else {
                    send(call, utf8("after " + sentAfterHalfClose));
                    call.eventLoop().execute(this::sendNext);
                }
            }
        };
    }

    private RawCall.Listener fail(RawCall call, Http2Headers headers) {
        return new ListenerAdapter() {
            @Override
            public void onMessage(ByteBuf message) {
                String[] words = message.toString(StandardCharsets.UTF_8).split(" ", 2);
                call.finish(Status.fromCodeValue(Integer.parseInt(words[0])).withDescription(words[1]));
            }
        };
    }

    private RawCall.Listener hang(RawCall call, Http2Headers headers) {
        send(call, utf8("begun"));
        return new ListenerAdapter() {
            @Override
            public void onCancel(Status status) {
                cancels.incrementAndGet();
            }
        };
    }

    private RawCall.Listener cancels(RawCall call, Http2Headers headers) {
        return new ListenerAdapter() {
            @Override
            public void onMessage(ByteBuf message) {
                send(call, utf8(Integer.toString(cancels.get())));
                call.finish(Status.OK);
            }
        };
    }

    private RawCall.Listener metadata(RawCall call, Http2Headers headers) {
        String values =
                String.join(",", headers.getAll("x-echo")) + ";" + String.join(",", headers.getAll("x-echo-bin"));
        return new ListenerAdapter() {
            @Override
            public void onMessage(ByteBuf message) {
                // Clients may join repeated headers, and pad base64.
                send(call, utf8(values.replace(", ", ",").replace("=", "")));
                call.finish(Status.OK);
            }
        };
    }
}
