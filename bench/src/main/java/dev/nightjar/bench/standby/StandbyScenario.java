/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.standby;

import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.kv.Dataset;
import dev.nightjar.bench.load.Load;
import dev.nightjar.bench.load.Measurement;
import dev.nightjar.bench.load.Meter;
import dev.nightjar.bench.scenario.Scale;
import dev.nightjar.bench.scenario.Scenario;
import dev.nightjar.bench.scenario.Trial;
import dev.nightjar.bench.watch.Watchers;
import dev.nightjar.bench.watch.WriteTracker;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.io.IOException;
import java.time.Duration;
import java.util.function.LongConsumer;
import org.HdrHistogram.Histogram;

/** Saturates a new source with puts three times: alone, with a watcher, and with a standby that has the watcher. */
public final class StandbyScenario implements Scenario {
    private static final int CLIENTS = 100;
    private static final int KEYS = 100_000;

    @Override
    public String name() {
        return "standby";
    }

    @Override
    public String description() {
        return "The lag of a standby at etcd's highest write rate, and its cost to etcd; runs only when named";
    }

    @Override
    public Duration estimate(Scale scale) {
        return Duration.ofSeconds(scale.pick(5, 85));
    }

    @Override
    public boolean localOnly() {
        return true;
    }

    @Override
    public boolean nightjarOnly() {
        return true;
    }

    @Override
    public void run(Trial trial) throws IOException, InterruptedException {
        Duration warmUp = trial.scale().window().multipliedBy(5);
        Duration window = trial.scale().window().multipliedBy(3);
        try (Cluster source = trial.openSource()) {
            Load load = puts(source, tracker(source), _ -> {});
            load.runFor(warmUp);
            trial.report(
                    Standby.row("Source alone").measured(Meter.measure(source, () -> load.runFor(window)), "puts"));
        }
        try (Cluster source = trial.openSource()) {
            report(trial, "a watcher", watch(source, source, warmUp, window));
        }
        try (Cluster source = trial.openSource();
                Standby standby = Standby.start(trial, source)) {
            Watched result = watch(source, standby.cluster(), warmUp, window);
            standby.checkHash();
            report(trial, "a standby", result);
        }
    }

    private record Watched(Measurement puts, Histogram lag) {}

    private static Watched watch(Cluster source, Cluster watched, Duration warmUp, Duration window)
            throws IOException, InterruptedException {
        WriteTracker writes = tracker(source);
        Lag lag = new Lag();
        Load load = puts(source, writes, revision -> lag.acknowledged(revision, System.nanoTime()));
        try (Watchers watcher = new Watchers(watched, 0, 1, writes)) {
            watcher.onEvent(event -> lag.received(event.getKv().getModRevision(), System.nanoTime()));
            watcher.add(1);
            load.runFor(warmUp);
            watcher.awaitEvents();
            lag.drain();
            Measurement puts = Meter.measure(source, () -> load.runFor(window));
            watcher.awaitEvents();
            return new Watched(puts, lag.drain());
        }
    }

    private static WriteTracker tracker(Cluster source) {
        return WriteTracker.byPrefix(new Dataset(source.key("")));
    }

    private static Load puts(Cluster source, WriteTracker writes, LongConsumer acknowledged)
            throws InterruptedException {
        Client client = source.connect(0);
        return Load.closedLoop(CLIENTS, (_, sequence) -> {
            long number = Dataset.scatter(sequence, KEYS);
            KeyValue write = writes.newValue(number);
            return client.put(write.getKey(), write.getValue()).thenAccept(response -> {
                acknowledged.accept(response.getHeader().getRevision());
                writes.acknowledged(number, write, response.getHeader().getRevision());
            });
        });
    }

    private static void report(Trial trial, String follower, Watched result) throws IOException {
        trial.report(Standby.row("Source with " + follower).measured(result.puts(), "puts"));
        trial.report(Standby.row("Lag of " + follower).latency(result.lag()));
    }
}
