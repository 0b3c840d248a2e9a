/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.core.mvcc.Change;
import dev.nightjar.core.watch.model.WatchLimits;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Random;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/**
 * Random writers, clients, compactions, changes that are not listed, and restarts against the engine with small limits.
 * Everything runs in one thread: the loop and the reader are queues, and the seed says whose task is next. So a seed is
 * all that is needed to see the same again.
 */
final class ModelRun {
    static final List<String> KEYS = List.of("a", "a/1", "a/2", "b", "c\\xff", "d");

    private static final int STEPS = 1500;
    private static final int CLIENTS = 3;

    private final Random random;
    private final Parts parts;
    private final MemoryStore store;
    private final List<ModelClient> clients = new ArrayList<>();
    private final List<CheckedSink> sinks = new ArrayList<>();
    private ModelServer server;
    private int restarts;

    /** Left open by servers that have stopped, which the store unmaps when it closes. */
    private int abandonedReaders;

    private int scanCompactions;
    private @Nullable AssertionError foundInScan;

    /** What stands around the engine; a test of the checker puts something faulty there. */
    record Parts(Supplier<MemoryStore> store, Function<MemoryStore, CheckedSink> sink) {
        static final Parts SOUND = new Parts(MemoryStore::new, CheckedSink::new);
    }

    /** How often a run came to the places where faults are likely. */
    record Figures(
            long events,
            long longParts,
            long savings,
            long bookmarks,
            long cancels,
            long refusals,
            int scans,
            int scanCompactions,
            int restarts) {
        Figures plus(Figures other) {
            return new Figures(
                    events + other.events,
                    longParts + other.longParts,
                    savings + other.savings,
                    bookmarks + other.bookmarks,
                    cancels + other.cancels,
                    refusals + other.refusals,
                    scans + other.scans,
                    scanCompactions + other.scanCompactions,
                    restarts + other.restarts);
        }

        boolean arePositive() {
            return LongStream.of(
                            events, longParts, savings, bookmarks, cancels, refusals, scans, scanCompactions, restarts)
                    .allMatch(count -> count > 0);
        }
    }

    ModelRun(long seed, Parts parts) {
        random = new Random(seed);
        this.parts = parts;
        store = parts.store().get();
        server = new ModelServer(random, store);
    }

    /** Runs to the end, in which everything is delivered. */
    Figures run() {
        for (int i = 0; i < STEPS; i++) {
            step();
            if (foundInScan != null) {
                throw foundInScan;
            }
            clients.forEach(client -> client.sink().endOfTask());
        }
        finish();
        return new Figures(
                sinks.stream().mapToLong(sink -> sink.delivered).sum(),
                sinks.stream().mapToLong(sink -> sink.longParts).sum(),
                sinks.stream().mapToLong(sink -> sink.savings).sum(),
                sinks.stream().mapToLong(sink -> sink.bookmarks).sum(),
                sinks.stream().mapToLong(sink -> sink.cancels).sum(),
                sinks.stream().mapToLong(sink -> sink.refusals).sum(),
                store.scans(),
                scanCompactions,
                restarts);
    }

    private void step() {
        switch (random.nextInt(40)) {
            case 0, 1, 2, 3, 4, 5, 6, 7 -> write(true);
            case 8 -> sometimes(3, this::compactNowOrInScan);
            case 9 -> clientOrNew().create();
            case 10 -> sometimes(3, () -> clientOrNew().cancel());
            case 11 -> clientOrNew().requestProgress();
            case 12, 13, 14 -> clientOrNew().read();
            case 15 ->
                server.timer.advance(Duration.ofMillis(1 + random.nextInt(10)).toNanos());
            case 16 -> sometimes(20, this::closeOne);
            case 17 -> sometimes(20, this::omit);
            case 18 -> server.history.before(1 + random.nextInt(10), this::burst);
            case 19 -> sometimes(20, this::restart);
            case 20 -> sometimes(5, () -> clientOrNew().sink().memoryTurns());
            case 21, 22, 23, 24, 25, 26, 27 -> run(server.reader);
            default -> run(server.loop);
        }
    }

    private void run(TaskQueue tasks) {
        for (int i = random.nextInt(4); i >= 0; i--) {
            tasks.runOne();
        }
    }

    private void sometimes(int oneOf, Runnable action) {
        if (random.nextInt(oneOf) == 0) {
            action.run();
        }
    }

    private void write(boolean listed) {
        List<MemoryStore.Op> ops = new ArrayList<>();
        int rarity = 1 + random.nextInt(KEYS.size());
        for (String key : KEYS) {
            if (random.nextInt(rarity) == 0) {
                String value = random.nextInt(3) == 0 ? null : "x".repeat(random.nextInt(30));
                ops.add(new MemoryStore.Op(key, value));
            }
        }
        List<Change> changes = store.write(ops);
        if (!changes.isEmpty()) {
            if (listed) {
                server.watchable.append(changes);
            }
            store.publish();
            if (listed) {
                server.watchable.wake();
            }
        }
    }

    private void burst() {
        for (int i = random.nextInt(10); i >= 0; i--) {
            write(true);
        }
    }

    private void compactNowOrInScan() {
        if (random.nextInt(4) == 0) {
            store.duringScan(this::compactInScan);
        } else {
            compact();
        }
    }

    private void compactInScan() {
        scanCompactions++;
        try {
            compact();
        } catch (AssertionError e) {
            foundInScan = e; // the scan takes it for a failure of its own
            throw e;
        }
    }

    /** Mostly of what is old, so that some watchers live on. */
    private void compact() {
        long from = Math.max(1, store.compactedRevision() + 1);
        if (from <= store.publishedRevision()) {
            int most = (int) (store.publishedRevision() - from) + 1;
            long revision = from + random.nextInt(random.nextInt(4) == 0 ? most : 1 + most / 4);
            server.watchable.compacting(revision);
            if (random.nextBoolean()) {
                server.loop.runOne();
            }
            store.compact(revision);
        }
        if (random.nextBoolean()) {
            store.dropCompacted();
        }
    }

    /** Changes that the apply thread does not list, as they are too many. */
    private void omit() {
        server.history.before(0, () -> {}); // the apply thread, busy here, is the one that would write
        for (int i = random.nextInt(20); i >= 0; i--) {
            write(false);
        }
        compact();
        server.watchable.append(List.of(Change.omission(store.publishedRevision())));
        server.watchable.wake();
    }

    private ModelClient clientOrNew() {
        if (clients.size() < CLIENTS) {
            connect(List.of());
        }
        return clients.get(random.nextInt(clients.size()));
    }

    private void connect(Collection<CheckedWatch> watches) {
        CheckedSink sink = parts.sink().apply(store);
        sinks.add(sink);
        clients.add(new ModelClient(random, store, sink, server.openStream(sink), watches));
    }

    private void closeOne() {
        if (!clients.isEmpty()) {
            clients.remove(random.nextInt(clients.size())).close();
        }
    }

    /** The server is killed or stopped; the store stays, and the clients come back. */
    private void restart() {
        restarts++;
        List<ModelClient> before = List.copyOf(clients);
        clients.clear();
        before.forEach(client -> client.sink().close());
        if (random.nextBoolean()) {
            server.stop();
        }
        abandonedReaders = store.openReaders();
        server = new ModelServer(random, store);
        before.forEach(client -> connect(client.sink().watches().values()));
    }

    private void finish() {
        clients.forEach(ModelClient::readAll);
        runAll();
        clients.forEach(client -> client.sink().assertComplete());
        server.assertSynced(clients.stream()
                .mapToInt(client -> client.sink().watches().size())
                .sum());
        if (store.compactedRevision() < store.publishedRevision()) {
            server.watchable.compacting(store.publishedRevision());
            runAll();
            store.compact(store.publishedRevision());
            clients.forEach(client -> client.sink().watches().values().forEach(CheckedWatch::assertResumable));
        }
        clients.forEach(client -> client.assertProgress(this::runAll));
        assertThat(store.openReaders()).as("readers that keep files mapped").isEqualTo(abandonedReaders);
        clients.forEach(client -> client.sink().close());
        server.stop();
    }

    /** Whatever is queued, and what follows a rest of the shard. */
    private void runAll() {
        runQueued();
        long left = WatchLimits.DEFAULT.maxThrottleDelay().toNanos();
        while (left > 0) {
            left = server.timer.advance(left);
            runQueued();
        }
    }

    private void runQueued() {
        int tasks = 0;
        while (server.runOne()) {
            assertThat(++tasks).as("tasks until all is delivered").isLessThan(100_000);
            clients.forEach(client -> client.sink().endOfTask());
        }
    }
}
