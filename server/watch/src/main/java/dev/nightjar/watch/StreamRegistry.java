/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/** The open streams of one shard, and the closed ones whose watchers have yet to be released. */
final class StreamRegistry {
    /** A stream can have millions of watchers, so they are released in batches. */
    private static final int MAX_RELEASES_PER_STEP = 500;

    private final VictimGroup victims;
    private final ProgressSchedule progress;
    private final ShardScheduler scheduler;
    private final WatchObserver observer;
    private final List<StreamState> open = new ArrayList<>();
    private final ArrayDeque<StreamState> closed = new ArrayDeque<>();

    /** The next position to release in the watcher table of the first closed stream. */
    private int reapPosition;

    StreamRegistry(VictimGroup victims, ProgressSchedule progress, ShardScheduler scheduler, WatchObserver observer) {
        this.victims = victims;
        this.progress = progress;
        this.scheduler = scheduler;
        this.observer = observer;
    }

    void add(StreamState stream) {
        stream.setRegistryIndex(open.size());
        open.add(stream);
        observer.streamOpened();
    }

    int size() {
        return open.size();
    }

    /** Returns an open stream by index. Closing a stream moves the last one to its index. */
    StreamState get(int index) {
        return open.get(index);
    }

    /** Returns a copy of the watchers of all open streams. For rare events only, as the work is unbounded. */
    List<Watcher> allWatchers() {
        List<Watcher> all = new ArrayList<>();
        open.forEach(stream -> stream.watchers().forEach(all::add));
        return all;
    }

    /** Closes a stream, unless it is closed already. Its watchers receive nothing from now on. */
    void close(StreamState stream) {
        if (stream.isClosed()) {
            return;
        }
        StreamState last = open.removeLast();
        if (last != stream) {
            open.set(stream.registryIndex(), last);
            last.setRegistryIndex(stream.registryIndex());
        }
        stream.close();
        victims.remove(stream);
        progress.remove(stream);
        observer.streamClosed();
        closed.add(stream);
        scheduler.schedule();
    }

    void closeAll() {
        List.copyOf(open).forEach(this::close);
    }

    /**
     * Passes a bounded number of the watchers of closed streams to {@code release}, and returns whether more remain.
     */
    boolean reapClosed(Consumer<Watcher> release) {
        int budget = MAX_RELEASES_PER_STEP;
        while (budget > 0 && !closed.isEmpty()) {
            StreamState.WatcherTable table = closed.element().watchers();
            if (reapPosition == table.size()) {
                closed.remove();
                reapPosition = 0;
            } else {
                release.accept(table.element(reapPosition++));
            }
            budget--;
        }
        return !closed.isEmpty();
    }
}
