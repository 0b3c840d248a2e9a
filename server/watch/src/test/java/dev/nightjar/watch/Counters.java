/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import dev.nightjar.watch.model.WatcherState;
import dev.nightjar.watch.stats.WatchStats.StalledStream;
import java.util.EnumMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Records the observer calls of one shard. */
final class Counters implements WatchObserver {
    private final Map<WatcherState, Integer> watchers = new EnumMap<>(WatcherState.class);
    int streams;
    long events;
    int scans;
    int failures;
    int stalled;

    @Nullable
    StalledStream longestStalled;

    int watchers(WatcherState state) {
        return watchers.getOrDefault(state, 0);
    }

    /** Returns "synced/unsynced/victims". */
    String states() {
        return watchers(WatcherState.SYNCED)
                + "/" + watchers(WatcherState.UNSYNCED)
                + "/" + watchers(WatcherState.VICTIM);
    }

    @Override
    public void streamOpened() {
        streams++;
    }

    @Override
    public void streamClosed() {
        streams--;
    }

    @Override
    public void watcherStateChanged(WatcherState from, WatcherState to) {
        watchers.merge(from, -1, Integer::sum);
        watchers.merge(to, 1, Integer::sum);
    }

    @Override
    public void eventsSent(int sent) {
        events += sent;
    }

    @Override
    public void catchUpPassCompleted(int changes) {
        scans++;
    }

    @Override
    public void streamsStalled(int change, @Nullable StalledStream longest) {
        stalled += change;
        longestStalled = longest;
    }

    @Override
    public void streamFailed(Throwable cause) {
        failures++;
    }
}
