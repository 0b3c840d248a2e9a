/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.training;

import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchGrpc;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import io.grpc.ManagedChannel;
import io.grpc.stub.StreamObserver;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/** Identical watchers, spread over several channels, with a shared event count. Thread-safe. */
final class FanOutWatchers {
    /** Only guards against a hang: the training may run at a low priority on a busy machine. */
    private static final long TIMEOUT_SECONDS = 300;

    private final CountDownLatch created;
    private long events;
    private @Nullable Throwable failure;

    /** Creates the watchers and blocks until the server has confirmed all of them. */
    FanOutWatchers(List<ManagedChannel> channels, WatchCreateRequest.Builder watch, int watchers)
            throws TimeoutException, InterruptedException {
        created = new CountDownLatch(watchers);
        WatchRequest request = WatchRequest.newBuilder().setCreateRequest(watch).build();
        List<StreamObserver<WatchRequest>> streams = channels.stream()
                .map(channel -> WatchGrpc.newStub(channel).watch(new Counter()))
                .toList();
        for (int i = 0; i < watchers; i++) {
            streams.get(i % streams.size()).onNext(request);
        }
        if (!created.await(TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
            throw new TimeoutException(created.getCount() + " watchers were not created");
        }
    }

    /** Blocks until the watchers have received the given total number of events. */
    synchronized void awaitEvents(long expected) throws TimeoutException, InterruptedException {
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(TIMEOUT_SECONDS);
        while (events < expected) {
            long remaining = TimeUnit.NANOSECONDS.toMillis(end - System.nanoTime());
            if (remaining <= 0 || failure != null) {
                TimeoutException missing =
                        new TimeoutException("the watchers got " + events + " of " + expected + " events");
                missing.initCause(failure);
                throw missing;
            }
            wait(remaining);
        }
    }

    private synchronized void add(int count) {
        events += count;
        notifyAll();
    }

    private synchronized void fail(Throwable cause) {
        failure = cause;
        notifyAll();
    }

    private final class Counter implements StreamObserver<WatchResponse> {
        @Override
        public void onNext(WatchResponse response) {
            if (response.getCreated()) {
                created.countDown();
            }
            if (response.getEventsCount() > 0) {
                add(response.getEventsCount());
            }
        }

        @Override
        public void onError(Throwable cause) {
            fail(cause);
        }

        @Override
        public void onCompleted() {
            fail(new IllegalStateException("the server ended the stream"));
        }
    }
}
