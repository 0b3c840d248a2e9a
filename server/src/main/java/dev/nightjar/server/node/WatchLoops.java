/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node;

import dev.nightjar.core.watch.WatchEnvironment;
import dev.nightjar.core.watch.WatchShard;
import dev.nightjar.core.watch.WatchableStore;
import io.netty.channel.EventLoop;
import java.util.IdentityHashMap;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * The watch shards, each confined to one event loop.
 *
 * <p>A shard's tasks are scheduled as timers, so they run after the event loop's queued responses and ready sockets. A
 * key with many watchers therefore does not delay the writes to it.
 */
final class WatchLoops {
    private final WatchableStore watches;
    private final Executor history;
    private final Consumer<Throwable> failed;
    private final IdentityHashMap<EventLoop, WatchShard> shards = new IdentityHashMap<>();

    /**
     * @param history runs the history scans of unsynced watchers
     * @param failed receives the failure of a shard's task; the member must then stop, because the shard could lose
     *     events silently
     */
    WatchLoops(WatchableStore watches, Executor history, Consumer<Throwable> failed) {
        this.watches = watches;
        this.history = history;
        this.failed = failed;
    }

    /** Creates the shard of an event loop. All shards must be created before the first client connects. */
    void open(EventLoop loop) {
        WatchEnvironment environment = new WatchEnvironment(
                task -> loop.execute(() -> later(loop, task, 0)),
                history,
                (task, delayNanos) -> later(loop, task, delayNanos),
                System::nanoTime,
                new SplittableRandom());
        shards.put(loop, watches.openShard(environment));
    }

    WatchShard of(EventLoop loop) {
        return Objects.requireNonNull(shards.get(loop), "not an event loop of this server");
    }

    private void later(EventLoop loop, Runnable task, long delayNanos) {
        var _ = loop.schedule(() -> runOrFail(task), delayNanos, TimeUnit.NANOSECONDS);
    }

    private void runOrFail(Runnable task) {
        try {
            task.run();
        } catch (RuntimeException | Error e) {
            failed.accept(e);
        }
    }
}
