/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.watch;

import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.kv.Dataset;
import dev.nightjar.bench.load.Load;
import dev.nightjar.bench.load.Measurement;
import dev.nightjar.bench.load.Meter;
import dev.nightjar.bench.load.Operation;
import dev.nightjar.bench.result.Metric;
import dev.nightjar.bench.result.Row;
import dev.nightjar.bench.scenario.Scale;
import dev.nightjar.bench.scenario.Scenario;
import dev.nightjar.bench.scenario.Trial;
import java.io.IOException;
import java.time.Duration;
import java.util.Locale;

/**
 * The latency of paced puts: alone, beside a watcher that catches up, beside watchers that do not read, and beside the
 * fan-out of a large revision. Also measures the latency of their watch events on a connection that is saturated by
 * large reads.
 */
public final class SlowWatcherScenario implements Scenario {
    private static final int KEYS = 100;
    private static final int PUTS_PER_SECOND = 500;
    private static final int WARM_UP_CLIENTS = 10;
    private static final int HISTORY_KEYS_PER_TXN = 10;
    private static final int STALLED_CONNECTIONS = 10;
    private static final int LARGE_READERS = 12;
    private static final int LARGE_READ_KEYS = 256;
    private static final int LARGE_READ_VALUE_BYTES = 8 << 10;
    private static final String NAME = "Put at " + PUTS_PER_SECOND + "/s";

    @Override
    public String name() {
        return "slow-watchers";
    }

    @Override
    public String description() {
        return "Put latency alone, beside a watcher that catches up, and beside stalled watchers";
    }

    @Override
    public Duration estimate(Scale scale) {
        return Duration.ofSeconds(scale.pick(3, 27, 67));
    }

    @Override
    public void run(Trial trial) throws IOException, InterruptedException {
        Scale scale = trial.scale();
        Cluster cluster = trial.open(1);
        Client writer = cluster.connect(0);
        WriteTracker history = tracker(cluster, "history/");
        long firstRevision = writer.revision(cluster.key("")) + 1;
        int events = scale.pick(100, 100_000, 500_000);
        history.fill(writer, events, HISTORY_KEYS_PER_TXN);

        Operation put = puts(writer, tracker(cluster, "unwatched/"));
        Load.closedLoop(WARM_UP_CLIENTS, put).runFor(scale.window());
        Load load = Load.paced(PUTS_PER_SECOND, put);
        trial.report(Row.named(NAME + ", alone")
                .measured(Meter.measure(cluster, () -> load.runFor(scale.window())), "puts"));

        try (Meter meter = new Meter(cluster);
                Load.Run run = load.start()) {
            Duration catchUp = catchUpRepeatedly(cluster, history, firstRevision, scale.window());
            trial.report(Row.named(NAME + ", beside a catching-up watcher")
                    .measured(meter.stop(run.stop()), "puts")
                    .headline(Metric.P99_MILLIS));
            trial.report(Row.named(String.format(Locale.ROOT, "Time to catch up on %,d events", events))
                    .figure(catchUp));
        }

        measureBesideStalledWatchers(trial, cluster, writer);
        measureBesideLargeRevision(trial, cluster, load);
        measureEventsBesideLargeReads(trial, cluster, writer);
    }

    /** Starts one watcher after the other, so that one is always catching up, and returns their mean time. */
    private static Duration catchUpRepeatedly(
            Cluster cluster, WriteTracker history, long firstRevision, Duration minimum) throws InterruptedException {
        long start = System.nanoTime();
        int rounds = 0;
        do {
            try (Watchers watcher = new Watchers(cluster, 0, 1, history)) {
                watcher.addFrom(firstRevision);
                watcher.awaitEvents();
            }
            rounds++;
        } while (System.nanoTime() - start < minimum.toNanos());
        return Duration.ofNanos(System.nanoTime() - start).dividedBy(rounds);
    }

    private static void measureBesideStalledWatchers(Trial trial, Cluster cluster, Client writer)
            throws IOException, InterruptedException {
        int count = trial.scale().pick(20, 1_000);
        String stalled = String.format(Locale.ROOT, "%,d stalled watchers", count);
        WriteTracker writes = tracker(cluster, "watched/");
        try (Watchers watchers = new Watchers(cluster, 0, STALLED_CONNECTIONS, writes)) {
            watchers.add(count);
            watchers.pause();
            Load load = Load.paced(PUTS_PER_SECOND, puts(writer, writes));
            load.runFor(trial.scale().window().dividedBy(3)); // fills the flow control windows
            Measurement puts =
                    Meter.measure(cluster, () -> load.runFor(trial.scale().window()));
            trial.report(Row.named(NAME + ", beside " + stalled)
                    .measured(puts, "puts")
                    .headline(Metric.P99_MILLIS));

            try (Meter meter = new Meter(cluster)) {
                watchers.resume();
                Measurement backlog = meter.stop(watchers.awaitEvents().getTotalCount());
                trial.report(Row.named("Backlog of " + stalled).measured(backlog, "events"));
            }
        }
    }

    private static void measureBesideLargeRevision(Trial trial, Cluster cluster, Load puts)
            throws IOException, InterruptedException {
        int keys = trial.scale().pick(100, 10_000);
        try (Client client = cluster.connect(0)) {
            WatchedLease lease = new WatchedLease(client, new Dataset(cluster.key("leased/")), keys);
            try (Meter meter = new Meter(cluster);
                    Load.Run run = puts.start()) {
                Duration delivery = lease.revoke();
                trial.report(Row.named(NAME + ", beside the fan-out of a large revision")
                        .measured(meter.stop(run.stop()), "puts"));
                trial.report(Row.named(String.format(Locale.ROOT, "Time to revoke %,d watched keys", keys))
                        .figure(delivery));
            }
        }
    }

    private static void measureEventsBesideLargeReads(Trial trial, Cluster cluster, Client writer)
            throws IOException, InterruptedException {
        Dataset large = new Dataset(cluster.key("large/"), LARGE_READ_VALUE_BYTES);
        large.fill(writer, 0, LARGE_READ_KEYS);
        WriteTracker writes = tracker(cluster, "small/");
        try (Watchers watcher = new Watchers(cluster, 0, 1, writes)) {
            watcher.add(1);
            Operation read = (_, _) -> large.read(watcher.firstConnection(), 0, LARGE_READ_KEYS);
            try (Load.Run reads = Load.closedLoop(LARGE_READERS, read).start()) {
                Measurement events = Meter.measure(cluster, () -> {
                    Load.paced(PUTS_PER_SECOND, puts(writer, writes))
                            .runFor(trial.scale().window());
                    return watcher.awaitEvents();
                });
                reads.stop();
                trial.report(Row.named("Watch delivery, beside large reads").measured(events, "events"));
            }
        }
    }

    private static WriteTracker tracker(Cluster cluster, String prefix) {
        return WriteTracker.byPrefix(new Dataset(cluster.key(prefix)));
    }

    private static Operation puts(Client writer, WriteTracker writes) {
        return (_, sequence) -> writes.put(writer, sequence % KEYS);
    }
}
