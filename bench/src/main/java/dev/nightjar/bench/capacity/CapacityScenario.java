/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.capacity;

import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.driver.ClusterSpec;
import dev.nightjar.bench.driver.Member;
import dev.nightjar.bench.result.Row;
import dev.nightjar.bench.scenario.Scale;
import dev.nightjar.bench.scenario.Scenario;
import dev.nightjar.bench.scenario.Trial;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.time.Duration;
import java.util.List;

/** Raises one kind of load at a time, until a server under a memory limit refuses, disconnects, stalls or dies. */
public final class CapacityScenario implements Scenario {
    private static final int WATCHERS_PER_STREAM = 5000;

    /** Leaves room for other files below a limit of 20,000 descriptors. */
    private static final int MAX_CONNECTIONS = 16_000;

    /**
     * This many revisions fill only the memory limit of 512 MiB. Filling more memory with revisions would take hours.
     */
    private static final int MAX_REVISIONS = 60_000_000;

    private static final ClusterSpec ONE = ClusterSpec.of(1);

    /**
     * Raises the quota, and shortens etcd's in-memory Raft log so that its large transactions do not use up the memory
     * limit.
     */
    private static final String[] HISTORY_FLAGS = {
        "--quota-backend-bytes=" + (64L << 30), "--snapshot-catchup-entries=500"
    };

    private interface Factory {
        Dimension create(Cluster cluster) throws InterruptedException;
    }

    /**
     * @param first the first size, of which all others are multiples
     * @param growth the factor between steps
     */
    private record Sweep(String name, ClusterSpec spec, long first, double growth, long last, Factory load) {}

    private static final List<Sweep> SWEEPS = List.of(
            new Sweep("Plain connections", ONE, 250, 1.2, MAX_CONNECTIONS, cluster -> new Fleet(cluster, 1, false)),
            new Sweep(
                    "TLS connections",
                    ONE.withMutualTls(true),
                    250,
                    1.2,
                    MAX_CONNECTIONS,
                    cluster -> new Fleet(cluster, 1, false)),
            new Sweep(
                    "Clients of three members",
                    ClusterSpec.of(3).withMutualTls(true),
                    250,
                    1.2,
                    MAX_CONNECTIONS,
                    cluster -> new Fleet(cluster, 1, true)),
            new Sweep(
                    "Watchers",
                    ONE,
                    10_000,
                    1.2,
                    10_000_000,
                    cluster -> new Fleet(cluster, WATCHERS_PER_STREAM, false)),
            new Sweep("Leases with a key", ONE, 10_000, 1.2, 10_000_000, Dimension.Leases::new),
            new Sweep("Keys", ONE, 10_000, 1.2, 20_000_000, Dimension.Keys::new),
            new Sweep("Revisions", ONE.withFlags(HISTORY_FLAGS), 100_000, 1.1, MAX_REVISIONS, Dimension.Revisions::new),
            new Sweep(
                    "Revisions on three members",
                    ClusterSpec.of(3).withFlags(HISTORY_FLAGS),
                    100_000,
                    1.1,
                    MAX_REVISIONS,
                    Dimension.Revisions::new),
            new Sweep("Simultaneous puts of 1 MB", ONE, 16, 2, 1024, Dimension.Puts::new),
            new Sweep("Simultaneous logins", ONE.withFlags("--bcrypt-cost=4"), 250, 2, 32_000, Dimension.Logins::new));

    @Override
    public String name() {
        return "capacity";
    }

    @Override
    public String description() {
        return "The most connections, watchers, leases, keys, revisions, puts and logins in a memory limit; only when named";
    }

    @Override
    public Duration estimate(Scale scale) {
        return Duration.ofSeconds(scale.pick(40, 1800));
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
        for (int limitMib : trial.scale().pick(List.of(512), List.of(512, 2048))) {
            for (Sweep sweep : SWEEPS) {
                if (limitMib > 512 && sweep.last == MAX_REVISIONS) {
                    continue;
                }
                try (Cluster cluster = trial.open(sweep.spec.withMemoryLimit(limitMib))) {
                    Dimension load = sweep.load.create(cluster);
                    try {
                        measure(trial, sweep.name + " in " + limitMib + " MiB", sweep, load);
                    } finally {
                        load.stop();
                        cluster.members().forEach(Member::kill); // a crash is a result here
                    }
                }
            }
        }
    }

    private static void measure(Trial trial, String name, Sweep sweep, Dimension load)
            throws IOException, InterruptedException {
        long last = trial.scale().pick(sweep.first, sweep.last);
        long served = 0;
        while (served < last) {
            long from = served;
            long to = Math.min(last, (long) Math.ceil(Math.max(1, served * sweep.growth / sweep.first)) * sweep.first);
            if (!succeeds(load, () -> load.grow(from, to))) {
                // One row for each outcome, because the servers can differ in it.
                boolean alive = load.cluster.members().stream().allMatch(Member::isRunning);
                String outcome =
                        !alive ? "is killed" : succeeds(load, () -> {}) ? "rejects only new load" : "fails its clients";
                trial.report(
                        Row.named(name + ": the step at which it " + outcome).limit((double) to));
                break;
            }
            served = to;
        }
        trial.report(Row.named(name).limit((double) served));
    }

    private interface Step {
        void run() throws InterruptedException;
    }

    private static boolean succeeds(Dimension load, Step step) throws InterruptedException {
        try {
            step.run();
            load.check();
            return true;
        } catch (StatusRuntimeException | IllegalStateException e) {
            return false;
        }
    }
}
