/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

/**
 * Receives the events of one watch. Calls do not overlap, and run on a callback thread that may block and may use the
 * store. A slow listener delays only its own watch.
 */
@FunctionalInterface
public interface WatchListener {
    /** Receives the next batch. If this throws, the watch ends and {@link #onError} is called. */
    void onEvents(WatchBatch batch);

    /**
     * Called at most once, when the watch ends for any reason other than {@link Registration#close}. Does nothing by
     * default; the error is also logged, unless the store was closed.
     *
     * @param error see {@link Store#watch(Watch)}; a plain {@link NightjarException} wraps an exception from
     *     {@link #onEvents}
     */
    default void onError(NightjarException error) {}

    /** The listener of a watch or of a {@link LocalCache}. Thread-safe. */
    interface Registration extends AutoCloseable {
        /** Removes the listener and cancels its watch, if any. Does not wait for a call in progress. Idempotent. */
        @Override
        void close();
    }
}
