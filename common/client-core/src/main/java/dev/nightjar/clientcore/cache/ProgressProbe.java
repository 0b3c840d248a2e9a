/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.cache;

import dev.nightjar.Event;
import dev.nightjar.Subscription;
import dev.nightjar.SubscriptionMessage;
import java.time.Duration;
import java.util.concurrent.Executor;
import java.util.concurrent.Flow;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Advances the revision of a cache past writes outside its ranges, while threads are waiting for it. Thread-safe.
 *
 * <p>Only a bookmark reports such writes. Frequent bookmarks would cost CPU time on an idle cache, so the waiting
 * threads share a second subscription that has them. It never changes the entries: it shows that the ranges
 * are unchanged since their last event. If it fails or is reset, the cache's own bookmarks end the wait.
 */
final class ProgressProbe {
    private static final Logger LOG = LoggerFactory.getLogger(ProgressProbe.class);
    private static final Duration BOOKMARK_INTERVAL = Duration.ofMillis(10);

    private final Function<Subscription, Flow.Publisher<SubscriptionMessage>> source;
    private final Subscription subscription;
    private final CacheContents contents;
    private final Executor callbacks;

    // Guarded by this.
    private int waiters;
    private @Nullable Stream stream;

    ProgressProbe(
            Function<Subscription, Flow.Publisher<SubscriptionMessage>> source,
            Subscription subscription,
            CacheContents contents,
            Executor callbacks) {
        this.source = source;
        this.subscription = subscription.withBookmarkInterval(BOOKMARK_INTERVAL);
        this.contents = contents;
        this.callbacks = callbacks;
    }

    /** Adds a waiter, and resumes at the token on a callback thread unless a stream is open. */
    synchronized void retain(String resumeToken) {
        waiters++;
        if (stream == null || stream.ended) {
            Stream next = new Stream();
            stream = next;
            callbacks.execute(() ->
                    source.apply(subscription.withResumeToken(resumeToken)).subscribe(next));
        }
    }

    /** Removes a waiter. The last one cancels the stream. */
    synchronized void release() {
        if (--waiters == 0 && stream != null) {
            stream.cancel();
        }
    }

    private final class Stream implements Flow.Subscriber<SubscriptionMessage> {
        private volatile boolean ended;
        private volatile Flow.@Nullable Subscription upstream;

        /** The revision of the last event or of the opening bookmark; 0 before that. */
        private long unchangedSince;

        void cancel() {
            ended = true;
            Flow.Subscription current = upstream;
            if (current != null) {
                current.cancel();
            }
        }

        @Override
        public void onSubscribe(Flow.Subscription started) {
            upstream = started;
            if (ended) {
                started.cancel();
            } else {
                started.request(Long.MAX_VALUE);
            }
        }

        @Override
        public void onNext(SubscriptionMessage message) {
            if (message instanceof SubscriptionMessage.Reset) {
                cancel();
            } else if (message instanceof SubscriptionMessage.Changes changes) {
                for (Event event : changes.events()) {
                    unchangedSince = event.revision();
                }
            } else if (unchangedSince == 0) {
                unchangedSince = message.resumeRevision().orElse(0);
            }
            message.resumeRevision().ifPresent(revision -> contents.advance(unchangedSince, revision));
        }

        @Override
        public void onError(Throwable error) {
            ended = true;
            LOG.debug("the progress probe of a cache has ended", error);
        }

        @Override
        public void onComplete() {}
    }
}
