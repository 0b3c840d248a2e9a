/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch;

import dev.nightjar.core.mvcc.Change;
import dev.nightjar.core.mvcc.ChangeSource;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Where the apply thread meets the watch engine. The apply thread, which calls everything here but
 * {@link #openShard} and {@link #survey}, does for each batch of commands:
 *
 * <pre>
 *   append(changes)      the events are there for every shard
 *   ...                  the store moves its published revision
 *   wake()               each loop with watchers is told once
 * </pre>
 */
public final class WatchableStore {
    private final ChangeSource source;
    private final WatchLimits limits;
    private final WatchObserver observer;
    private final EventHistory history;
    private final KeyBudget keys;
    private final List<WatchShard> shards = new CopyOnWriteArrayList<>();
    private final AtomicLong streamNumbers = new AtomicLong();

    public WatchableStore(ChangeSource source, WatchLimits limits, WatchObserver observer) {
        this(
                source,
                limits,
                observer,
                new EventHistory(limits.historyBytes(), source.publishedRevision()),
                KeyBudget.ofHeap());
    }

    WatchableStore(
            ChangeSource source, WatchLimits limits, WatchObserver observer, EventHistory history, KeyBudget keys) {
        this.source = source;
        this.limits = limits;
        this.observer = observer;
        this.history = history;
        this.keys = keys;
    }

    /** Makes the shard of one event loop; any thread. */
    public WatchShard openShard(WatchEnvironment environment) {
        WatchShard shard = new WatchShard(environment, source, history, keys, limits, observer, streamNumbers);
        shards.add(shard);
        return shard;
    }

    /** Adds the changes of whole revisions, in order, before they are published. */
    public void append(List<Change> changes) {
        history.append(changes);
    }

    /** Tells the shards that the published revision has moved: one task for each loop with watchers, if none waits. */
    public void wake() {
        shards.forEach(WatchShard::wake);
    }

    /**
     * Tells the shards that a compaction is about to take effect, so that idle watchers learn where they are, and that
     * the others still find what was written before.
     */
    public void compacting(long revision) {
        if (source.compactedRevision() >= revision) {
            throw new IllegalStateException("compaction " + revision + " has taken effect already");
        }

        shards.forEach(shard -> shard.compacting(revision));
    }

    /**
     * Has each loop look at its watchers, in short tasks between its other work; any thread. The result comes on one of
     * the loops, or not at all if one of them has ended.
     *
     * @param most watchers that are listed, those with the largest lag; 0 for figures alone
     */
    public CompletableFuture<WatchSurvey> survey(int most) {
        long published = source.publishedRevision();
        List<CompletableFuture<SurveyPart>> parts =
                shards.stream().map(shard -> shard.survey(published, most)).toList();
        return CompletableFuture.allOf(parts.toArray(CompletableFuture[]::new))
                .thenApply(_ -> new WatchSurvey(
                        published, parts.stream().map(CompletableFuture::join).toList()));
    }
}
