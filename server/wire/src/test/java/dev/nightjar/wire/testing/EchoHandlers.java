/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.testing;

import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.server.WireServer;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.handler.codec.http2.Http2Headers;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicLong;

/** Raw handlers that implement the {@code test.Echo} service. The clients in {@code tests/integration/clients} call it too. */
public final class EchoHandlers {

    /** The statuses that the handlers received in {@code onCancel}. */
    public final LinkedBlockingQueue<Status> cancels = new LinkedBlockingQueue<>();

    /** Started calls that a test may inspect or finish. */
    public final LinkedBlockingQueue<RawCall> calls = new LinkedBlockingQueue<>();

    public final List<String> events = new CopyOnWriteArrayList<>();

    /** The most outbound bytes that were queued on a {@link #repeat} call. */
    public final AtomicLong peakQueuedBytes = new AtomicLong();

    /** Registers all methods. */
    public WireServer.Builder addTo(WireServer.Builder builder) {
        return builder.addMethod("test.Echo/Unary", this::unary)
                .addMethod("test.Echo/Collect", this::collect)
                .addMethod("test.Echo/Repeat", this::repeat)
                .addMethod("test.Echo/Bidi", this::bidi)
                .addMethod("test.Echo/Linger", this::linger)
                .addMethod("test.Echo/Fail", this::fail)
                .addMethod("test.Echo/Throw", this::throwing)
                .addMethod("test.Echo/Hang", this::hang)
                .addMethod("test.Echo/Begin", this::begin)
                .addMethod("test.Echo/Cancels", this::countCancels)
                .addMethod("test.Echo/Metadata", this::metadata)
                .addMethod("test.Echo/Paused", this::paused)
                .addMethod("test.Echo/Flood", this::flood);
    }

    public static void send(RawCall call, byte[] message) {
        call.send(call.buffer(5 + message.length)
                .writeByte(0)
                .writeInt(message.length)
                .writeBytes(message));
    }

    public abstract static class ListenerAdapter implements RawCall.Listener {
        @Override
        public void onMessage(ByteBuf message) {}

        @Override
        public void onHalfClose() {}

        @Override
        public void onCancel(Status status) {}
    }

    /** Echoes the request. */
    public RawCall.Listener unary(RawCall call, Http2Headers headers) {
        return new ListenerAdapter() {
            @Override
            public void onMessage(ByteBuf message) {
                send(call, Bytes.of(message));
                call.finish(Status.OK);
            }
        };
    }

    /** Responds to a client stream with its message count and total size. */
    public RawCall.Listener collect(RawCall call, Http2Headers headers) {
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
                send(call, Bytes.of(count + " " + bytes));
                call.finish(Status.OK);
            }
        };
    }

    /** Like {@link #collect}, but with delivery paused until the test resumes it. */
    public RawCall.Listener paused(RawCall call, Http2Headers headers) {
        call.setAutoRead(false);
        calls.add(call);
        return collect(call, headers);
    }

    /** Sends one message of the requested size regardless of writability, and leaves the call open. */
    public RawCall.Listener flood(RawCall call, Http2Headers headers) {
        call.memory().connection().markAuthenticated("");
        call.memory().connection().admit();
        calls.add(call);
        return new ListenerAdapter() {
            @Override
            public void onMessage(ByteBuf message) {
                send(call, new byte[Integer.parseInt(Bytes.text(Bytes.of(message)))]);
            }

            @Override
            public void onCancel(Status status) {
                cancels.add(status);
            }
        };
    }

    /** Responds to "count size" with that many messages that start with their index, respecting writability. */
    public RawCall.Listener repeat(RawCall call, Http2Headers headers) {
        calls.add(call);
        return new ListenerAdapter() {
            private int next;
            private int count;
            private int size;

            @Override
            public void onMessage(ByteBuf message) {
                String[] words = Bytes.text(Bytes.of(message)).split(" ", 2);
                count = Integer.parseInt(words[0]);
                size = Integer.parseInt(words[1]);
                onWritable();
            }

            @Override
            public void onWritable() {
                while (next < count && call.isWritable()) {
                    send(call, Arrays.copyOf(Bytes.of(next++ + " "), size));
                    peakQueuedBytes.accumulateAndGet(call.queuedBytes(), Math::max);
                }
                if (next == count) {
                    call.finish(Status.OK);
                }
            }
        };
    }

    /** Echoes each message and finishes on half-close. */
    public RawCall.Listener bidi(RawCall call, Http2Headers headers) {
        return new ListenerAdapter() {
            @Override
            public void onMessage(ByteBuf message) {
                send(call, Bytes.of(message));
            }

            @Override
            public void onHalfClose() {
                call.finish(Status.OK);
            }
        };
    }

    /** Like {@link #bidi}, but sends three more messages after the half-close, each in a separate task. */
    public RawCall.Listener linger(RawCall call, Http2Headers headers) {
        return new ListenerAdapter() {
            private int extraMessages;

            @Override
            public void onMessage(ByteBuf message) {
                send(call, Bytes.of(message));
            }

            @Override
            public void onHalfClose() {
                call.eventLoop().execute(this::sendExtra);
            }

            private void sendExtra() {
                if (extraMessages == 3) {
                    call.finish(Status.OK);
                    return;
                }
                extraMessages++;
                send(call, Bytes.of("after " + extraMessages));
                call.eventLoop().execute(this::sendExtra);
            }
        };
    }

    /** Responds to "code text" with that status. */
    public RawCall.Listener fail(RawCall call, Http2Headers headers) {
        return new ListenerAdapter() {
            @Override
            public void onMessage(ByteBuf message) {
                String[] words = Bytes.text(Bytes.of(message)).split(" ", 2);
                Status status = Status.fromCodeValue(Integer.parseInt(words[0]));
                call.finish(status.withDescription(words[1]));
            }
        };
    }

    /** Throws on the first message. */
    public RawCall.Listener throwing(RawCall call, Http2Headers headers) {
        return new ListenerAdapter() {
            @Override
            public void onMessage(ByteBuf message) {
                throw new IllegalArgumentException("expected by the test");
            }

            @Override
            public void onCancel(Status status) {
                cancels.add(status);
            }
        };
    }

    /** Never responds. */
    public RawCall.Listener hang(RawCall call, Http2Headers headers) {
        calls.add(call);
        return new ListenerAdapter() {
            @Override
            public void onMessage(ByteBuf message) {
                events.add("message");
            }

            @Override
            public void onHalfClose() {
                events.add("half-close");
            }

            @Override
            public void onCancel(Status status) {
                cancels.add(status);
            }
        };
    }

    /** Like {@link #hang}, after the message "begun". */
    private RawCall.Listener begin(RawCall call, Http2Headers headers) {
        send(call, Bytes.of("begun"));
        return hang(call, headers);
    }

    /** Responds with the number of {@link #cancels}. */
    private RawCall.Listener countCancels(RawCall call, Http2Headers headers) {
        return responding(call, Integer.toString(cancels.size()));
    }

    /** Responds with the values of two headers. */
    private RawCall.Listener metadata(RawCall call, Http2Headers headers) {
        String values =
                String.join(",", headers.getAll("x-echo")) + ";" + String.join(",", headers.getAll("x-echo-bin"));
        // Clients may join repeated headers, and pad base64.
        return responding(call, values.replace(", ", ",").replace("=", ""));
    }

    private static RawCall.Listener responding(RawCall call, String response) {
        return new ListenerAdapter() {
            @Override
            public void onMessage(ByteBuf message) {
                send(call, Bytes.of(response));
                call.finish(Status.OK);
            }
        };
    }
}
