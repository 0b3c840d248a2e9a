/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.embedded;

import dev.nightjar.NightjarException;
import dev.nightjar.common.ElasticExecutor;
import dev.nightjar.common.Heap;
import dev.nightjar.wire.inprocess.InProcessResponses;
import io.grpc.Status;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Delivers the responses of one in-process Watch or Subscribe stream to a {@link Flow.Subscriber}. Thread-safe.
 *
 * <p>The stream is paused while there is no demand. The watch engine then applies the same backpressure as to a network
 * client that stops reading: the watcher becomes a victim, retains only its next revision, and catches up from history
 * when demand returns.
 */
final class StreamSubscription<T> implements Flow.Subscription {
    private static final Logger LOG = LoggerFactory.getLogger(StreamSubscription.class);

    private final InProcessResponses responses;
    private final Function<byte[], T> decoder;
    private final Executor callbacks;
    private final Runnable drain = ElasticExecutor.preallocate(this::drain);
    private final AtomicLong demand = new AtomicLong();

    /**
     * Counts unprocessed signals. The thread that increments it from 0 schedules the drain, so drains never overlap.
     */
    private final AtomicInteger pendingSignals = new AtomicInteger(1);

    /** Null before {@link #start} and once the subscription has ended. */
    private volatile Flow.@Nullable Subscriber<? super T> subscriber;

    private volatile @Nullable IllegalArgumentException badRequest;

    /** A dequeued item that is waiting for demand. Accessed only by the drain. */
    private @Nullable T next;

    /** An error of the JVM that may have lost an item. Accessed only by {@link #start} and the drain. */
    private @Nullable Error deliveryError;

    /**
     * Takes over a stream that the server has accepted. The subscriber is not called before {@link #start}.
     *
     * @param first an item that has already been taken from the stream, or null
     * @param decoder converts a response, or throws {@link NightjarException} if it ends the stream
     */
    StreamSubscription(
            InProcessResponses responses, @Nullable T first, Function<byte[], T> decoder, Executor callbacks) {
        this.responses = responses;
        this.next = first;
        this.decoder = decoder;
        this.callbacks = callbacks;
        responses.setPaused(true);
    }

    /** Returns a cold publisher that opens a stream for each subscriber, and signals a rejection as an error. */
    static <T> Flow.Publisher<T> publisher(Supplier<StreamSubscription<T>> opener) {
        return subscriber -> {
            Objects.requireNonNull(subscriber, "subscriber");
            StreamSubscription<T> subscription;
            try {
                subscription = opener.get();
            } catch (NightjarException e) {
                reject(subscriber, e);
                return;
            }
            subscription.start(subscriber);
        };
    }

    private static void reject(Flow.Subscriber<?> subscriber, NightjarException error) {
        subscriber.onSubscribe(new Flow.Subscription() {
            @Override
            public void request(long count) {}

            @Override
            public void cancel() {}
        });
        subscriber.onError(error);
    }

    /** Calls {@code onSubscribe} on this thread. All other signals follow it, on callback threads. */
    void start(Flow.Subscriber<? super T> target) {
        subscriber = target;
        responses.onChange(this::signal);
        try {
            target.onSubscribe(this);
        } catch (VirtualMachineError | LinkageError e) {
            deliveryError = e;
        } catch (Throwable e) {
            abandon(e);
        }
        callbacks.execute(drain);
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
            callbacks.execute(drain);
        }
    }

    private void drain() {
        for (int signals = pendingSignals.get(); signals > 0; signals = pendingSignals.addAndGet(-signals)) {
            try {
                deliver();
            } catch (VirtualMachineError | LinkageError e) {
                if (subscriber != null && (Heap.awaitSpaceAfter(e) || deliveryError == null)) {
                    deliveryError = e;
                    pendingSignals.incrementAndGet(); // the next round tells the subscriber
                } else {
                    abandon(e);
                }
            } catch (Throwable e) {
                abandon(e);
            }
        }
    }

    /** A subscriber that throws has broken the contract of {@link Flow}, and counts as cancelled. */
    private void abandon(Throwable failure) {
        cancel();
        LOG.error("a subscriber threw an exception and was cancelled", failure);
    }

    private void deliver() {
        for (var target = subscriber; target != null; target = subscriber) {
            Status status = responses.status(); // read first: no message arrives after it is set
            T item;
            try {
                item = peek();
            } catch (NightjarException e) {
                fail(target, e);
                return;
            }
            if (badRequest != null) {
                fail(target, badRequest);
            } else if (item != null && demand.get() > 0) {
                next = null;
                demand.decrementAndGet();
                responses.setPaused(demand.get() == 0);
                target.onNext(item);
            } else if (status != null && subscriber != null) {
                fail(target, Errors.of(status));
            } else {
                responses.setPaused(demand.get() == 0);
                return;
            }
        }
    }

    /**
     * Returns the next item without removing it, or null if there is none yet.
     *
     * @throws NightjarException if the stream cannot continue
     */
    private @Nullable T peek() {
        if (deliveryError != null) {
            throw new NightjarException("a response could not be delivered: " + deliveryError, deliveryError);
        }
        byte[] message = next == null ? responses.poll() : null;
        if (message == null) {
            return next;
        }
        next = decoder.apply(message);
        return next;
    }

    private void fail(Flow.Subscriber<?> target, RuntimeException error) {
        try {
            cancel();
        } finally {
            target.onError(error);
        }
    }
}
