/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient.store;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.Event;
import dev.nightjar.Store;
import dev.nightjar.Watch;
import dev.nightjar.WatchBatch;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import java.util.concurrent.LinkedBlockingQueue;

/** A subscriber that records its signals and requests only what the test asks for. */
final class Recorder implements Flow.Subscriber<WatchBatch> {
    final BlockingQueue<WatchBatch> batches = new LinkedBlockingQueue<>();
    final CompletableFuture<Throwable> error = new CompletableFuture<>();
    private final CompletableFuture<Flow.Subscription> subscription = new CompletableFuture<>();

    static Recorder subscribe(Store store, Watch watch) {
        Recorder recorder = new Recorder();
        store.watch(watch).subscribe(recorder);
        assertThat(recorder.subscription).isDone();
        return recorder;
    }

    Recorder request(long count) {
        subscription.join().request(count);
        return this;
    }

    void cancel() {
        subscription.join().cancel();
    }

    /** Takes batches until they hold this many events. */
    List<Event> take(int count) throws InterruptedException {
        List<Event> events = new ArrayList<>();
        while (events.size() < count) {
            events.addAll(batches.take().events());
        }
        return events;
    }

    @Override
    public void onSubscribe(Flow.Subscription started) {
        subscription.complete(started);
    }

    @Override
    public void onNext(WatchBatch batch) {
        batches.add(batch);
    }

    @Override
    public void onError(Throwable failure) {
        error.complete(failure);
    }

    @Override
    public void onComplete() {
        error.completeExceptionally(new AssertionError("a watch completed"));
    }
}
