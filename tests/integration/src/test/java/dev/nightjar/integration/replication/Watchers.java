/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.replication;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.proto.v1.SubscribeRequest;
import dev.nightjar.proto.v1.SubscriptionGrpc;
import io.grpc.stub.StreamObserver;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Watchers and subscriptions of one key on one connection, which count their events and discard them. Not thread-safe.
 */
final class Watchers implements AutoCloseable {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);

    private final ApiClient client;
    private final String key;
    private final AtomicLong created = new AtomicLong();
    private final AtomicLong events = new AtomicLong();
    private final AtomicReference<@Nullable Throwable> failure = new AtomicReference<>();

    Watchers(String endpoint, String key) {
        client = new ApiClient(endpoint);
        this.key = key;
    }

    /** Creates watchers on one new stream, and waits until they exist. */
    void watch(int count) {
        long target = created.get() + count;
        StreamObserver<WatchRequest> stream = client.watch().watch(observer(response -> {
            created.addAndGet(response.getCreated() && !response.getCanceled() ? 1 : 0);
            events.addAndGet(response.getEventsCount());
        }));
        for (int i = 0; i < count; i++) {
            stream.onNext(WatchRequest.newBuilder()
                    .setCreateRequest(WatchCall.key(key))
                    .build());
        }
        await(created, target, "watchers");
    }

    /** Opens subscriptions, and waits until they are synced. */
    void subscribe(int count) {
        long target = created.get() + count;
        for (int i = 0; i < count; i++) {
            SubscribeRequest.Builder request = SubscribeRequest.newBuilder();
            request.addRangesBuilder().setKey(ByteString.copyFromUtf8(key));
            SubscriptionGrpc.newStub(client.channel()).subscribe(request.build(), observer(response -> {
                created.addAndGet(response.hasSynced() ? 1 : 0);
                events.addAndGet(response.getChanges().getEventsCount());
            }));
        }
        await(created, target, "subscriptions");
    }

    /** Waits until the watchers have received this many events in total. */
    void awaitEvents(long total) {
        await(events, total, "events");
    }

    private void await(AtomicLong counter, long target, String what) {
        Await.until(target + " " + what, TIMEOUT, () -> counter.get() >= target || failure.get() != null);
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
        client.close();
    }
}
