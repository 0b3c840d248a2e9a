/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.watch.model.WatchLimits;
import java.time.Duration;
import java.util.Random;

/** One incarnation of the server in a {@link ModelRun}: the engine and its task queues. */
final class ModelServer {
    final TaskQueue loop = new TaskQueue();
    final TaskQueue reader = new TaskQueue();
    final ManualTimer timer = new ManualTimer(loop);
    final InterceptingHistory history;
    final WatchableStore watchable;
    private final Counters counters = new Counters();
    private final WatchShard shard;
    private final boolean queuesEverything;

    ModelServer(Random random, MemoryStore store) {
        WatchLimits limits = limits(random);
        queuesEverything = limits.stream().queuedResponses() == Short.MAX_VALUE;
        long trimmedBytes = random.nextBoolean() ? 0 : random.nextLong(limits.historyBytes());
        history = new InterceptingHistory(limits.historyBytes(), trimmedBytes, store.publishedRevision());
        watchable = new WatchableStore(store, limits, counters, history);
        shard = watchable.openShard(new WatchEnvironment(loop, reader, timer, timer::now, random));
    }

    /** Returns small random limits. Sometimes all are 1, so that every change and response takes its own task. */
    private static WatchLimits limits(Random random) {
        SmallLimits small = new SmallLimits(random, random.nextInt(8) == 0);
        int queuedResponses = random.nextBoolean() ? Short.MAX_VALUE : random.nextInt(8);
        return new WatchLimits(
                1 + random.nextInt(5000),
                new WatchLimits.Dispatch(small.upTo(10), small.upTo(200), small.upTo(5)),
                new WatchLimits.CatchUp(small.upTo(10), small.upTo(200), small.upTo(5), random.nextInt(6)),
                new WatchLimits.Revision(small.upTo(2000), small.upTo(3000), small.upTo(80), small.upTo(4)),
                new WatchLimits.Stream(small.upTo(200), small.upTo(120), small.upTo(10), queuedResponses),
                Duration.ofMillis(10),
                WatchLimits.DEFAULT.maxThrottleDelay());
    }

    private record SmallLimits(Random random, boolean always) {
        int upTo(int max) {
            return always || random.nextInt(5) == 0 ? 1 : 1 + random.nextInt(max);
        }
    }

    WatchStream openStream(CheckedSink sink, boolean batching) {
        sink.setShape(batching, queuesEverything && !batching);
        return shard.openStream(sink, WatcherMemory.UNMETERED);
    }

    void evictRetainedHistory() {
        shard.evictRetainedHistory();
    }

    /** Runs one task, preferring the event loop. Returns false if there is none. */
    boolean runOne() {
        return loop.runOne() || reader.runOne();
    }

    /** Asserts the number of watchers, and that all are synced. */
    void assertSynced(int watchers) {
        assertThat(counters.states()).isEqualTo(watchers + "/0/0");
    }

    /** Shuts down cleanly and checks that the remaining tasks have no effect. */
    void stop() {
        shard.close();
        while (runOne()) {
            assertSynced(0);
        }
        assertSynced(0);
        assertThat(counters.streams).isZero();
    }
}
