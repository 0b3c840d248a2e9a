/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.LocalCache;
import dev.nightjar.NightjarException;
import dev.nightjar.Store;
import dev.nightjar.Subscription;
import dev.nightjar.UnavailableException;
import dev.nightjar.WatchListener;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Loads the cache of a {@link TypedMap} in the background, and tries again until that succeeds. An application
 * that is a member of its own cluster has to start before there can be a quorum. Thread-safe.
 */
final class CacheLoader implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(CacheLoader.class);

    private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final Store store;
    private final String prefix;
    private final CompletableFuture<LocalCache> loaded = new CompletableFuture<>();
    private final Signal closed = new Signal();

    /** The current attempt, or the next one. */
    private volatile CompletableFuture<LocalCache> attempt = new CompletableFuture<>();

    /** Confined to the loading thread. */
    private boolean warned;

    private CacheLoader(Store store, String prefix) {
        this.store = Objects.requireNonNull(store, "store");
        this.prefix = prefix;
    }

    static CacheLoader start(Store store, String prefix) {
        CacheLoader loader = new CacheLoader(store, prefix);
        Threads.forApplication("map-loader").newThread(loader::run).start();
        return loader;
    }

    private void run() {
        try {
            while (!tryLoad()) {
                if (closed.await(SystemScheduler.INSTANCE, RETRY_NANOS)) {
                    throw new UnavailableException("the map is closed", null);
                }
            }
        } catch (InterruptedException | RuntimeException | Error e) {
            if (!closed.hasFired() && !store.isClosed()) {
                LOG.error("cannot load the map \"{}\"", prefix, e);
            }
            loaded.completeExceptionally(e);
            attempt.completeExceptionally(e);
        }
    }

    private boolean tryLoad() {
        try {
            LocalCache cache = store.cache(Subscription.prefix(prefix));
            loaded.complete(cache);
            attempt.complete(cache);
            closed.onFire(cache::close);
            return true;
        } catch (NightjarException e) {
            if (store.isClosed()) {
                throw e;
            }
            if (!warned) {
                warned = true;
                LOG.warn("cannot load the map \"{}\" yet, and keeps trying: {}", prefix, e.getMessage());
            }
            CompletableFuture<LocalCache> failed = attempt;
            attempt = new CompletableFuture<>();
            failed.completeExceptionally(e);
            return false;
        }
    }

    /** Returns the cache, or waits for one attempt to load it and throws its error. */
    LocalCache await() {
        try {
            LocalCache cache = attempt.get();
            if (cache.state() == LocalCache.State.FAILED && !store.isClosed()) {
                throw new NightjarException(
                        "the map \"" + prefix
                                + "\" no longer follows the store; correct the cause, which was logged, and open it again",
                        null);
            }
            return cache;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new UnavailableException("interrupted while the map \"" + prefix + "\" was loading", e);
        } catch (ExecutionException e) {
            if (e.getCause() instanceof NightjarException cause && !(cause instanceof UnavailableException)) {
                throw cause;
            }
            String reason = Objects.requireNonNullElse(e.getCause(), e).getMessage();
            throw new UnavailableException("the map \"" + prefix + "\" is not loaded yet: " + reason, e.getCause());
        }
    }

    Optional<LocalCache> ifLoaded() {
        return loaded.isDone() && !loaded.isCompletedExceptionally() ? Optional.of(loaded.join()) : Optional.empty();
    }

    LocalCache.State state() {
        if (closed.hasFired()) {
            return LocalCache.State.CLOSED;
        }
        return ifLoaded()
                .map(LocalCache::state)
                .orElse(loaded.isCompletedExceptionally() ? LocalCache.State.FAILED : LocalCache.State.RECONNECTING);
    }

    /** Adds a listener as soon as the cache is loaded. */
    WatchListener.Registration addListener(LocalCache.Listener listener) {
        if (closed.hasFired()) {
            throw new IllegalStateException("the map is closed");
        }
        Signal removed = new Signal();
        var unused = loaded.thenAccept(cache -> {
            if (!removed.hasFired()) {
                removed.onFire(cache.addListener(listener)::close);
            }
        });
        return removed::fire;
    }

    @Override
    public void close() {
        closed.fire();
    }
}
