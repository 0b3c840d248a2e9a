/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;

/**
 * A read-only, sorted copy of key ranges that stays current. Created by {@link Store#cache}. Thread-safe.
 *
 * <pre>{@code
 * try (LocalCache cache = store.cache(Subscription.prefix("config/"))) {
 *     cache.awaitRevision(store.put("config/color", "green").revision());
 *     Optional<KeyValue> color = cache.get("config/color");
 * }
 * }</pre>
 *
 * <p><b>Consistency.</b> The cache always equals the store at {@link #revision}, which decreases only if the
 * cluster is restored to an earlier state. It moves between revisions atomically, so a reader sees neither a part of a
 * transaction nor a partly loaded state. It follows the store asynchronously: use {@link #awaitRevision(long)} to read
 * a write, and {@link #snapshot} to read several keys at one revision.
 *
 * <p><b>Cost.</b> All entries are held on the heap, and none is evicted. Reads take no lock. A lookup and a change each
 * take logarithmic time.
 *
 * <p><b>Failures.</b> The cache resumes by itself after a transient failure, and reloads if history that it needs has
 * been compacted. Reads never fail: in every {@linkplain #state state} they return the last consistent contents.
 */
public interface LocalCache extends AutoCloseable {
    /** Returns the entry of a key, or an empty optional if it does not exist or is outside the cached ranges. */
    default Optional<KeyValue> get(Bytes key) {
        return snapshot().get(key);
    }

    /** Like {@link #get(Bytes)}, with a key encoded as UTF-8. */
    default Optional<KeyValue> get(String key) {
        return snapshot().get(key);
    }

    /**
     * Returns an unmodifiable view that follows the cache, as do its sub-maps and collection views. Each call and each
     * iterator sees one revision; two calls may see different ones. Unlike with {@link java.util.TreeMap}, a sub-map
     * of a sub-map may have bounds outside those of its parent: it holds the keys that are within both.
     */
    NavigableMap<Bytes, KeyValue> asMap();

    /** Returns the current contents, which later changes do not affect. Takes constant time and copies nothing. */
    Snapshot snapshot();

    /**
     * Returns the revision at which the cache equals the store. The revision also advances with writes outside the
     * cached ranges, within about a second.
     */
    default long revision() {
        return snapshot().revision();
    }

    /**
     * Like {@link #awaitRevision(long, Duration)}, with the {@linkplain Store#withTimeout request
     * timeout}.
     */
    Snapshot awaitRevision(long revision);

    /**
     * Waits until the cache has reached a revision, which may be that of a write outside the cached ranges. Does not
     * wait for listeners, and may be called by one.
     *
     * @return the contents at {@code revision} or later
     * @throws UnavailableException if the timeout elapses, the thread is interrupted, or the cache is closed first
     * @throws NightjarException the cause, if the cache {@linkplain State#FAILED fails} first
     */
    Snapshot awaitRevision(long revision, Duration timeout);

    /**
     * Adds a listener. Its first call has the current contents as {@link Event.Type#PUT} events, and is made even if
     * the cache is empty. Later calls have all subsequent changes, without a gap or a duplicate. Does not wait for the
     * first call.
     *
     * @return a handle that removes the listener
     * @throws IllegalStateException if the cache is closed
     */
    WatchListener.Registration addListener(Listener listener);

    /** Returns whether the cache still follows the store. */
    State state();

    /**
     * Stops following the store, fails the calls that wait for a revision, and removes all listeners. Does not wait for
     * a listener call that is in progress. Idempotent.
     */
    @Override
    void close();

    /** The relation of a cache to its store. */
    enum State {
        /** The cache receives changes. */
        CONNECTED,
        /**
         * The cache may be stale, and tries to resume at least once a second. The member has no leader, is overloaded
         * or cannot be reached.
         */
        RECONNECTING,
        /**
         * The cache no longer changes, because its store was closed ({@link UnavailableException}), permission was
         * revoked ({@link AuthException}), or an internal error occurred. Waiting calls and listeners receive the
         * cause.
         */
        FAILED,
        /** The cache no longer changes, because {@link LocalCache#close} was called. */
        CLOSED
    }

    /**
     * The contents of a cache at one revision. It shares memory with the cache; keeping it retains the entries that
     * have been replaced since.
     *
     * @param revision the revision at which the entries equal the store
     * @param entries the entries by key, in ascending order; immutable
     */
    record Snapshot(long revision, NavigableMap<Bytes, KeyValue> entries) {
        /** Returns the entry of a key, or an empty optional if it does not exist or is outside the cached ranges. */
        public Optional<KeyValue> get(Bytes key) {
            return Optional.ofNullable(entries.get(key));
        }

        /** Like {@link #get(Bytes)}, with a key encoded as UTF-8. */
        public Optional<KeyValue> get(String key) {
            return get(Bytes.of(key));
        }

        /** Returns the entries within a range, such as a {@linkplain KeyRange#prefix(String) prefix}. */
        public NavigableMap<Bytes, KeyValue> range(KeyRange range) {
            if (range.end().isEmpty()) {
                return entries.subMap(range.key(), true, range.key(), true);
            }
            if (range.equals(KeyRange.from(range.key()))) {
                return entries.tailMap(range.key(), true);
            }
            return range.key().compareTo(range.end()) < 0
                    ? entries.subMap(range.key(), true, range.end(), false)
                    : Collections.emptyNavigableMap();
        }
    }

    /**
     * Receives the changes of a cache. Calls do not overlap, and run on a callback thread that may block and may use
     * the store and the cache. A slow listener delays neither the cache nor other listeners.
     *
     * <p>A listener normally receives every event. If the cache has reloaded, or about 16 MiB of events are waiting for
     * the listener, it receives the difference from its previous snapshot instead: one event for each key that differs.
     * A deletion then has the revision of the new snapshot. Such events, and those of the first call, have no
     * {@linkplain Event#time time} and no {@linkplain Event#author author}.
     */
    @FunctionalInterface
    interface Listener {
        /**
         * Receives one or more whole transactions. If this throws, the listener is removed and {@link #onError} is
         * called.
         *
         * @param snapshot the contents after these events; the cache itself may be further ahead
         * @param events the changes between the snapshot of the previous call and this one, in revision order. Each has
         *     the {@linkplain Event#previous entry that it replaces}, if any. Empty only in the first call
         */
        void onChange(Snapshot snapshot, List<Event> events);

        /**
         * Called at most once, as the last call, if the cache {@linkplain State#FAILED fails} or {@link #onChange}
         * throws. Does nothing by default; the error is also logged, unless the store was closed.
         *
         * @param error why the cache failed, or a plain {@link NightjarException} that wraps the exception from
         *     {@link #onChange}
         */
        default void onError(NightjarException error) {}
    }
}
