/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.store;

import dev.nightjar.NightjarException;
import dev.nightjar.base.Heap;
import java.util.Objects;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Delivers the items of a watch or a subscription to a {@link Flow.Subscriber}. Thread-safe.
 *
 * <p>The source is not read while there is no demand. The server then applies backpressure: the watcher becomes a
 * victim, retains only its next revision, and catches up from history when demand returns.
 */
final class StreamSubscription<T> implements Flow.Subscription {
    private static final Logger LOG = LoggerFactory.getLogger(StreamSubscription.class);

    private final Source<T> source;
    private final Runnable scheduleDrain;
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

    private long delivered;

    /** An error of the JVM that may have lost an item. Accessed only by {@link #start} and the drain. */
    private @Nullable Error deliveryError;

    /** Takes over a stream that the server has accepted. The subscriber is not called before {@link #start}. */
    StreamSubscription(Source<T> source, Function<BooleanSupplier, Runnable> callbacks) {
        this.source = source;
        scheduleDrain = callbacks.apply(this::drain);
        source.setPaused(true);
    }

    /** Returns a cold publisher that opens a stream for each subscriber, and signals a rejection as an error. */
    static <T> Flow.Publisher<T> publisher(Supplier<Source<T>> opener, Function<BooleanSupplier, Runnable> callbacks) {
        return subscriber -> {
            Objects.requireNonNull(subscriber, "subscriber");
            StreamSubscription<T> subscription;
            try {
                subscription = new StreamSubscription<>(opener.get(), callbacks);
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
        source.onChange(this::signal);
        try {
            target.onSubscribe(this);
        } catch (VirtualMachineError | LinkageError e) {
            deliveryError = e;
        } catch (Throwable e) {
            abandon(e);
        }
        scheduleDrain.run();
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
        source.close();
    }

    private void signal() {
        if (subscriber != null && pendingSignals.getAndIncrement() == 0) {
            scheduleDrain.run();
        }
    }

    /** Returns whether an item was delivered. */
    private boolean drain() {
        long before = delivered;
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
        return delivered != before;
    }

    /** A subscriber that throws has broken the contract of {@link Flow}, and counts as cancelled. */
    private void abandon(Throwable failure) {
        cancel();
        LOG.error("a subscriber threw an exception and was cancelled", failure);
    }

    private void deliver() {
        for (var target = subscriber; target != null; target = subscriber) {
            T item;
            try {
                item = peek();
                if (item != null && demand.get() == 0) {
                    source.checkOpen();
                }
            } catch (NightjarException e) {
                fail(target, e);
                return;
            } catch (RuntimeException e) {
                fail(target, new NightjarException("a response could not be read: " + e, e));
                return;
            }
            if (badRequest != null) {
                fail(target, badRequest);
            } else if (item != null && demand.get() > 0 && subscriber != null) {
                next = null;
                delivered++;
                demand.decrementAndGet();
                source.setPaused(demand.get() == 0);
                target.onNext(item);
            } else {
                source.setPaused(demand.get() == 0);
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
        if (next == null) {
            next = source.poll();
        }
        return next;
    }

    private void fail(Flow.Subscriber<?> target, RuntimeException error) {
        if (subscriber == null) {
            return; // the error is the result of a cancellation
        }
        try {
            cancel();
        } finally {
            target.onError(error);
        }
    }
}
