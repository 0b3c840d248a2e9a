/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.watch;

import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.driver.Delays;
import dev.nightjar.bench.kv.Dataset;
import dev.nightjar.bench.load.Load;
import dev.nightjar.bench.load.Meter;
import dev.nightjar.bench.result.Metric;
import dev.nightjar.bench.result.Row;
import dev.nightjar.bench.scenario.Scale;
import dev.nightjar.bench.scenario.Scenario;
import dev.nightjar.bench.scenario.Trial;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import org.HdrHistogram.Histogram;

/** A {@link KubernetesWorkload} with prefix watches that ask for previous values, periodic lists and compaction. */
public final class KubernetesScenario implements Scenario {
    private static final int API_SERVERS = 3;
    private static final int EVENT_BYTES = 1 << 10;
    private static final WatchCreateRequest PREV_KV =
            WatchCreateRequest.newBuilder().setPrevKv(true).build();

    @Override
    public String name() {
        return "kubernetes";
    }

    @Override
    public String description() {
        return "A Kubernetes-like mix of updates, reads, lists, leases, watches and compaction";
    }

    @Override
    public Duration estimate(Scale scale) {
        return scale.warmUp().plus(scale.window()).plusSeconds(scale.pick(1, 3, 15));
    }

    @Override
    public boolean localOnly() {
        return true;
    }

    @Override
    public void run(Trial trial) throws IOException, InterruptedException {
        Scale scale = trial.scale();
        int podCount = scale.pick(100, 5_000, 50_000);
        Cluster cluster = trial.open(1);
        WriteTracker pods = WriteTracker.byPrefix(new Dataset(cluster.key("pods/"), EVENT_BYTES));
        WriteTracker events = WriteTracker.byPrefix(new Dataset(cluster.key("events/"), EVENT_BYTES));
        KubernetesWorkload workload = new KubernetesWorkload(cluster.connect(0), pods, events, podCount);
        Load load = Load.closedLoop(KubernetesWorkload.CLIENTS, workload);
        try (Watchers podWatchers = new Watchers(cluster, 0, API_SERVERS, pods);
                Watchers eventWatchers = new Watchers(cluster, 0, API_SERVERS, events)) {
            podWatchers.add(API_SERVERS, API_SERVERS, PREV_KV);
            eventWatchers.add(API_SERVERS, API_SERVERS, PREV_KV);
            workload.createPods();
            PeriodicTasks tasks = new PeriodicTasks(
                    cluster.connect(0),
                    workload,
                    List.of(podWatchers, eventWatchers),
                    scale.window().dividedBy(3));

            try (Load.Run warmUp = load.start()) {
                tasks.runFor(scale.warmUp());
                warmUp.stop();
            }
            podWatchers.awaitEvents();
            eventWatchers.awaitEvents();

            try (Meter meter = new Meter(cluster);
                    Load.Run run = load.start()) {
                Histogram lists = tasks.runFor(scale.window());
                Histogram operations = run.stop();
                Histogram delivery = podWatchers.awaitEvents();
                delivery.add(eventWatchers.awaitEvents());
                trial.report(Row.named("Kubernetes mix")
                        .measured(meter.stop(operations), "operations")
                        .headline(Metric.OPERATIONS_PER_SECOND));
                trial.report(Row.named("Kubernetes mix, watch delivery").latency(delivery));
                trial.report(Row.named(String.format(Locale.ROOT, "Kubernetes mix, list of %,d pods", podCount))
                        .latency(lists));
            }
        }
    }

    /** Lists the pods and compacts the history once per period. Not thread-safe. */
    private static final class PeriodicTasks {
        private final Client client;
        private final KubernetesWorkload workload;
        private final List<Watchers> watchers;
        private final Duration period;
        private long compacted;

        PeriodicTasks(Client client, KubernetesWorkload workload, List<Watchers> watchers, Duration period) {
            this.client = client;
            this.workload = workload;
            this.watchers = watchers;
            this.period = period;
        }

        /** Returns the latencies of the lists in nanoseconds. */
        Histogram runFor(Duration duration) throws InterruptedException {
            Histogram lists = Load.newHistogram();
            long end = System.nanoTime() + duration.toNanos();
            do {
                long start = System.nanoTime();
                workload.listPods(client);
                lists.recordValue(System.nanoTime() - start);
                compact();
                Delays.waitUntil(start + period.toNanos());
            } while (end - System.nanoTime() > 0);
            return lists;
        }

        /** Keeps the history that a watcher still needs, because compacting it would cancel the watcher. */
        private void compact() throws InterruptedException {
            long revision =
                    watchers.stream().mapToLong(Watchers::minRevision).min().orElseThrow();
            if (revision > compacted) {
                Client.await(client.compact(revision, /* physical= */ false));
                compacted = revision;
            }
        }
    }
}
