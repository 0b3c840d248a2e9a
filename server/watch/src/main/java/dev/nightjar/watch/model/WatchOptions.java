/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.model;

import dev.nightjar.mvcc.changes.Change;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The filters and flags of a watcher.
 *
 * <p>To add an event filter, add a component here and test it in {@link #accepts} and {@link #producesSameEvents}.
 * Notification, catch-up and chunked responses all filter through these two methods.
 *
 * @param progressNotify send periodic progress notifications
 * @param noPut drop PUT events
 * @param noDelete drop DELETE events
 * @param prevKv attach the previous key-value to each event
 * @param fragment allow a large response to be split into several messages
 */
public record WatchOptions(boolean progressNotify, boolean noPut, boolean noDelete, boolean prevKv, boolean fragment) {
    /** Bounded by the 32 combinations of the flags. A filter with an argument must not be interned here. */
    private static final Map<WatchOptions, WatchOptions> INTERNED = new ConcurrentHashMap<>();

    /** Returns whether a change in the watched range passes the filters. */
    public boolean accepts(Change change) {
        return change.isDelete() ? !noDelete : !noPut;
    }

    /** Returns whether watchers with these and the other options can share an {@link EventBatch}. */
    public boolean producesSameEvents(WatchOptions other) {
        return noPut == other.noPut && noDelete == other.noDelete && prevKv == other.prevKv;
    }

    /** Returns the canonical instance, so that options take no memory per watcher. */
    public WatchOptions intern() {
        return INTERNED.computeIfAbsent(this, options -> options);
    }
}
