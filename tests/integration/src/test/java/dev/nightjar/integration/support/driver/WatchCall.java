/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.driver;

import com.google.protobuf.ByteString;
import dev.nightjar.proto.etcdserverpb.WatchCancelRequest;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchProgressRequest;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.stub.ClientCallStreamObserver;
import io.grpc.stub.ClientResponseObserver;
import io.grpc.stub.MetadataUtils;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A raw Watch stream with blocking reads. Unlike a client library, it does not resume watches, merge fragments or
 * filter responses. Supports one sending and one receiving thread.
 */
public final class WatchCall implements AutoCloseable {
    private static final Duration TIMEOUT = Duration.ofSeconds(ApiClient.TIMEOUT_SECONDS);

    private sealed interface Signal {
        record Response(WatchResponse response) implements Signal {}

        record End(Status status) implements Signal {}
    }

    private final BlockingQueue<Signal> signals = new LinkedBlockingQueue<>();
    private final CallObserver observer;
    private final AtomicReference<@Nullable Metadata> headers = new AtomicReference<>();
    private boolean ended;

    private WatchCall(ApiClient api, Metadata metadata, boolean autoRead) {
        observer = new CallObserver(autoRead);
        var _ = api.watch()
                .withInterceptors(
                        MetadataUtils.newAttachHeadersInterceptor(metadata),
                        MetadataUtils.newCaptureMetadataInterceptor(headers, new AtomicReference<>()))
                .watch(observer);
    }

    /** Opens a call that reads responses as they arrive. */
    public static WatchCall open(ApiClient api) {
        return new WatchCall(api, new Metadata(), true);
    }

    /** Opens a call that reads responses only when requested by {@link #read}. */
    public static WatchCall openUnread(ApiClient api) {
        return new WatchCall(api, new Metadata(), false);
    }

    /** Opens a call with request metadata. */
    public static WatchCall open(ApiClient api, Metadata metadata) {
        return new WatchCall(api, metadata, true);
    }

    /** Returns a create request for one key. */
    public static WatchCreateRequest.Builder key(String key) {
        return WatchCreateRequest.newBuilder().setKey(ByteString.copyFromUtf8(key));
    }

    /** Returns a create request for all keys with a prefix. */
    public static WatchCreateRequest.Builder prefix(String prefix) {
        return key(prefix).setRangeEnd(ApiClient.prefixEnd(ByteString.copyFromUtf8(prefix)));
    }

    /** Returns a create request for all keys. */
    public static WatchCreateRequest.Builder allKeys() {
        return WatchCreateRequest.newBuilder().setKey(ApiClient.ZERO).setRangeEnd(ApiClient.ZERO);
    }

    /** Sends a create request. */
    public void create(WatchCreateRequest.Builder request) {
        send(WatchRequest.newBuilder().setCreateRequest(request).build());
    }

    /** Sends a create request and returns its response, which must be the next response on the stream. */
    public WatchResponse createAndAwait(WatchCreateRequest.Builder request) {
        create(request);
        WatchResponse response = next();
        if (!response.getCreated()) {
            throw new AssertionError("expected a create response, got: " + response);
        }
        return response;
    }

    public void cancel(long watchId) {
        send(WatchRequest.newBuilder()
                .setCancelRequest(WatchCancelRequest.newBuilder().setWatchId(watchId))
                .build());
    }

    public void requestProgress() {
        send(WatchRequest.newBuilder()
                .setProgressRequest(WatchProgressRequest.getDefaultInstance())
                .build());
    }

    public void send(WatchRequest request) {
        observer.stream().onNext(request);
    }

    /** Half-closes the call. */
    public void halfClose() {
        observer.stream().onCompleted();
    }

    /** Requests {@code count} more responses on a call opened with {@link #openUnread}. */
    public void read(int count) {
        observer.stream().request(count);
    }

    /** Returns the next response; fails on timeout or if the call ends. */
    public WatchResponse next() {
        return nextWithin(TIMEOUT).orElseThrow(() -> new AssertionError("no watch response within " + TIMEOUT));
    }

    /** Returns the next response, or empty on timeout; fails if the call ends. */
    public Optional<WatchResponse> nextWithin(Duration timeout) {
        return switch (take(timeout)) {
            case null -> Optional.empty();
            case Signal.Response(WatchResponse response) -> Optional.of(response);
            case Signal.End(Status status) -> throw new AssertionError("the watch call ended: " + status);
        };
    }

    /** Returns the next response, or empty on timeout or if the call has ended; see {@link #hasEnded}. */
    public Optional<WatchResponse> poll(Duration timeout) {
        return switch (take(timeout)) {
            case Signal.Response(WatchResponse response) -> Optional.of(response);
            case Signal.End _ -> {
                ended = true;
                yield Optional.empty();
            }
            case null -> Optional.empty();
        };
    }

    /** Returns whether the response headers have arrived. */
    public boolean hasHeaders() {
        return headers.get() != null;
    }

    /** Returns whether {@link #poll} has reached the end of the call. */
    public boolean hasEnded() {
        return ended;
    }

    /** Returns the responses up to and including the first that matches. */
    public List<WatchResponse> until(Predicate<WatchResponse> last) {
        List<WatchResponse> all = new ArrayList<>();
        do {
            all.add(next());
        } while (!last.test(all.getLast()));
        return all;
    }

    /** Returns the next responses that together contain at least {@code count} events. */
    public List<WatchResponse> events(int count) {
        int[] remaining = {count};
        return until(response -> (remaining[0] -= response.getEventsCount()) <= 0);
    }

    /** Waits for the call to end and returns its status; fails if a response arrives first. */
    public Status awaitEnd() {
        return switch (take(TIMEOUT)) {
            case null -> throw new AssertionError("the watch call did not end within " + TIMEOUT);
            case Signal.Response(WatchResponse response) ->
                throw new AssertionError("expected the end of the call, got: " + response);
            case Signal.End(Status status) -> status;
        };
    }

    private @Nullable Signal take(Duration timeout) {
        try {
            return signals.poll(timeout.toMillis(), TimeUnit.MILLISECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new AssertionError("interrupted while waiting for a watch response", e);
        }
    }

    /** Cancels the call and drops any further responses. */
    @Override
    public void close() {
        observer.stream().cancel("closed by the test", null);
    }

    private final class CallObserver implements ClientResponseObserver<WatchRequest, WatchResponse> {
        private final boolean autoRead;
        private @Nullable ClientCallStreamObserver<WatchRequest> stream;

        CallObserver(boolean autoRead) {
            this.autoRead = autoRead;
        }

        ClientCallStreamObserver<WatchRequest> stream() {
            if (stream == null) {
                throw new IllegalStateException("the call has not been started");
            }
            return stream;
        }

        @Override
        public void beforeStart(ClientCallStreamObserver<WatchRequest> requestStream) {
            stream = requestStream;
            if (!autoRead) {
                requestStream.disableAutoRequestWithInitial(0);
            }
        }

        @Override
        public void onNext(WatchResponse response) {
            signals.add(new Signal.Response(response));
        }

        @Override
        public void onError(Throwable failure) {
            signals.add(new Signal.End(Status.fromThrowable(failure)));
        }

        @Override
        public void onCompleted() {
            signals.add(new Signal.End(Status.OK));
        }
    }
}
