/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.embedded;

import dev.nightjar.CompactedException;
import dev.nightjar.NightjarException;
import dev.nightjar.Watch;
import dev.nightjar.WatchBatch;
import dev.nightjar.api.etcdserverpb.WatchGrpc;
import dev.nightjar.api.etcdserverpb.WatchResponse;
import dev.nightjar.core.ApiError;
import dev.nightjar.wire.inprocess.InProcessResponses;
import io.grpc.Status;
import java.util.concurrent.Executor;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The subscription of one watch, on a dedicated in-process stream. Thread-safe.
 *
 * <p>The stream is paused while there is no demand. The watch engine then applies the same backpressure as to a network
 * client that stops reading: the watcher becomes a victim, retains only its next revision, and catches up from history
 * when demand returns.
 */
final class WatchSubscription implements Flow.Subscription {
    private static final Logger LOG = LoggerFactory.getLogger(WatchSubscription.class);

    private final InProcessResponses responses;
    private final Executor callbacks;
    private final AtomicLong demand = new AtomicLong();

    /**
     * Counts unprocessed signals. The thread that increments it from 0 schedules the drain, so drains never overlap.
     */
    private final AtomicInteger pendingSignals = new AtomicInteger(1);

    /** Null once the subscription has ended. */
    private volatile Flow.@Nullable Subscriber<? super WatchBatch> subscriber;

    private volatile @Nullable IllegalArgumentException badRequest;

    /** A dequeued batch that is waiting for demand. Accessed only by the drain. */
    private @Nullable WatchBatch next;

    private WatchSubscription(
            InProcessResponses responses, Flow.Subscriber<? super WatchBatch> subscriber, Executor callbacks) {
        this.responses = responses;
        this.subscriber = subscriber;
        this.callbacks = callbacks;
    }

    /**
     * Creates a watch and waits until it is registered. The subscriber is not called before {@link #start}.
     *
     * @throws NightjarException if the watch is rejected
     */
    static WatchSubscription open(
            Rpc rpc, Watch watch, Flow.Subscriber<? super WatchBatch> subscriber, Executor callbacks) {
        return rpc.authenticated(attempt -> {
            InProcessResponses responses = attempt.start(WatchGrpc.getWatchMethod(), Messages.request(watch));
            WatchResponse created = Rpc.parse(WatchResponse.parser(), attempt.take(responses));
            if (created.getCanceled()) {
                responses.cancel();
                throw error(created);
            }
            responses.setPaused(true);
            return new WatchSubscription(responses, subscriber, callbacks);
        });
    }

    /** Signals that a watch could not be created. */
    static void reject(Flow.Subscriber<?> subscriber, NightjarException error) {
        subscriber.onSubscribe(new Flow.Subscription() {
            @Override
            public void request(long count) {}

            @Override
            public void cancel() {}
        });
        subscriber.onError(error);
    }

    /** Calls {@code onSubscribe} on this thread. All other signals follow it, on callback threads. */
    void start() {
        responses.onChange(this::signal);
        var target = subscriber;
        try {
            if (target != null) {
                target.onSubscribe(this);
            }
        } catch (Throwable e) {
            abandon(e);
        }
        callbacks.execute(this::drain);
    }

    @Override
    public void request(long count) {
        if (count <= 0) {
            badRequest = new IllegalArgumentException("non-positive subscription request (rule 3.9): " + count);
        } else {
            demand.accumulateAndGet(count, (a, b) -> a + b < 0 ? Long.MAX_VALUE : a + b);
        }
        signal();
    }

    @Override
    public void cancel() {
        subscriber = null;
        responses.cancel();
    }

    private void signal() {
        if (subscriber != null && pendingSignals.getAndIncrement() == 0) {
            callbacks.execute(this::drain);
        }
    }

    private void drain() {
        for (int signals = pendingSignals.get(); signals > 0; signals = pendingSignals.addAndGet(-signals)) {
            try {
                deliver();
            } catch (Throwable e) {
                abandon(e);
            }
        }
    }

    /** A subscriber that throws has broken the contract of {@link Flow}, and counts as cancelled. */
    private void abandon(Throwable failure) {
        cancel();
        LOG.error("a watch subscriber threw an exception and was cancelled", failure);
    }

    private void deliver() {
        for (var target = subscriber; target != null; target = subscriber) {
            Status status = responses.status(); // read first: no message arrives after it is set
            WatchBatch batch;
            try {
                batch = peek();
            } catch (NightjarException e) {
                fail(target, e);
                return;
            }
            if (badRequest != null) {
                fail(target, badRequest);
            } else if (batch != null && demand.get() > 0) {
                next = null;
                demand.decrementAndGet();
                responses.setPaused(demand.get() == 0);
                target.onNext(batch);
            } else if (status != null && subscriber != null) {
                fail(target, Errors.of(status));
            } else {
                responses.setPaused(demand.get() == 0);
                return;
            }
        }
    }

    /**
     * Returns the next batch without removing it, or null if there is none yet.
     *
     * @throws NightjarException if the watch cannot continue
     */
    private @Nullable WatchBatch peek() {
        byte[] message = next == null ? responses.poll() : null;
        if (message == null) {
            return next;
        }
        try {
            WatchResponse response = Rpc.parse(WatchResponse.parser(), message);
            if (response.getCanceled()) {
                throw error(response);
            }
            next = Messages.batch(response);
            return next;
        } catch (OutOfMemoryError e) {
            throw new NightjarException("no memory for a batch of " + message.length + " bytes", e);
        }
    }

    private void fail(Flow.Subscriber<?> target, RuntimeException error) {
        cancel();
        target.onError(error);
    }

    private static NightjarException error(WatchResponse canceled) {
        return canceled.getCompactRevision() > 0
                ? new CompactedException(ApiError.COMPACTED.text(), canceled.getCompactRevision())
                : Errors.ofRejectedWatch(canceled.getCancelReason());
    }
}
