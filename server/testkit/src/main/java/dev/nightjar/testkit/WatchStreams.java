/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import dev.nightjar.services.ForwardingCall;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.RawHandler;
import io.grpc.Status;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/**
 * Drops or stalls the open watch streams of one server. Thread-safe. Operations run on the event loop of each stream,
 * so they do not complete while the member is paused.
 */
public final class WatchStreams {
    private static final String METHOD = "etcdserverpb.Watch/Watch";

    private final Set<Stream> streams = ConcurrentHashMap.newKeySet();
    private volatile boolean held;

    WatchStreams() {}

    RawHandler intercept(String method, RawHandler handler) {
        if (!method.equals(METHOD)) {
            return handler;
        }
        return (call, headers) -> {
            Stream stream = new Stream(call);
            streams.add(stream);
            stream.listener = handler.start(stream, headers);
            return stream.wrapListener(stream.listener);
        };
    }

    /** Ends all streams with {@code UNAVAILABLE}, the status that a gRPC client reports for a broken connection. */
    public CompletableFuture<Void> drop() {
        return forEach(Stream::drop);
    }

    /** Delivers no events until {@link #release}, as if the clients had stopped reading. Covers new streams too. */
    public void hold() {
        held = true;
    }

    /** Resumes the delivery of events. */
    public void release() {
        if (held) {
            held = false;
            var _ = forEach(Stream::resume);
        }
    }

    private CompletableFuture<Void> forEach(Consumer<Stream> action) {
        return CompletableFuture.allOf(streams.stream()
                .map(stream -> CompletableFuture.runAsync(
                        () -> {
                            if (streams.contains(stream)) {
                                action.accept(stream);
                            }
                        },
                        stream.eventLoop()))
                .toArray(CompletableFuture[]::new));
    }

    /** Not thread-safe; confined to the event loop of the call. */
    private final class Stream extends ForwardingCall {
        private RawCall.Listener listener = RawCall.Listener.NOOP;

        Stream(RawCall call) {
            super(call);
        }

        @Override
        public boolean isWritable() {
            return !held && super.isWritable();
        }

        void resume() {
            if (isWritable()) {
                listener.onWritable();
            }
        }

        void drop() {
            listener.onCancel(Status.CANCELLED);
            finish(Status.UNAVAILABLE.withDescription("the test dropped this watch stream"));
        }

        @Override
        protected void onClose(Status status) {
            streams.remove(this);
        }
    }
}
