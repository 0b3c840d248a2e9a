/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.kv;

import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.driver.Memory;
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
import java.util.Optional;

/** Resident memory under a fixed amount of writes, so that a faster server does not have more history to hold. */
final class MemoryScenario implements Scenario {
    private static final int CLIENTS = 100;

    @Override
    public String name() {
        return "memory";
    }

    @Override
    public String description() {
        return "Resident memory when idle, and while 100 clients put 100,000 new keys";
    }

    @Override
    public Duration estimate(Scale scale) {
        return Duration.ofSeconds(scale.pick(1, 9));
    }

    @Override
    public boolean localOnly() {
        return true;
    }

    @Override
    public void run(Trial trial) throws IOException, InterruptedException {
        int keys = trial.scale().pick(500, ThroughputScenario.PUT_KEYS);
        Cluster cluster = trial.open(1);
        Optional<Memory> idle = cluster.members().getFirst().memory();
        if (idle.isPresent()) {
            trial.report(Row.named("Idle after start").memory(idle.get()));
        }
        Puts puts = new Puts(Connections.open(cluster, CLIENTS), new Dataset(cluster.key("")), keys);
        Measurement measurement =
                Meter.measure(cluster, () -> Load.closedLoop(CLIENTS, puts).run(keys));
        puts.verify();
        trial.report(Row.named(String.format(Locale.ROOT, "Put of %,d new keys", keys))
                .measured(measurement, "puts")
                .headline(Metric.RESIDENT_MIB));
    }
}
