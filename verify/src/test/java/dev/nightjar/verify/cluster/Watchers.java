/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.api.etcdserverpb.StatusRequest;
import dev.nightjar.api.etcdserverpb.WatchRequest;
import dev.nightjar.api.v1.SubscribeRequest;
import dev.nightjar.api.v1.SubscriptionGrpc;
import dev.nightjar.verify.driver.ApiClient;
import dev.nightjar.verify.driver.Await;
import dev.nightjar.verify.driver.WatchCall;
import io.grpc.stub.StreamObserver;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/** Many connections, streams and watchers on one member, which count their events and discard them. Not thread-safe. */
final class Watchers implements AutoCloseable {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);

    private final List<ApiClient> connections = new ArrayList<>();
    private final AtomicLong created = new AtomicLong();
    private final AtomicLong events = new AtomicLong();
    private final AtomicReference<@Nullable Throwable> failure = new AtomicReference<>();

    /** Opens the connections. */
    Watchers(String endpoint, int connectionCount) {
        for (int i = 0; i < connectionCount; i++) {
            connections.add(new ApiClient(endpoint));
            var _ = connections.getLast().maintenance().status(StatusRequest.getDefaultInstance());
        }
    }

    /**
     * Opens watch streams, spread over the connections, and waits until their watchers exist.
     *
     * @param keys the key of each watcher, by its number across the new streams
     */
    void watch(int streams, int watchersPerStream, IntFunction<String> keys) {
        long target = created.get() + (long) streams * watchersPerStream;
        for (int i = 0; i < streams; i++) {
            StreamObserver<WatchRequest> stream = connection(i).watch().watch(observer(response -> {
                created.addAndGet(response.getCreated() && !response.getCanceled() ? 1 : 0);
                events.addAndGet(response.getEventsCount());
            }));
            for (int j = 0; j < watchersPerStream; j++) {
                stream.onNext(WatchRequest.newBuilder()
                        .setCreateRequest(WatchCall.key(keys.apply(i * watchersPerStream + j)))
                        .build());
            }
        }
        await(created, target, "watchers");
    }

    /** Opens subscriptions to one key each, spread over the connections, and waits until they are synced. */
    void subscribe(int count, IntFunction<String> keys) {
        long target = created.get() + count;
        for (int i = 0; i < count; i++) {
            SubscribeRequest.Builder request = SubscribeRequest.newBuilder();
            request.addRangesBuilder().setKey(ByteString.copyFromUtf8(keys.apply(i)));
            SubscriptionGrpc.newStub(connection(i).channel()).subscribe(request.build(), observer(response -> {
                created.addAndGet(response.hasSynced() ? 1 : 0);
                events.addAndGet(response.getChanges().getEventsCount());
            }));
        }
        await(created, target, "subscriptions");
    }

    long events() {
        return events.get();
    }

    /** Waits until the watchers have received this many events in total. */
    void awaitEvents(long total) {
        await(events, total, "events");
    }

    private ApiClient connection(int stream) {
        return connections.get(stream % connections.size());
    }

    private void await(AtomicLong counter, long target, String what) {
        Await.poll(target + " " + what, TIMEOUT, () -> counter.get() >= target || failure.get() != null);
        assertThat(failure.get()).as("the error of a stream").isNull();
    }

    private <T> StreamObserver<T> observer(Consumer<T> onResponse) {
        return new StreamObserver<>() {
            @Override
            public void onNext(T response) {
                onResponse.accept(response);
            }

            @Override
            public void onError(Throwable error) {
                failure.compareAndSet(null, error);
            }

            @Override
            public void onCompleted() {
                onError(new AssertionError("the stream completed"));
            }
        };
    }

    @Override
    public void close() {
        connections.forEach(ApiClient::close);
    }
}
