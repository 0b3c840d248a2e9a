/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.kv;

import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.load.Load;
import dev.nightjar.bench.load.Meter;
import dev.nightjar.bench.scenario.Scale;
import dev.nightjar.bench.scenario.Scenario;
import dev.nightjar.bench.scenario.Trial;
import java.io.IOException;
import java.time.Duration;
import java.util.List;

/**
 * Runs a mix of requests without reporting them, so that the load generator's own code is compiled before the first
 * measurement. Otherwise its compiler would take CPU time from whichever server is measured first.
 */
public final class GeneratorWarmUp implements Scenario {
    private static final int CLIENTS = 100;
    private static final int KEYS = 1_000;
    private static final int ROUNDS = 4;

    @Override
    public String name() {
        return "warm-up";
    }

    @Override
    public String description() {
        return "Warms up the load generator";
    }

    @Override
    public Duration estimate(Scale scale) {
        return scale.window().multipliedBy(2).plusSeconds(1);
    }

    @Override
    public void run(Trial trial) throws IOException, InterruptedException {
        Cluster cluster = trial.open(1);
        Connections connections = Connections.open(cluster, CLIENTS);
        Dataset data = new Dataset(cluster.key("data/"));
        data.fill(connections.of(0), 0, KEYS);
        List<Load> loads = List.of(
                Load.closedLoop(CLIENTS, new Puts(connections, data, KEYS)),
                Load.closedLoop(CLIENTS, new Reads(connections, data, KEYS, 1)),
                Load.closedLoop(CLIENTS, new Reads(connections, data, KEYS, 10)),
                Load.closedLoop(CLIENTS, new Swaps(connections, new Dataset(cluster.key("swaps/")))));
        Duration slice = trial.scale().window().multipliedBy(2).dividedBy((long) ROUNDS * loads.size());
        for (int round = 0; round < ROUNDS; round++) {
            for (Load load : loads) {
                Meter.measure(cluster, () -> load.runFor(slice));
            }
        }
    }
}
