/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.cache;

import dev.nightjar.AuthException;
import dev.nightjar.Bytes;
import dev.nightjar.Event;
import dev.nightjar.KeyValue;
import dev.nightjar.LocalCache;
import dev.nightjar.NightjarException;
import dev.nightjar.Subscription;
import dev.nightjar.SubscriptionMessage;
import dev.nightjar.UnavailableException;
import dev.nightjar.base.Heap;
import dev.nightjar.clientcore.CallbackThreads;
import dev.nightjar.clientcore.Errors;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Flow;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.pcollections.TreePMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Applies a subscription to the contents of a cache, and resumes it after transient failures. Thread-safe.
 *
 * <p>Messages are staged in a persistent map, which shares its unchanged nodes with the published one, and are
 * published at each resume revision.
 */
final class CacheUpdater {
    private static final Logger LOG = LoggerFactory.getLogger(CacheUpdater.class);
    private static final long MIN_BACKOFF_MILLIS = 10;
    private static final long MAX_BACKOFF_MILLIS = 1000;

    private final Function<Subscription, Flow.Publisher<SubscriptionMessage>> source;
    private final Subscription subscription;
    private final CacheContents contents;
    private final CallbackThreads callbacks;
    private final Consumer<Throwable> failToSubscribe = this::failToSubscribe;

    private volatile Flow.@Nullable Subscription stream;
    private volatile int loadProgress;
    private volatile String resumeToken = "";

    // Accessed only by the current stream; the next one starts after its last signal.
    private TreePMap<Bytes, KeyValue> committed = TreePMap.empty();
    private long committedRevision;
    private long backoffMillis = MIN_BACKOFF_MILLIS;

    CacheUpdater(
            Function<Subscription, Flow.Publisher<SubscriptionMessage>> source,
            Subscription subscription,
            CacheContents contents,
            CallbackThreads callbacks) {
        this.source = source;
        this.subscription = subscription;
        this.contents = contents;
        this.callbacks = callbacks;
    }

    /** Subscribes on a callback thread. */
    void start() {
        callbacks.execute(() -> subscribeAfter(0));
    }

    /** Returns the most entries and chunks that any load has staged. A load that keeps starting over does not raise it. */
    int loadProgress() {
        return loadProgress;
    }

    /** Returns the token of the last committed message. */
    String resumeToken() {
        return resumeToken;
    }

    /** Cancels the stream. Terminate the contents first, so that no other one starts. */
    void stop() {
        Flow.Subscription current = stream;
        if (current != null) {
            current.cancel();
        }
    }

    private void subscribeAfter(long delayMillis) {
        try {
            if (callbacks.awaitClose(delayMillis)) {
                fail(Errors.of(callbacks.closedStatus()));
            } else if (!contents.isTerminated()) {
                source.apply(subscription.withResumeToken(resumeToken)).subscribe(new Stream());
            }
        } catch (InterruptedException | RuntimeException | Error e) {
            Heap.awaitSpaceAfter(e);
            Heap.retry(failToSubscribe, e);
        }
    }

    private void failToSubscribe(Throwable cause) {
        fail(new NightjarException("the cache could not subscribe", cause));
    }

    private void retry(NightjarException cause) {
        if (contents.state() == LocalCache.State.CONNECTED && !Errors.isStopped(cause)) {
            LOG.warn("the cache of {} is reconnecting: {}", describe(), cause.getMessage());
        }
        contents.disconnect(cause);
        long delayMillis = backoffMillis;
        backoffMillis = Math.min(2 * backoffMillis, MAX_BACKOFF_MILLIS);
        callbacks.execute(() -> subscribeAfter(delayMillis));
    }

    private void fail(NightjarException cause) {
        boolean thrownToCreator = committedRevision == 0;
        try {
            if (!thrownToCreator && !contents.isTerminated() && !Errors.isStopped(cause)) {
                LOG.warn("the cache of {} has failed at revision {}", describe(), committedRevision, cause);
            }
        } finally {
            contents.fail(cause);
            stop();
        }
    }

    private String describe() {
        String key = (subscription.ranges().isEmpty()
                        ? subscription.patterns().get(0)
                        : subscription.ranges().get(0).key())
                .toString();
        return key.equals("\0") ? "all keys" : '"' + key.replaceAll("\\p{Cntrl}", "?") + '"';
    }

    /** The subscriber of one attempt. What it has staged is discarded with it. */
    private final class Stream implements Flow.Subscriber<SubscriptionMessage> {
        private TreePMap<Bytes, KeyValue> staged = committed;
        private List<Event> stagedEvents = new ArrayList<>();
        private int stagedChunks;
        private boolean reloading;
        private boolean diverged;
        private boolean accepted;

        @Override
        public void onSubscribe(Flow.Subscription started) {
            stream = started;
            if (contents.isTerminated()) {
                started.cancel();
            } else {
                started.request(Long.MAX_VALUE);
            }
        }

        @Override
        public void onNext(SubscriptionMessage message) {
            accepted = true;
            try {
                stage(message);
                message.resumeRevision().ifPresent(revision -> commit(revision, message.resumeToken()));
            } catch (RuntimeException | OutOfMemoryError e) {
                staged = committed;
                stagedEvents.clear();
                Heap.awaitSpaceAfter(e);
                fail(new NightjarException("the cache could not apply a change", e));
            }
        }

        private void stage(SubscriptionMessage message) {
            if (message instanceof SubscriptionMessage.Reset reset) {
                diverged |= reset.reason() == SubscriptionMessage.Reset.Reason.DIVERGED;
                staged = TreePMap.empty();
                stagedEvents.clear();
                stagedChunks = 0;
                reloading = true;
            } else if (message instanceof SubscriptionMessage.SnapshotChunk chunk) {
                chunk.entries().forEach(entry -> staged = staged.plus(entry.key(), entry));
                loadProgress = Math.max(loadProgress, staged.size() + ++stagedChunks);
            } else if (message instanceof SubscriptionMessage.Changes changes) {
                changes.events().forEach(this::stage);
            }
        }

        private void stage(Event event) {
            Optional<KeyValue> previous = Optional.ofNullable(staged.get(event.key()));
            stagedEvents.add(new Event(event.type(), event.entry(), previous, event.time(), event.author()));
            staged = event.type() == Event.Type.PUT
                    ? staged.plus(event.key(), event.entry())
                    : staged.minus(event.key());
        }

        private void commit(long revision, String token) {
            if (revision > committedRevision) { // the opening bookmark of a stream that keeps failing is no progress
                backoffMillis = MIN_BACKOFF_MILLIS;
            }
            TreePMap<Bytes, KeyValue> entries = staged;
            committed = entries;
            committedRevision = revision;
            resumeToken = token;
            var snapshot = new LocalCache.Snapshot(revision, CacheMap.of(() -> entries));
            if (diverged) {
                contents.replace(snapshot);
            } else {
                contents.publish(snapshot, reloading ? null : List.copyOf(stagedEvents));
            }
            stagedEvents = new ArrayList<>();
            reloading = false;
            diverged = false;
        }

        /** An accepted stream may have lost only its token. The next attempt logs in again, or is rejected. */
        @Override
        public void onError(Throwable error) {
            NightjarException cause = (NightjarException) error;
            try {
                if (cause instanceof UnavailableException || (accepted && cause instanceof AuthException)) {
                    retry(cause);
                } else {
                    fail(cause);
                }
            } catch (Error e) {
                Heap.retry(failToSubscribe, e);
            }
        }

        @Override
        public void onComplete() {}
    }
}
