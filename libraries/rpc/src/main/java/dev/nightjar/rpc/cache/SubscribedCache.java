/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.rpc.cache;

import dev.nightjar.Bytes;
import dev.nightjar.KeyValue;
import dev.nightjar.LocalCache;
import dev.nightjar.NightjarException;
import dev.nightjar.Subscription;
import dev.nightjar.SubscriptionMessage;
import dev.nightjar.UnavailableException;
import dev.nightjar.WatchListener;
import dev.nightjar.rpc.CallbackThreads;
import java.time.Duration;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.concurrent.Flow;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Function;

/**
 * Implements {@link LocalCache}: a {@link CacheUpdater} writes the {@link CacheContents}, and a {@link ProgressProbe}
 * shortens waits. It occupies a callback thread only while it applies a message or reconnects. Thread-safe.
 */
public final class SubscribedCache implements LocalCache {
    private static final Duration BOOKMARK_INTERVAL = Duration.ofSeconds(1);

    /** A write within the cached ranges usually arrives in this time, which saves starting the probe. */
    private static final long PROBE_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(2);

    private final CacheContents contents;
    private final CacheUpdater updater;
    private final ProgressProbe probe;
    private final NavigableMap<Bytes, KeyValue> map;
    private final Duration requestTimeout;
    private final BooleanSupplier connected;

    private SubscribedCache(
            Function<Subscription, Flow.Publisher<SubscriptionMessage>> source,
            Subscription subscription,
            CallbackThreads callbacks,
            Duration requestTimeout,
            BooleanSupplier connected) {
        this.contents = new CacheContents(callbacks);
        this.updater = new CacheUpdater(source, subscription, contents, callbacks);
        this.probe = new ProgressProbe(source, subscription, contents, callbacks);
        this.map = CacheMap.of(() -> snapshot().entries());
        this.requestTimeout = requestTimeout;
        this.connected = connected;
    }

    /**
     * Implements {@link dev.nightjar.Store#cache}.
     *
     * @param connected false while the member is unresponsive, which an open stream does not show
     */
    public static LocalCache load(
            Function<Subscription, Flow.Publisher<SubscriptionMessage>> source,
            Subscription requested,
            CallbackThreads callbacks,
            Duration requestTimeout,
            BooleanSupplier connected) {
        if (!requested.resumeToken().isEmpty()) {
            throw new IllegalArgumentException("a cache starts empty, so it cannot resume");
        }
        var subscription = new Subscription(requested.ranges(), requested.keysOnly(), false, "", BOOKMARK_INTERVAL);
        var cache = new SubscribedCache(source, subscription, callbacks, requestTimeout, connected);
        cache.updater.start();
        try {
            if (!cache.contents.awaitLoad(
                    cache.updater::maxLoadedEntries, TimeUnit.NANOSECONDS.convert(requestTimeout))) {
                throw new UnavailableException(
                        "loading the cache made no progress within the request timeout of " + requestTimeout,
                        cache.contents.error());
            }
            return cache;
        } catch (NightjarException e) {
            cache.close();
            throw e;
        }
    }

    @Override
    public NavigableMap<Bytes, KeyValue> asMap() {
        return map;
    }

    @Override
    public Snapshot snapshot() {
        return contents.snapshot();
    }

    @Override
    public Snapshot awaitRevision(long revision) {
        return awaitRevision(revision, requestTimeout);
    }

    @Override
    public Snapshot awaitRevision(long revision, Duration timeout) {
        long timeoutNanos = TimeUnit.NANOSECONDS.convert(timeout);
        long delayNanos = Math.min(timeoutNanos, PROBE_DELAY_NANOS);
        if (!contents.await(revision, delayNanos) && !awaitWithProbe(revision, timeoutNanos - delayNanos)) {
            throw new UnavailableException(
                    "the cache is at revision " + revision() + " and did not reach " + revision + " within " + timeout,
                    contents.error());
        }
        return snapshot();
    }

    private boolean awaitWithProbe(long revision, long timeoutNanos) {
        probe.retain(updater.resumeToken());
        try {
            return contents.await(revision, timeoutNanos);
        } finally {
            probe.release();
        }
    }

    @Override
    public WatchListener.Registration addListener(Listener listener) {
        return contents.addListener(Objects.requireNonNull(listener, "listener"));
    }

    @Override
    public State state() {
        State state = contents.state();
        return state == State.CONNECTED && !connected.getAsBoolean() ? State.RECONNECTING : state;
    }

    @Override
    public void close() {
        contents.close();
        updater.stop();
    }

    @Override
    public String toString() {
        Snapshot current = snapshot();
        return "LocalCache[state=" + state() + ", revision=" + current.revision() + ", size="
                + current.entries().size() + "]";
    }
}
