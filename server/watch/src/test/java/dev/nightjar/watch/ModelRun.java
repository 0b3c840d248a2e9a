/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.watch.model.WatchLimits;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/**
 * A deterministic simulation of writers, clients, compactions, omitted changes and restarts, with very small limits.
 * The event loop and the history reader are task queues on one thread, and the seed decides their interleaving.
 */
final class ModelRun {
    static final List<String> KEYS = List.of("a", "a/1", "a/2", "b", "c\\xff", "d");

    private static final int STEPS = 1500;
    private static final int CLIENTS = 3;

    /** Detects an endless loop. If all limits are 1, delivering a long backlog can take over 100,000 tasks. */
    private static final int MAX_TASKS = 1_000_000;

    private final Random random;
    private final Collaborators collaborators;
    private final MemoryStore store;
    private final List<ModelClient> clients = new ArrayList<>();
    private final List<CheckedSink> sinks = new ArrayList<>();
    private ModelServer server;
    private int restarts;

    /** Readers left open by killed servers. The real store unmaps their files when it closes. */
    private int abandonedReaders;

    private int scanCompactions;
    private @Nullable AssertionError violationInScan;

    /** The engine's collaborators. {@link PlantedFaultTest} substitutes faulty ones. */
    record Collaborators(Supplier<MemoryStore> store, Function<MemoryStore, CheckedSink> sink) {
        static final Collaborators CORRECT = new Collaborators(MemoryStore::new, CheckedSink::new);
    }

    /** How often a run exercised each risky path. */
    record Coverage(
            long events,
            long chunks,
            long chunkPreferences,
            long progressCount,
            long cancels,
            long backpressureCount,
            int scans,
            int diskReads,
            int scanCompactions,
            int restarts) {
        Coverage plus(Coverage other) {
            return new Coverage(
                    events + other.events,
                    chunks + other.chunks,
                    chunkPreferences + other.chunkPreferences,
                    progressCount + other.progressCount,
                    cancels + other.cancels,
                    backpressureCount + other.backpressureCount,
                    scans + other.scans,
                    diskReads + other.diskReads,
                    scanCompactions + other.scanCompactions,
                    restarts + other.restarts);
        }

        boolean isComplete() {
            return LongStream.of(
                            events,
                            chunks,
                            chunkPreferences,
                            progressCount,
                            cancels,
                            backpressureCount,
                            scans,
                            diskReads,
                            scanCompactions,
                            restarts)
                    .allMatch(count -> count > 0);
        }
    }

    ModelRun(long seed, Collaborators collaborators) {
        random = new Random(seed);
        this.collaborators = collaborators;
        store = collaborators.store().get();
        server = new ModelServer(random, store);
    }

    /** Runs the random steps, then lets all events be delivered and checks the result. */
    Coverage run() {
        for (int i = 0; i < STEPS; i++) {
            step();
            if (violationInScan != null) {
                throw violationInScan;
            }
            clients.forEach(client -> client.sink().endOfTask());
        }
        finish();
        return new Coverage(
                sinks.stream().mapToLong(sink -> sink.delivered).sum(),
                sinks.stream().mapToLong(sink -> sink.chunks).sum(),
                sinks.stream().mapToLong(sink -> sink.chunkPreferences).sum(),
                sinks.stream().mapToLong(sink -> sink.progressCount).sum(),
                sinks.stream().mapToLong(sink -> sink.cancels).sum(),
                sinks.stream().mapToLong(sink -> sink.backpressureCount).sum(),
                store.scans(),
                store.diskReads(),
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
            case 20 -> sometimes(5, () -> clientOrNew().sink().toggleLowMemory());
            case 21, 22, 23, 24, 25, 26, 27 -> run(server.reader);
            case 28 -> sometimes(3, () -> store.evict(this::runDuringDiskRead));
            case 29 -> sometimes(3, server::evictRetainedHistory);
            default -> runEventLoop();
        }
    }

    /** Lets other reads start and overtake the current one, which would catch a violation as its own failure. */
    private void runDuringDiskRead() {
        try {
            runEventLoop();
            run(server.reader);
        } catch (AssertionError e) {
            violationInScan = e;
        }
    }

    private void runEventLoop() {
        int before = store.diskReads();
        run(server.loop);
        assertThat(store.diskReads()).as("reads from disk on the event loop").isEqualTo(before);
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
        Collections.shuffle(ops, random);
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
            violationInScan = e; // the scan would catch it as a read failure
            throw e;
        }
    }

    /** Compacts, usually at an old revision so that some watchers survive. */
    private void compact() {
        long from = Math.max(1, store.compactedRevision() + 1);
        if (from <= store.publishedRevision()) {
            int span = (int) (store.publishedRevision() - from) + 1;
            long revision = from + random.nextInt(random.nextInt(4) == 0 ? span : 1 + span / 4);
            store.setPreviousMoved(random.nextInt(4) == 0);
            server.watchable.beforeCompaction(revision);
            if (random.nextBoolean()) {
                server.loop.runOne();
            }
            store.compact(revision);
        }
        if (random.nextBoolean()) {
            store.dropCompacted();
        }
    }

    /** Writes changes that bypass the in-memory history, as very large batches do. */
    private void omit() {
        server.history.before(0, () -> {}); // there is only one apply thread, so no burst can interleave
        for (int i = random.nextInt(20); i >= 0; i--) {
            write(false);
        }
        compact();
        server.watchable.append(List.of(Change.gap(store.publishedRevision())));
        server.watchable.wake();
    }

    private ModelClient clientOrNew() {
        if (clients.size() < CLIENTS) {
            connect(List.of());
        }
        return clients.get(random.nextInt(clients.size()));
    }

    private void connect(Collection<CheckedWatch> watches) {
        CheckedSink sink = collaborators.sink().apply(store);
        sinks.add(sink);
        clients.add(new ModelClient(random, store, sink, server.openStream(sink, random.nextInt(4) == 0), watches));
    }

    private void closeOne() {
        if (!clients.isEmpty()) {
            clients.remove(random.nextInt(clients.size())).close();
        }
    }

    /** Kills or stops the server, restarts it on the same store, and reconnects the clients. */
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
        runFor(2 * RetryThrottle.PERIOD_NANOS); // a delayed catch-up can end in a delayed cancellation
        runAll();
        clients.forEach(client -> client.sink().assertComplete());
        server.assertSynced(clients.stream()
                .mapToInt(client -> client.sink().watches().size())
                .sum());
        if (store.compactedRevision() < store.publishedRevision()) {
            server.watchable.beforeCompaction(store.publishedRevision());
            runAll();
            store.compact(store.publishedRevision());
            clients.forEach(client -> client.sink().watches().values().forEach(CheckedWatch::assertResumable));
        }
        clients.forEach(client -> client.assertProgress(this::runAll));
        assertThat(store.openReaders()).as("readers that keep files mapped").isEqualTo(abandonedReaders);
        clients.forEach(client -> client.sink().close());
        server.stop();
    }

    /** Runs all queued tasks, including those delayed by the throttle. */
    private void runAll() {
        runFor(WatchLimits.DEFAULT.maxThrottleDelay().toNanos());
    }

    private void runFor(long nanos) {
        runQueued();
        long left = nanos;
        while (left > 0) {
            left = server.timer.advance(left);
            runQueued();
        }
    }

    private void runQueued() {
        int tasks = 0;
        while (server.runOne()) {
            assertThat(++tasks).as("tasks until all is delivered").isLessThan(MAX_TASKS);
            clients.forEach(client -> client.sink().endOfTask());
        }
    }
}
