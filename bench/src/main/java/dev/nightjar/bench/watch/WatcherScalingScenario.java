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
import dev.nightjar.bench.result.Metric;
import dev.nightjar.bench.result.Row;
import dev.nightjar.bench.scenario.Scale;
import dev.nightjar.bench.scenario.Scenario;
import dev.nightjar.bench.scenario.Trial;
import java.io.IOException;
import java.time.Duration;
import java.util.Locale;

/**
 * Grows one server from ten to a million watchers, each with a key of its own. The rate of writes and events stays the
 * same, so any change in latency, CPU time or memory is the cost of idle watchers.
 */
public final class WatcherScalingScenario implements Scenario {
    private static final int MIN_WATCHERS = 10;
    private static final int PUTS_PER_SECOND = 500;

    @Override
    public String name() {
        return "watchers";
    }

    @Override
    public String description() {
        return "Creation time, memory and delivery latency from 10 to 1,000,000 watchers";
    }

    @Override
    public Duration estimate(Scale scale) {
        return Duration.ofSeconds(scale.pick(1, 35));
    }

    @Override
    public boolean localOnly() {
        return true;
    }

    @Override
    public void run(Trial trial) throws IOException, InterruptedException {
        Scale scale = trial.scale();
        int maxWatchers = scale.pick(100, 1_000_000);
        Cluster cluster = trial.open(1);
        Client writer = cluster.connect(0);
        WriteTracker writes = WriteTracker.byKey(new Dataset(cluster.key("")), maxWatchers);
        try (Watchers watchers = new Watchers(cluster, 0, scale.pick(5, 100), writes)) {
            watchers.add(MIN_WATCHERS);
            Load.closedLoop(MIN_WATCHERS, (client, _) -> writes.put(writer, client))
                    .runFor(scale.window());
            watchers.awaitEvents();

            Duration creation = Duration.ZERO;
            int existing = MIN_WATCHERS;
            for (int count = MIN_WATCHERS; count <= maxWatchers; count *= 10) {
                long start = System.nanoTime();
                watchers.add(count - existing);
                creation = creation.plusNanos(System.nanoTime() - start);
                existing = count;

                int keys = count;
                Load load = Load.paced(
                        PUTS_PER_SECOND, (_, sequence) -> writes.put(writer, Dataset.scatter(sequence, keys)));
                Measurement delivery = Meter.measure(cluster, () -> {
                    load.runFor(scale.window());
                    return watchers.awaitEvents();
                });
                Row.Builder row =
                        Row.named("Watch delivery").size(count, "watchers").measured(delivery, "events");
                trial.report(count == maxWatchers ? row.headline(Metric.RESIDENT_MIB) : row);
            }
            trial.report(Row.named(String.format(Locale.ROOT, "Time to create %,d watchers", maxWatchers))
                    .figure(creation)
                    .headline(Metric.FIGURE));
        }
    }
}
