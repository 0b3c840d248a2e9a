/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.remote;

import com.google.common.io.ByteStreams;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.clientcore.Call;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.Request;
import dev.nightjar.clientcore.Scheduler;
import io.grpc.Attributes;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientStreamTracer;
import io.grpc.KnownLength;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.MethodDescriptor.MethodType;
import io.grpc.Status;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/** A call on a gRPC channel. It stops reading while its queue is full, so that flow control holds up the server. */
final class RemoteCall implements Call {
    private static final int MAX_QUEUED_BYTES = 32 << 10;

    /** One HTTP/2 frame, which is also the unit in which a download shows progress. */
    private static final int MIN_UPLOAD_BYTES = 16 << 10;

    /** More than a progress response or a bookmark, which a hung member still sends. */
    private static final int MIN_DATA_BYTES = 512;

    /** A stream is dead if it is overdue by this much, while this many health checks have overtaken its response. */
    private static final long MAX_OVERDUE_NANOS = TimeUnit.SECONDS.toNanos(5);

    private static final int MAX_SILENT_CHECKS = 3;
    static final Status SILENT = Status.UNAVAILABLE.withDescription("the stream has stopped responding");

    private static final MethodDescriptor.Marshaller<byte[]> BYTES = new MethodDescriptor.Marshaller<>() {
        @Override
        public InputStream stream(byte[] message) {
            return new ByteArrayInputStream(message);
        }

        @Override
        public byte[] parse(InputStream stream) {
            try {
                if (!(stream instanceof KnownLength)) {
                    return stream.readAllBytes();
                }
                byte[] message = new byte[stream.available()];
                ByteStreams.readFully(stream, message);
                return message;
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    };

    private final Request.Kind kind;
    private final Scheduler scheduler;
    private final boolean upload;
    private final long maxSilenceNanos;
    private final BiConsumer<RemoteCall, Status> onEnd;

    /** Also the lock for its own methods, of which only {@code request} is thread-safe. */
    private final ClientCall<byte[], byte[]> call;

    private volatile Runnable listener = () -> {};
    private volatile boolean sent;
    private volatile boolean responded;
    private volatile long arrivingBytes;
    private volatile boolean receivedSinceCheck;

    // Confined to the thread of the health checks.
    private long silentSinceNanos;
    private int silentChecks;

    /** Set until the reader has caught up. gRPC reports bytes when they are parsed, maybe long after their arrival. */
    private volatile boolean backlogged;

    @GuardedBy("this")
    private final Queue<byte[]> messages = new ArrayDeque<>(2);

    @GuardedBy("this")
    private long queuedBytes;

    @GuardedBy("this")
    private @Nullable Status status;

    /** An aborted call may still be on its way to the socket. */
    @GuardedBy("this")
    private boolean aborted;

    /** @param onData runs when a part of the first message, or of a large one, has arrived */
    RemoteCall(
            Channel channel,
            Request request,
            Scheduler scheduler,
            Runnable onData,
            BiConsumer<RemoteCall, Status> onEnd) {
        this.kind = request.kind();
        this.scheduler = scheduler;
        this.onEnd = onEnd;
        silentSinceNanos = scheduler.nanoTime();
        maxSilenceNanos = request.maxSilenceNanos();
        upload = kind == Request.Kind.WRITE && request.message().length >= MIN_UPLOAD_BYTES;
        var method = MethodDescriptor.newBuilder(BYTES, BYTES)
                .setFullMethodName(request.method())
                .setType(
                        switch (kind) {
                            case IDEMPOTENT, PAGE, WRITE -> MethodType.UNARY;
                            case STREAM -> MethodType.SERVER_STREAMING;
                            case KEEP_ALIVE, BIDI_STREAM, WATCH, SHARED_WATCH -> MethodType.BIDI_STREAMING;
                        });
        CallOptions options = CallOptions.DEFAULT
                .withMaxInboundMessageSize(request.maxResponseBytes())
                .withStreamTracerFactory(new Tracers(onData));
        if (request.deadlineNanos() != Long.MAX_VALUE) {
            options = options.withDeadlineAfter(request.deadlineNanos(), TimeUnit.NANOSECONDS);
        }
        call = channel.newCall(method.build(), options);
    }

    Request.Kind kind() {
        return kind;
    }

    boolean isUpload() {
        return upload;
    }

    void start(byte[] request, Metadata headers) {
        synchronized (call) {
            if (status() != null) {
                return;
            }
            call.start(new Responses(), headers);
            call.request(1);
            call.sendMessage(request);
            if ((kind.isUnary() && kind != Request.Kind.KEEP_ALIVE) || kind == Request.Kind.STREAM) {
                call.halfClose();
            }
        }
    }

    @Override
    public void onChange(Runnable newListener) {
        listener = newListener;
    }

    @Override
    public byte @Nullable [] poll() {
        byte[] message;
        boolean resume;
        synchronized (this) {
            boolean wasFull = queuedBytes >= MAX_QUEUED_BYTES;
            message = messages.poll();
            if (message == null) {
                backlogged = false;
            }
            queuedBytes -= message == null ? 0 : message.length;
            resume = wasFull && queuedBytes < MAX_QUEUED_BYTES;
        }
        if (resume) {
            call.request(1);
        }
        return message;
    }

    @Override
    public synchronized @Nullable Status status() {
        return status;
    }

    @Override
    public synchronized boolean wasSent() {
        return sent || aborted;
    }

    @Override
    public void offer(byte[] request) {
        synchronized (call) {
            if (status() == null) {
                call.sendMessage(request);
            }
        }
    }

    boolean isWritable() {
        synchronized (call) {
            return call.isReady();
        }
    }

    @Override
    public long arrivingBytes() {
        return arrivingBytes;
    }

    /** Ends a stream that is dead although the health check has passed: a proxy may have sent it to another member. */
    void onHealthCheckPassed() {
        if (receivedSinceCheck || backlogged || hasUnread()) {
            receivedSinceCheck = false;
            silentSinceNanos = scheduler.nanoTime();
            silentChecks = 0;
        } else if (++silentChecks >= MAX_SILENT_CHECKS
                && scheduler.nanoTime() - silentSinceNanos - MAX_OVERDUE_NANOS > maxSilenceNanos) {
            abort(SILENT);
        }
    }

    private synchronized boolean hasUnread() {
        return !messages.isEmpty();
    }

    @Override
    public void cancel() {
        abort(Status.CANCELLED);
    }

    /** Ends the call without waiting for the server. */
    void abort(Status reason) {
        if (end(reason, true)) {
            synchronized (call) {
                call.cancel(Errors.text(reason), null);
            }
        }
    }

    @CanIgnoreReturnValue
    private boolean end(Status result, boolean abort) {
        synchronized (this) {
            if (status != null) {
                return false;
            }
            status = result;
            aborted = abort;
        }
        onEnd.accept(this, result);
        listener.run();
        return true;
    }

    private final class Responses extends ClientCall.Listener<byte[]> {
        @Override
        public void onMessage(byte[] message) {
            boolean more;
            arrivingBytes = 0;
            if (kind == Request.Kind.KEEP_ALIVE && !responded) {
                synchronized (call) {
                    if (status() == null) {
                        call.halfClose();
                    }
                }
            }
            synchronized (RemoteCall.this) {
                if (status != null) {
                    return;
                }
                messages.add(message);
                queuedBytes += message.length;
                more = queuedBytes < MAX_QUEUED_BYTES;
                responded = true;
                if (!more) {
                    backlogged = true;
                }
            }
            if (more) {
                call.request(1);
            }
            listener.run();
        }

        @Override
        public void onClose(Status result, Metadata trailers) {
            end(result, false);
        }
    }

    private final class Tracers extends ClientStreamTracer.Factory {
        private final Runnable onData;

        Tracers(Runnable onData) {
            this.onData = onData;
        }

        @Override
        public ClientStreamTracer newClientStreamTracer(ClientStreamTracer.StreamInfo info, Metadata headers) {
            sent = false; // gRPC makes a second attempt only if the server has not processed the first
            return new ClientStreamTracer() {
                @Override
                public void streamCreated(Attributes transport, Metadata sentHeaders) {
                    sent = true;
                }

                @Override
                @SuppressWarnings("NonAtomicVolatileUpdate") // only the event loop writes
                public void inboundWireSize(long bytes) {
                    arrivingBytes += bytes;
                    receivedSinceCheck = true;
                    if (!backlogged && (!responded || bytes >= MIN_DATA_BYTES)) {
                        onData.run();
                    }
                }
            };
        }
    }
}
