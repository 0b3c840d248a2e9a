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

/** Many watchers of one prefix: the throughput of a burst of writes, and the delivery latency at a fixed rate. */
public final class FanOutScenario implements Scenario {
    private static final int CONNECTIONS = 10;
    private static final int WRITERS = 10;
    private static final int KEYS = 100;
    private static final int PACED_PUTS_PER_SECOND = 50;

    @Override
    public String name() {
        return "fan-out";
    }

    @Override
    public String description() {
        return "Event throughput and delivery latency with 1,000 watchers of one prefix";
    }

    @Override
    public Duration estimate(Scale scale) {
        return Duration.ofSeconds(scale.pick(1, 15, 45));
    }

    @Override
    public void run(Trial trial) throws IOException, InterruptedException {
        Scale scale = trial.scale();
        Cluster cluster = trial.open(1);
        Client writer = cluster.connect(0);
        WriteTracker writes = WriteTracker.byPrefix(new Dataset(cluster.key("")));
        Operation put = (_, sequence) -> writes.put(writer, sequence % KEYS);
        int count = scale.pick(20, 1_000);
        String name = String.format(Locale.ROOT, "Fan-out to %,d watchers", count);
        try (Watchers watchers = new Watchers(cluster, 0, CONNECTIONS, writes)) {
            watchers.add(count);

            // A fixed number of writes, because a server may accept them much faster than it delivers their events.
            for (Row.Phase phase : Row.Phase.values()) {
                try (Meter meter = new Meter(cluster)) {
                    Load.closedLoop(WRITERS, put).run(scale.pick(20, 2_000, 10_000));
                    Measurement burst = meter.stop(watchers.awaitEvents().getTotalCount());
                    Row.Builder row = Row.named(name).phase(phase).measured(burst, "events");
                    if (phase == Row.Phase.WARM) {
                        trial.report(row.headline(Metric.OPERATIONS_PER_SECOND));
                    } else if (trial.isLocal()) {
                        trial.report(row);
                    }
                }
            }

            Measurement paced = Meter.measure(cluster, () -> {
                Load.paced(PACED_PUTS_PER_SECOND, put).runFor(scale.window());
                return watchers.awaitEvents();
            });
            trial.report(Row.named(name + ", " + PACED_PUTS_PER_SECOND + " puts/s")
                    .measured(paced, "events")
                    .headline(Metric.P99_MILLIS));
        }
    }
}
