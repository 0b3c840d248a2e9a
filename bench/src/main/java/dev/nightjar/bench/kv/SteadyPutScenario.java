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

/** Puts to three members in a closed loop, measured in the first minute and in the fourth. */
record SteadyPutScenario(int clients) implements Scenario {
    private static final int MINUTES = 4;

    @Override
    public String name() {
        return "steady-cluster-put-" + clients;
    }

    @Override
    public String description() {
        return title() + ", for four minutes; runs only when named";
    }

    private String title() {
        return "Put, " + clients + (clients == 1 ? " client" : " clients") + ", 3 members";
    }

    @Override
    public Duration estimate(Scale scale) {
        return scale.minute().multipliedBy(MINUTES).plusSeconds(3);
    }

    @Override
    public boolean localOnly() {
        return true;
    }

    @Override
    public boolean onlyWhenNamed() {
        return true;
    }

    @Override
    public void run(Trial trial) throws IOException, InterruptedException {
        Duration minute = trial.scale().minute();
        Cluster cluster = trial.open(3);
        var puts =
                new Puts(Connections.open(cluster, clients), new Dataset(cluster.key("")), ThroughputScenario.PUT_KEYS);
        Load load = Load.closedLoop(clients, puts);

        Measurement first = Meter.measure(cluster, () -> load.runFor(minute));
        load.runFor(minute.multipliedBy(MINUTES - 2));
        Measurement steady = Meter.measure(cluster, () -> load.runFor(minute));
        puts.verify();

        Metric throughput = Metric.OPERATIONS_PER_SECOND;
        trial.report(
                Row.named(title() + ", first minute").measured(first, "puts").headline(throughput));
        trial.report(Row.named(title())
                .phase(Row.Phase.STEADY)
                .measured(steady, "puts")
                .headline(throughput));
    }
}
