/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.cache;

import dev.nightjar.LocalCache;
import dev.nightjar.Store;
import dev.nightjar.Subscription;
import dev.nightjar.SubscriptionMessage;
import dev.nightjar.UnavailableException;
import dev.nightjar.clientcore.CallbackThreads;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.Rpc;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Connects a cache to a real store through streams that a test can cut, and that send no idle bookmarks. */
final class FaultyLink implements AutoCloseable {
    /** Cuts a stream of the cache in place of each message that matches. */
    volatile Predicate<SubscriptionMessage> cut = message -> false;

    /** While this is set, each new stream of the cache is rejected and counts it down. */
    volatile @Nullable CountDownLatch outage;

    final AtomicInteger resets = new AtomicInteger();

    /** The target of new streams. */
    volatile Store store;

    final CallbackThreads callbacks = new CallbackThreads(Errors.SERVER_STOPPED);

    FaultyLink(Store store) {
        this.store = store;
    }

    LocalCache cache(Subscription subscription) {
        return cache(subscription, Duration.ofMinutes(1));
    }

    LocalCache cache(Subscription subscription, Duration requestTimeout) {
        return SubscribedCache.load(
                this::publisher,
                subscription,
                new Rpc(
                        () -> {
                            throw new AssertionError("the cache has sent a request");
                        },
                        callbacks,
                        requestTimeout),
                store);
    }

    private Flow.Publisher<SubscriptionMessage> publisher(Subscription subscription) {
        boolean probe = subscription.bookmarkInterval().compareTo(Duration.ofSeconds(1)) < 0;
        if (probe) {
            return store.subscribe(subscription);
        }
        CountDownLatch rejected = outage;
        if (rejected != null) {
            rejected.countDown();
            return target -> target.onError(new UnavailableException("the link is down", null));
        }
        return target -> store.subscribe(subscription.withBookmarkInterval(Duration.ofHours(1)))
                .subscribe(new Relay(target));
    }

    @Override
    public void close() {
        callbacks.close();
    }

    private final class Relay implements Flow.Subscriber<SubscriptionMessage> {
        private final Flow.Subscriber<? super SubscriptionMessage> target;
        private final CompletableFuture<Flow.Subscription> upstream = new CompletableFuture<>();

        Relay(Flow.Subscriber<? super SubscriptionMessage> target) {
            this.target = target;
        }

        @Override
        public void onSubscribe(Flow.Subscription started) {
            upstream.complete(started);
            target.onSubscribe(started);
        }

        @Override
        public void onNext(SubscriptionMessage message) {
            if (cut.test(message)) {
                upstream.join().cancel();
                target.onError(new UnavailableException("cut by the test", null));
                return;
            }
            if (message instanceof SubscriptionMessage.Reset) {
                resets.incrementAndGet();
            }
            target.onNext(message);
        }

        @Override
        public void onError(Throwable error) {
            target.onError(error);
        }

        @Override
        public void onComplete() {
            target.onComplete();
        }
    }
}
