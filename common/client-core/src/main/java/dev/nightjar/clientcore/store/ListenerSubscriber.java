/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.store;

import dev.nightjar.NightjarException;
import dev.nightjar.Watch;
import dev.nightjar.WatchBatch;
import dev.nightjar.WatchListener;
import dev.nightjar.base.Heap;
import dev.nightjar.clientcore.Errors;
import java.util.Objects;
import java.util.concurrent.Flow;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Adapts a listener to a subscriber. Its demand is unbounded; the bounded response queue provides the backpressure. */
final class ListenerSubscriber implements Flow.Subscriber<WatchBatch> {
    private static final Logger LOG = LoggerFactory.getLogger(ListenerSubscriber.class);

    private final Watch watch;
    private final WatchListener listener;
    private Flow.@Nullable Subscription subscription;

    ListenerSubscriber(Watch watch, WatchListener listener) {
        this.watch = watch;
        this.listener = Objects.requireNonNull(listener, "listener");
    }

    @Override
    public void onSubscribe(Flow.Subscription started) {
        subscription = started;
        started.request(Long.MAX_VALUE);
    }

    @Override
    public void onNext(WatchBatch batch) {
        try {
            listener.onEvents(batch);
        } catch (Throwable e) { // other JVM languages throw checked exceptions here
            Heap.awaitSpaceAfter(e);
            // Created first: if that fails, the subscription is still open and reports the error.
            var error = new NightjarException("the listener failed at revision " + batch.revision(), e);
            try {
                Objects.requireNonNull(subscription).cancel();
            } finally {
                onError(error);
            }
        }
    }

    @Override
    public void onError(Throwable error) {
        try {
            if (!Errors.isStopped(error)) {
                LOG.warn("the watch of \"{}\" has ended", watch.range().key(), error);
            }
        } finally {
            listener.onError((NightjarException) error);
        }
    }

    @Override
    public void onComplete() {}
}
