/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.watch;

import dev.nightjar.bench.cluster.Client;
import dev.nightjar.bench.cluster.Cluster;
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

/** The latency of paced puts: alone, beside a watcher that catches up, and beside watchers that do not read. */
public final class SlowWatcherScenario implements Scenario {
    private static final int KEYS = 100;
    private static final int PUTS_PER_SECOND = 500;
    private static final int WARM_UP_CLIENTS = 10;
    private static final int HISTORY_KEYS_PER_TXN = 10;
    private static final int STALLED_CONNECTIONS = 10;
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
        return Duration.ofSeconds(scale.pick(2, 20, 60));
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

    private static WriteTracker tracker(Cluster cluster, String prefix) {
        return WriteTracker.byPrefix(new Dataset(cluster.key(prefix)));
    }

    private static Operation puts(Client writer, WriteTracker writes) {
        return (_, sequence) -> writes.put(writer, sequence % KEYS);
    }
}
