/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.watch;

import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.driver.ClusterSpec;
import dev.nightjar.bench.driver.Member;
import dev.nightjar.bench.kv.Dataset;
import dev.nightjar.bench.load.Bystander;
import dev.nightjar.bench.load.Load;
import dev.nightjar.bench.load.Measurement;
import dev.nightjar.bench.load.Meter;
import dev.nightjar.bench.result.Row;
import dev.nightjar.bench.scenario.Scale;
import dev.nightjar.bench.scenario.Scenario;
import dev.nightjar.bench.scenario.Trial;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import java.io.IOException;
import java.time.Duration;

/** Ten million watchers on one member: creating them, reconnecting them, and one put that reaches them all. */
public final class TenMillionScenario implements Scenario {
    private static final int PUTS_PER_SECOND = 500;
    private static final int BYSTANDER_PUTS_PER_SECOND = 100;
    private static final Duration TIME_LIMIT = Duration.ofMinutes(15);
    private static final int FIRST_LIMIT_MIB = 3072;
    private static final int LIMIT_STEP_MIB = 128;

    @Override
    public String name() {
        return "watchers-10m";
    }

    @Override
    public String description() {
        return "Ten million watchers on one member; needs 16 GiB of memory, and runs only when named";
    }

    @Override
    public Duration estimate(Scale scale) {
        return Duration.ofSeconds(scale.pick(5, 600));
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
        int count = trial.scale().pick(1000, 10_000_000);
        measureOwnKeys(trial, count);
        measureOneKey(trial, count);
        if (trial.isNightjar() && trial.scale() != Scale.QUICK) {
            findMemoryLimit(trial, count);
        }
    }

    private static void measureOwnKeys(Trial trial, int count) throws IOException, InterruptedException {
        try (Cluster cluster = trial.open(1)) {
            Dataset data = new Dataset(cluster.key("watched/"));
            WriteTracker writes = WriteTracker.byKey(data, count);
            try (Watchers watchers = open(trial, cluster, writes)) {
                measure(trial, cluster, "Creation", () -> watchers.add(count));
                Measurement delivery = Meter.measure(cluster, () -> {
                    put(trial, cluster, writes, count);
                    return watchers.awaitEvents();
                });
                trial.report(row("Delivery of 500 puts a second").measured(delivery, "events"));
                cluster.members().getFirst().kill();
            }
            Member member = cluster.members().getFirst();
            member.start();
            member.awaitReady();

            // All watchers resume from one revision, and some have missed an event since.
            var resume = WatchCreateRequest.newBuilder();
            try (Client client = cluster.connect(0)) {
                resume.setStartRevision(client.revision(data.prefix()) + 1);
            }
            WriteTracker missed = WriteTracker.byKey(data, count);
            put(trial, cluster, missed, count);
            try (Watchers watchers = open(trial, cluster, missed)) {
                measure(trial, cluster, "Reconnection after a restart", () -> {
                    watchers.add(count, connections(trial), resume.build());
                    var _ = watchers.awaitEvents();
                });
                member.kill();
            }
        }
    }

    private static void measureOneKey(Trial trial, int count) throws IOException, InterruptedException {
        try (Cluster cluster = trial.open(1);
                Client writer = cluster.connect(0)) {
            WriteTracker writes = WriteTracker.byKey(new Dataset(cluster.key("watched/")), 1);
            try (Watchers watchers = open(trial, cluster, writes)) {
                watchers.add(count);
                measure(trial, cluster, "One put that reaches all", () -> {
                    Client.await(writes.put(writer, 0));
                    var _ = watchers.awaitEvents();
                });
            }
        }
    }

    /** If a limit is too small, the next limit is extrapolated from the fraction of the watchers that fitted. */
    private static void findMemoryLimit(Trial trial, int count) throws IOException, InterruptedException {
        for (int mib = FIRST_LIMIT_MIB; ; ) {
            try (Cluster cluster = trial.open(ClusterSpec.of(1).withMemoryLimit(mib))) {
                WriteTracker writes = WriteTracker.byKey(new Dataset(cluster.key("watched/")), count);
                try (Watchers watchers = open(trial, cluster, writes)) {
                    if (watchers.tryAdd(count)) {
                        put(trial, cluster, writes, count);
                        var _ = watchers.awaitEvents();
                        trial.report(row("Smallest memory limit").figure(mib, "MiB"));
                        return;
                    }
                    mib = (int) Math.ceilDiv((long) mib * count, watchers.created() * LIMIT_STEP_MIB) * LIMIT_STEP_MIB;
                }
            }
        }
    }

    private static int connections(Trial trial) {
        return trial.scale().pick(5, 100);
    }

    private static Watchers open(Trial trial, Cluster cluster, WriteTracker writes) throws InterruptedException {
        Watchers watchers = new Watchers(cluster, 0, connections(trial), writes);
        watchers.setTimeLimit(TIME_LIMIT);
        return watchers;
    }

    private static void put(Trial trial, Cluster cluster, WriteTracker writes, int keys) throws InterruptedException {
        try (Client writer = cluster.connect(0)) {
            var _ = Load.paced(PUTS_PER_SECOND, (_, sequence) -> writes.put(writer, Dataset.scatter(sequence, keys)))
                    .runFor(trial.scale().warmUp());
        }
    }

    private static void measure(Trial trial, Cluster cluster, String name, Bystander.Work work)
            throws IOException, InterruptedException {
        Measurement puts = Bystander.measure(cluster, BYSTANDER_PUTS_PER_SECOND, work);
        trial.report(row(name + ", duration").figure(puts.elapsed()));
        trial.report(row(name + ", another client").measured(puts, "puts"));
    }

    private static Row.Builder row(String name) {
        return Row.named(name).section("Ten million watchers");
    }
}
