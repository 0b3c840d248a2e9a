/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import dev.nightjar.base.TaskRunner;
import dev.nightjar.replication.admission.RetentionLimiter;
import dev.nightjar.watch.WatchEnvironment;
import dev.nightjar.watch.WatchShard;
import dev.nightjar.watch.WatchableStore;
import dev.nightjar.watch.stats.WatchStats;
import io.netty.channel.EventLoop;
import java.time.Duration;
import java.util.IdentityHashMap;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * The watch shards, each confined to one event loop.
 *
 * <p>A shard's tasks are scheduled as timers, so they run after the event loop's queued responses and ready sockets. A
 * key with many watchers therefore does not delay the writes to it.
 */
public final class WatchShards {
    private static final Duration STATS_TIMEOUT = Duration.ofSeconds(30);
    private static final RetentionLimiter.Client LAGGING_WATCHERS =
            new RetentionLimiter.Client("lagging watchers", "", "etcdserverpb.Watch/Watch");

    private final WatchableStore watches;
    private final Executor history;
    private final TaskRunner tasks;
    private final RetentionLimiter retentionLimiter;
    private final Consumer<Throwable> onFailure;
    private final IdentityHashMap<EventLoop, WatchShard> shards = new IdentityHashMap<>();

    /**
     * @param history runs the history scans of unsynced watchers
     * @param onFailure receives the failure of a shard's task; the member must then stop, because the shard could lose
     *     events silently
     */
    WatchShards(
            WatchableStore watches,
            Executor history,
            TaskRunner tasks,
            RetentionLimiter retentionLimiter,
            Consumer<Throwable> onFailure) {
        this.watches = watches;
        this.history = history;
        this.tasks = tasks;
        this.retentionLimiter = retentionLimiter;
        this.onFailure = onFailure;
    }

    /** Creates the shard of an event loop. All shards must be created before the first client connects. */
    void open(EventLoop eventLoop) {
        WatchEnvironment environment = new WatchEnvironment(
                task -> eventLoop.execute(() -> schedule(eventLoop, task, 0)),
                history,
                (task, delayNanos) -> schedule(eventLoop, task, delayNanos),
                System::nanoTime,
                new SplittableRandom());
        WatchShard shard = watches.openShard(environment);
        shards.put(eventLoop, shard);
        limitRetention(eventLoop, shard);
    }

    private void limitRetention(EventLoop eventLoop, WatchShard shard) {
        var _ = retentionLimiter.register(eventLoop, () -> LAGGING_WATCHERS, shard::retention, () -> {
            shard.evictRetainedHistory();
            limitRetention(eventLoop, shard);
        });
    }

    /** Returns the shard that is confined to the given event loop. */
    public WatchShard get(EventLoop eventLoop) {
        return Objects.requireNonNull(shards.get(eventLoop), "not an event loop of this server");
    }

    /** See {@link WatchableStore#collectStats}. */
    public CompletableFuture<WatchStats> stats(int maxWatchers) {
        return tasks.orTimeout(watches.collectStats(maxWatchers), STATS_TIMEOUT);
    }

    private void schedule(EventLoop eventLoop, Runnable task, long delayNanos) {
        var _ = eventLoop.schedule(() -> runOrFail(task), delayNanos, TimeUnit.NANOSECONDS);
    }

    private void runOrFail(Runnable task) {
        try {
            task.run();
        } catch (RuntimeException | Error e) {
            onFailure.accept(e);
        }
    }
}
