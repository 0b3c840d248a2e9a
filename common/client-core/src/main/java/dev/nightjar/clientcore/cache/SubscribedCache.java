/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.cache;

import dev.nightjar.Bytes;
import dev.nightjar.CompactedException;
import dev.nightjar.Compare;
import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import dev.nightjar.LocalCache;
import dev.nightjar.LocalCache.Snapshot;
import dev.nightjar.NightjarException;
import dev.nightjar.Op;
import dev.nightjar.Result;
import dev.nightjar.Scan;
import dev.nightjar.Store;
import dev.nightjar.Subscription;
import dev.nightjar.SubscriptionMessage;
import dev.nightjar.UnavailableException;
import dev.nightjar.WatchListener;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.clientcore.Selection;
import java.time.Duration;
import java.util.List;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.concurrent.Flow;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.IntStream;

/**
 * Implements {@link LocalCache}: a {@link CacheUpdater} writes the {@link CacheContents}, and a {@link ProgressProbe}
 * shortens waits. It occupies a callback thread only while it applies a message or reconnects. Thread-safe.
 */
public final class SubscribedCache implements LocalCache {
    private static final Duration BOOKMARK_INTERVAL = Duration.ofSeconds(1);

    /** A write within the cached ranges usually arrives in this time, which saves starting the probe. */
    private static final long PROBE_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(2);

    private static final long MIN_READ_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    private final CacheContents contents;
    private final CacheUpdater updater;
    private final ProgressProbe probe;
    private final NavigableMap<Bytes, KeyValue> map;
    private final Subscription subscription;
    private final Rpc rpc;
    private final Store store;

    private SubscribedCache(
            Function<Subscription, Flow.Publisher<SubscriptionMessage>> source,
            Subscription subscription,
            Rpc rpc,
            Store store) {
        this.contents = new CacheContents(rpc.threads());
        this.updater = new CacheUpdater(source, subscription, contents, rpc.threads());
        this.probe = new ProgressProbe(source, subscription, contents, rpc.threads());
        this.map = CacheMap.of(() -> snapshot().entries());
        this.subscription = subscription;
        this.rpc = rpc;
        this.store = store;
    }

    /** Implements {@link Store#cache} for a store, whose requests {@code rpc} sends. */
    public static LocalCache load(
            Function<Subscription, Flow.Publisher<SubscriptionMessage>> source,
            Subscription requested,
            Rpc rpc,
            Store store) {
        if (!requested.resumeToken().isEmpty()) {
            throw new IllegalArgumentException(
                    "a cache starts empty, so its subscription must not have a resume token");
        }
        var subscription = new Subscription(
                requested.ranges(),
                requested.patterns(),
                requested.keysOnly(),
                false,
                "",
                BOOKMARK_INTERVAL,
                requested.times(),
                requested.authors());
        var cache = new SubscribedCache(source, subscription, rpc, store);
        cache.updater.start();
        try {
            if (!cache.contents.awaitLoad(
                    cache.updater::loadProgress,
                    rpc.router()::arrivingBytes,
                    TimeUnit.NANOSECONDS.convert(rpc.timeout()))) {
                throw new UnavailableException(
                        "loading the cache made no progress within the request timeout of " + rpc.timeout(),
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
        return awaitRevision(revision, rpc.timeout());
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
        if (!rpc.router().reportsProgress()) {
            return awaitWithReads(revision, timeoutNanos);
        }
        probe.retain(updater.resumeToken());
        try {
            return contents.await(revision, timeoutNanos);
        } finally {
            probe.release();
        }
    }

    /** Without progress responses, only a read can show that the ranges are unchanged. It is expensive, hence the backoff. */
    private boolean awaitWithReads(long revision, long timeoutNanos) {
        long start = rpc.scheduler().nanoTime();
        long remaining = timeoutNanos;
        while (!contents.await(
                revision, Math.min(remaining, Math.max(MIN_READ_DELAY_NANOS, timeoutNanos - remaining)))) {
            remaining = timeoutNanos - (rpc.scheduler().nanoTime() - start);
            if (remaining <= 0) {
                return false;
            }
            try {
                advanceIfUnchanged(Duration.ofNanos(remaining));
            } catch (UnavailableException e) {
                return false;
            }
        }
        return true;
    }

    /** If no key is newer than the snapshot, and there are as many, then they are the same. */
    private void advanceIfUnchanged(Duration timeout) {
        Snapshot before = snapshot();
        long revision =
                subscription.patterns().isEmpty() ? compareRanges(before, timeout) : compareKeys(before, timeout);
        if (revision != 0) {
            contents.advanceUnlessChanged(before, revision);
        }
    }

    /** Returns the current revision, or 0 if the ranges have changed. */
    private long compareRanges(Snapshot before, Duration timeout) {
        List<KeyRange> ranges = subscription.ranges();
        List<Compare> older = ranges.stream()
                .map(range ->
                        Compare.number(range, Compare.Field.MOD_REVISION, Compare.Relation.LESS, before.revision() + 1))
                .toList();
        List<Op> counts = ranges.stream()
                .<Op>map(range -> Op.range(range).withCountOnly())
                .toList();
        Result.Txn now = store.withTimeout(timeout).txn(new Op.Txn(older, counts, List.of()));
        boolean unchanged = now.succeeded()
                && IntStream.range(0, ranges.size())
                        .allMatch(i -> ((Result.Range) now.results().get(i)).count()
                                == before.range(ranges.get(i)).size());
        return unchanged ? now.revision() : 0;
    }

    /** Like {@link #compareRanges}, but lists the keys, because the server cannot apply a pattern. */
    private long compareKeys(Snapshot before, Duration timeout) {
        long start = rpc.scheduler().nanoTime();
        var selection = new Selection(subscription);
        long revision = 0;
        int count = 0;
        try {
            for (KeyRange range : selection.scope()) {
                Scan scan = store.withTimeout(timeout)
                        .scan(Op.range(range).withKeysOnly().withRevision(revision));
                revision = scan.revision();
                for (KeyValue entry : scan) {
                    boolean selected = selection.contains(entry.key());
                    if ((selected && entry.modRevision() > before.revision())
                            || rpc.scheduler().nanoTime() - start > timeout.toNanos()) {
                        return 0;
                    }
                    count += selected ? 1 : 0;
                }
            }
        } catch (CompactedException e) {
            return 0; // the caller tries again at a later revision
        }
        return count == before.entries().size() ? revision : 0;
    }

    @Override
    public WatchListener.Registration addListener(Listener listener) {
        return contents.addListener(
                Objects.requireNonNull(listener, "listener"), rpc.observers().captureContext());
    }

    @Override
    public State state() {
        State state = contents.state();
        return state == State.CONNECTED && !rpc.router().isConnected() ? State.RECONNECTING : state;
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
