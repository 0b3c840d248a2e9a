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

/** Rounds of granting leases, keeping them alive and revoking them. The first round is cold and the last is warm. */
final class LeaseScenario implements Scenario {
    private static final int CLIENTS = 100;

    private record Round(Measurement grants, Measurement keepAlives, Measurement revocations) {}

    @Override
    public String name() {
        return "lease";
    }

    @Override
    public String description() {
        return "Grant, keep alive and revoke 10,000 leases, 100 clients";
    }

    @Override
    public Duration estimate(Scale scale) {
        return Duration.ofSeconds(scale.pick(1, 19));
    }

    @Override
    public void run(Trial trial) throws IOException, InterruptedException {
        Scale scale = trial.scale();
        Cluster cluster = trial.open(1);
        Leases leases = new Leases(Connections.open(cluster, CLIENTS), CLIENTS, scale.pick(200, 10_000));

        long start = System.nanoTime();
        Round cold = round(cluster, leases, scale.window());
        if (trial.isLocal()) {
            report(trial, Row.Phase.COLD, cold);
        }
        while (System.nanoTime() - start < scale.warmUp().toNanos()) {
            round(cluster, leases, scale.window().dividedBy(6));
        }
        report(trial, Row.Phase.WARM, round(cluster, leases, scale.window()));
        measureBesideWriters(trial, cluster);
    }

    private static void measureBesideWriters(Trial trial, Cluster cluster) throws IOException, InterruptedException {
        Connections connections = Connections.open(cluster, CLIENTS);
        Leases lease = new Leases(connections, 1, 1);
        Load.closedLoop(1, lease::grant).run(1);
        Puts puts = new Puts(connections, new Dataset(cluster.key("")), CLIENTS);
        try (Load.Run writers = Load.closedLoop(CLIENTS, puts).start()) {
            Load load = Load.closedLoop(1, lease::keepAlive);
            Measurement renewals =
                    Meter.measure(cluster, () -> load.runFor(trial.scale().window()));
            writers.stop();
            trial.report(Row.named("Lease keep-alive, beside writers").measured(renewals, "renewals"));
        }
        Load.closedLoop(1, lease::revoke).run(1);
    }

    private static Round round(Cluster cluster, Leases leases, Duration keepAlive)
            throws IOException, InterruptedException {
        return new Round(
                Meter.measure(
                        cluster, () -> Load.closedLoop(CLIENTS, leases::grant).run(leases.count())),
                Meter.measure(
                        cluster,
                        () -> Load.closedLoop(CLIENTS, leases::keepAlive).runFor(keepAlive)),
                Meter.measure(
                        cluster, () -> Load.closedLoop(CLIENTS, leases::revoke).run(leases.count())));
    }

    private static void report(Trial trial, Row.Phase phase, Round round) throws IOException {
        trial.report(Row.named("Lease grant")
                .phase(phase)
                .measured(round.grants(), "grants")
                .headline(Metric.OPERATIONS_PER_SECOND));
        trial.report(Row.named("Lease keep-alive").phase(phase).measured(round.keepAlives(), "renewals"));
        trial.report(Row.named("Lease revoke").phase(phase).measured(round.revocations(), "revocations"));
    }
}
