/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import dev.nightjar.watch.model.WatcherState;
import dev.nightjar.watch.stats.WatchStats.StalledStream;
import org.jspecify.annotations.Nullable;

/**
 * Receives watch activity for metrics. Called concurrently from the event loops; must be thread-safe and must not
 * block.
 */
public interface WatchObserver {
    WatchObserver NONE = new WatchObserver() {};

    default void streamOpened() {}

    default void streamClosed() {}

    /** Called on every state transition. A watcher's first and last state is {@link WatcherState#CLOSED}. */
    default void watcherStateChanged(WatcherState from, WatcherState to) {}

    /** Called for each response or chunk with events. */
    default void eventsSent(int events) {}

    /** Called after a catch-up pass with the number of changes that it read. */
    default void catchUpPassCompleted(int changes) {}

    /**
     * Called periodically while a shard has stalled streams, and once when it has none left.
     *
     * @param change the difference in their number since the shard's previous call
     * @param longest the stream that has been stalled longest, or null
     */
    default void streamsStalled(int change, @Nullable StalledStream longest) {}

    /** Called when a stream is ended with an error. */
    default void streamFailed(Throwable cause) {}
}
