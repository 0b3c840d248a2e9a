/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.kv;

import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.load.Load;
import dev.nightjar.bench.load.Measurement;
import dev.nightjar.bench.load.Meter;
import dev.nightjar.bench.result.Row;
import dev.nightjar.bench.scenario.Scale;
import dev.nightjar.bench.scenario.Scenario;
import dev.nightjar.bench.scenario.Trial;
import java.io.IOException;
import java.time.Duration;

/** Reads and writes on one warm server whose store grows tenfold between measurements. */
final class GrowthScenario implements Scenario {
    private static final int CLIENTS = 100;
    private static final int VALUE_BYTES = 64;

    @Override
    public String name() {
        return "growth";
    }

    @Override
    public String description() {
        return "Get and put with 10^4 to 10^6 keys in the store; 10^7 with --full";
    }

    @Override
    public Duration estimate(Scale scale) {
        return Duration.ofSeconds(scale.pick(2, 32, 130));
    }

    @Override
    public boolean localOnly() {
        return true;
    }

    @Override
    public void run(Trial trial) throws IOException, InterruptedException {
        Scale scale = trial.scale();
        long smallest = scale.pick(100, 10_000);
        long largest = scale.pick(1_000, 1_000_000, 10_000_000);
        Duration window = scale.window().multipliedBy(2).dividedBy(3);
        Cluster cluster = trial.open(1);
        Connections connections = Connections.open(cluster, CLIENTS);
        Client client = connections.of(0);
        Dataset data = new Dataset(cluster.key(""), VALUE_BYTES);

        data.fill(client, 0, smallest);
        Load.closedLoop(CLIENTS, new Puts(connections, data, smallest))
                .runFor(scale.warmUp().dividedBy(2));
        // The history of the warm-up is many times the size of the smallest store.
        Client.await(client.compact(client.revision(cluster.key("")), /* physical= */ true));
        Load.closedLoop(CLIENTS, new Reads(connections, data, smallest, 1))
                .runFor(scale.warmUp().dividedBy(2));

        for (long keys = smallest; keys <= largest; keys *= 10) {
            if (keys > smallest) {
                data.fill(client, keys / 10, keys);
            }
            Load reads = Load.closedLoop(CLIENTS, new Reads(connections, data, keys, 1));
            Load puts = Load.closedLoop(CLIENTS, new Puts(connections, data, keys));
            Measurement read = Meter.measure(cluster, () -> reads.runFor(window));
            Measurement written = Meter.measure(cluster, () -> puts.runFor(window));
            data.checkCount(client, keys);
            trial.report(Row.named("Get by store size").size(keys, "keys").measured(read, "reads"));
            trial.report(Row.named("Put by store size").size(keys, "keys").measured(written, "puts"));
        }
    }
}
