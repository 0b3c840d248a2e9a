/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.kv;

import dev.nightjar.bench.driver.Cluster;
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
import java.util.Map;

/** A closed loop on a new cluster, measured in its first seconds and again after the warm-up. */
record ThroughputScenario(String name, Kind kind, int clients, int members, Map<Row.Phase, Metric> headline)
        implements Scenario {
    static final int PUT_KEYS = 100_000;

    private static final int READ_KEYS = 10_000;
    private static final int RANGE_KEYS = 100;

    enum Kind {
        PUT("Put", "puts"),
        GET("Get", "reads"),
        RANGE("Range of 100 keys", "ranges"),
        TXN("Compare-and-swap", "txns");

        private final String title;
        private final String unit;

        Kind(String title, String unit) {
            this.title = title;
            this.unit = unit;
        }
    }

    @Override
    public String description() {
        return kind.title + ", " + clients + (clients == 1 ? " client" : " clients")
                + (members == 1 ? "" : ", " + members + " members");
    }

    @Override
    public Duration estimate(Scale scale) {
        return scale.warmUp().plus(scale.window()).plusMillis(700L * members);
    }

    @Override
    public boolean localOnly() {
        return members > 1;
    }

    @Override
    public void run(Trial trial) throws IOException, InterruptedException {
        Scale scale = trial.scale();
        Cluster cluster = trial.open(members);
        Workload workload = prepare(cluster, scale);
        Load load = Load.closedLoop(clients, workload);

        Measurement cold = Meter.measure(cluster, () -> load.runFor(scale.window()));
        load.runFor(scale.warmUp().minus(scale.window()));
        Measurement warm = Meter.measure(cluster, () -> load.runFor(scale.window()));
        workload.verify();

        if (trial.isLocal()) {
            trial.report(row(Row.Phase.COLD, cold));
        }
        trial.report(row(Row.Phase.WARM, warm));
    }

    private Workload prepare(Cluster cluster, Scale scale) throws InterruptedException {
        Connections connections = Connections.open(cluster, clients);
        Dataset data = new Dataset(cluster.key(""));
        return switch (kind) {
            case PUT -> new Puts(connections, data, PUT_KEYS);
            case TXN -> new Swaps(connections, data);
            case GET, RANGE -> {
                int keys = scale.pick(2 * RANGE_KEYS, READ_KEYS);
                data.fill(connections.of(0), 0, keys);
                yield new Reads(connections, data, keys, kind == Kind.GET ? 1 : RANGE_KEYS);
            }
        };
    }

    private Row.Builder row(Row.Phase phase, Measurement measurement) {
        Row.Builder row = Row.named(description()).phase(phase).measured(measurement, kind.unit);
        Metric metric = headline.get(phase);
        return metric == null ? row : row.headline(metric);
    }
}
