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
 * Many watchers of one prefix: the throughput of a burst of writes, and the delivery latency at a fixed rate.
 *
 * @param phase {@code WARM} for the second burst, or {@code STEADY} for a burst after two minutes of them
 */
public record FanOutScenario(Row.Phase phase) implements Scenario {
    private static final int CONNECTIONS = 10;
    private static final int WRITERS = 10;
    private static final int KEYS = 100;
    private static final int PACED_PUTS_PER_SECOND = 50;

    @Override
    public String name() {
        return isSteady() ? "steady-fan-out" : "fan-out";
    }

    @Override
    public String description() {
        return "Event throughput and delivery latency with 1,000 watchers of one prefix"
                + (isSteady() ? ", after two minutes; runs only when named" : "");
    }

    private boolean isSteady() {
        return phase == Row.Phase.STEADY;
    }

    @Override
    public boolean localOnly() {
        return isSteady();
    }

    @Override
    public boolean onlyWhenNamed() {
        return isSteady();
    }

    @Override
    public Duration estimate(Scale scale) {
        return Duration.ofSeconds(scale.pick(1, 15, 45))
                .plus(isSteady() ? scale.minute().multipliedBy(2) : Duration.ZERO);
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
            Load writers = Load.closedLoop(WRITERS, put);
            int puts = scale.pick(20, 2_000, 10_000);
            Measurement cold = burst(cluster, writers, puts, watchers);
            if (isSteady()) {
                long end = System.nanoTime() + scale.minute().multipliedBy(2).toNanos();
                while (System.nanoTime() - end < 0) {
                    var _ = burst(cluster, writers, puts, watchers);
                }
            } else if (trial.isLocal()) {
                trial.report(Row.named(name).phase(Row.Phase.COLD).measured(cold, "events"));
            }
            trial.report(Row.named(name)
                    .phase(phase)
                    .measured(burst(cluster, writers, isSteady() ? 5 * puts : puts, watchers), "events")
                    .headline(Metric.OPERATIONS_PER_SECOND));

            Measurement paced = Meter.measure(cluster, () -> {
                Load.paced(PACED_PUTS_PER_SECOND, put).runFor(scale.window().multipliedBy(isSteady() ? 5 : 1));
                return watchers.awaitEvents();
            });
            Row.Builder row = Row.named(name + ", " + PACED_PUTS_PER_SECOND + " puts/s");
            trial.report((isSteady() ? row.phase(phase) : row)
                    .measured(paced, "events")
                    .headline(Metric.P99_MILLIS));
        }
    }

    private static Measurement burst(Cluster cluster, Load writers, int puts, Watchers watchers)
            throws IOException, InterruptedException {
        try (Meter meter = new Meter(cluster)) {
            writers.run(puts);
            return meter.stop(watchers.awaitEvents().getTotalCount());
        }
    }
}
