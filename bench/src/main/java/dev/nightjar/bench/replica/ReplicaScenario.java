/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.replica;

import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.driver.ClusterSpec;
import dev.nightjar.bench.driver.Delays;
import dev.nightjar.bench.driver.Member;
import dev.nightjar.bench.kv.Dataset;
import dev.nightjar.bench.load.Check;
import dev.nightjar.bench.load.Load;
import dev.nightjar.bench.result.Row;
import dev.nightjar.bench.scenario.Scale;
import dev.nightjar.bench.scenario.Scenario;
import dev.nightjar.bench.scenario.Trial;
import dev.nightjar.bench.watch.Watchers;
import dev.nightjar.bench.watch.WriteTracker;
import dev.nightjar.proto.etcdserverpb.ClusterGrpc;
import dev.nightjar.proto.etcdserverpb.MemberRemoveRequest;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.v1.SubscribeRequest;
import dev.nightjar.proto.v1.SubscribeResponse;
import dev.nightjar.proto.v1.SubscriptionGrpc;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Iterator;
import java.util.Locale;
import java.util.stream.IntStream;

/**
 * The figures of {@code docs/operating/sizing.md}: what read replicas and their watchers cost the voters and the
 * replica. The first replica serves the watchers; the others are removed step by step.
 */
public final class ReplicaScenario implements Scenario {
    private static final int VOTERS = 3;
    private static final int PUTS_PER_SECOND = 500;
    private static final int WARM_UP_CLIENTS = 4;
    private static final int CONNECTIONS = 100;
    private static final int WATCHERS_PER_KEY = 10;

    @Override
    public String name() {
        return "replicas";
    }

    @Override
    public String description() {
        return "The cost of Nightjar's read replicas and their watchers; runs only when named";
    }

    @Override
    public Duration estimate(Scale scale) {
        return Duration.ofSeconds(scale.pick(20, 220));
    }

    @Override
    public boolean localOnly() {
        return true;
    }

    @Override
    public boolean nightjarOnly() {
        return true;
    }

    @Override
    public void run(Trial trial) throws IOException, InterruptedException {
        // The long election timeout keeps the leader in place while many processes share the processors.
        Cluster cluster = trial.open(
                ClusterSpec.of(VOTERS).withReplicas(trial.scale().pick(1, 4)).withFlags("--election-timeout=5000"));
        Run run = new Run(trial, cluster);
        run.warmUp();
        for (int replicas = cluster.size() - VOTERS; replicas > 0; replicas /= 2) {
            run.keepReplicas(replicas);
            run.measurePuts("Replicas: " + replicas, run.tracker("data/"));
        }
        run.measureWatchers(WATCHERS_PER_KEY);
        run.measureWatchers(run.keys * WATCHERS_PER_KEY);
        run.measureBroadcast();
        run.measureHeap();
        run.keepReplicas(0);
        run.measurePuts("Replicas: 0", run.tracker("data/"));
        Check.equal("index of the leader", run.leaderIndex, cluster.leader());
    }

    /** The steps of one run. Not thread-safe. */
    private static final class Run {
        private final Trial trial;
        private final Cluster cluster;
        private final int keys;
        private final Duration window;
        private final int leaderIndex;
        private final Client writer;
        private final Member replica;

        Run(Trial trial, Cluster cluster) throws InterruptedException {
            this.trial = trial;
            this.cluster = cluster;
            keys = trial.scale().pick(100, 10_000);
            window = trial.scale().window().multipliedBy(5); // the kernel counts CPU time in steps of 10 ms
            leaderIndex = cluster.leader();
            writer = cluster.connect(leaderIndex);
            replica = cluster.members().get(VOTERS);
        }

        WriteTracker tracker(String prefix) {
            return WriteTracker.byKey(new Dataset(cluster.key(prefix)), keys);
        }

        /** Uses few clients, so that the JIT compiler sees batches like those of the measurements. */
        void warmUp() throws InterruptedException {
            WriteTracker writes = tracker("data/");
            try (Watchers watchers = new Watchers(cluster, VOTERS, CONNECTIONS, writes)) {
                watchers.add(keys);
                Load.closedLoop(WARM_UP_CLIENTS, (_, sequence) -> writes.put(writer, sequence % keys))
                        .runFor(window.multipliedBy(4));
                watchers.awaitEvents();
            }
        }

        void keepReplicas(int count) throws InterruptedException {
            for (int i = VOTERS + count; i < cluster.size(); i++) {
                if (cluster.members().get(i).isRunning()) {
                    try (Client client = cluster.connect(i)) {
                        long id = Client.await(client.status()).getHeader().getMemberId();
                        Client.await(writer.call(
                                ClusterGrpc.getMemberRemoveMethod(),
                                MemberRemoveRequest.newBuilder().setID(id).build()));
                    }
                    cluster.members().get(i).kill();
                }
            }
        }

        void measurePuts(String setup, WriteTracker writes) throws IOException, InterruptedException {
            Load load = Load.paced(PUTS_PER_SECOND, (_, sequence) -> writes.put(writer, sequence % keys));
            load.runFor(window.dividedBy(3)); // lets the GC and the JIT compiler settle
            double bytesBefore = sentBytes();
            double[] before = cpuMicros();
            long puts = load.runFor(window).getTotalCount();
            double[] after = cpuMicros();
            double[] perPut = IntStream.range(0, after.length)
                    .mapToDouble(i -> (after[i] - before[i]) / puts)
                    .toArray();
            report(setup + ", traffic of the leader per put", (sentBytes() - bytesBefore) / puts, "bytes");
            report(setup + ", CPU time of the leader per put", perPut[leaderIndex], "µs");
            report(
                    setup + ", CPU time of the voters per put",
                    Arrays.stream(perPut, 0, VOTERS).sum(),
                    "µs");
            if (replica.isRunning()) {
                report(setup + ", CPU time of a replica per put", perPut[VOTERS], "µs");
            }
        }

        /** The watchers of a key are on different connections. */
        void measureWatchers(int count) throws IOException, InterruptedException {
            WriteTracker writes = tracker(count + "/");
            try (Watchers watchers = new Watchers(cluster, VOTERS, Math.min(count, CONNECTIONS), writes)) {
                watchers.add(count);
                measurePuts(String.format(Locale.ROOT, "%,d watchers on a replica", count), writes);
                watchers.awaitEvents();
            }
        }

        void measureBroadcast() throws IOException, InterruptedException {
            int count = keys * WATCHERS_PER_KEY;
            WriteTracker writes = WriteTracker.byKey(new Dataset(cluster.key("broadcast/")), 1);
            try (Watchers watchers = new Watchers(cluster, VOTERS, CONNECTIONS, writes)) {
                watchers.add(count);
                Load load = Load.paced(1, (_, _) -> writes.put(writer, 0));
                load.runFor(window.dividedBy(3));
                watchers.awaitEvents();
                double before = cpuMicros()[VOTERS];
                load.runFor(window);
                long events = watchers.awaitEvents().getTotalCount();
                report(
                        String.format(Locale.ROOT, "CPU time per event, with %,d per connection", count / CONNECTIONS),
                        (cpuMicros()[VOTERS] - before) / events,
                        "µs");
            }
        }

        void measureHeap() throws IOException, InterruptedException {
            int connections = keys / 5;
            int count = keys * WATCHERS_PER_KEY;
            WriteTracker writes = WriteTracker.byKey(new Dataset(cluster.key("")), keys + count);
            long deadline = System.nanoTime() + Client.TIMEOUT.toNanos();
            while (replica.metric("etcd_debugging_mvcc_watcher_total") > 0) {
                Check.that(deadline - System.nanoTime() > 0, "the watchers of closed connections must end");
                Delays.waitFor(Duration.ofMillis(100));
            }

            long heap = liveHeapBytes();
            try (Watchers watchers = new Watchers(cluster, VOTERS, connections, writes);
                    Client subscriber = cluster.connect(VOTERS)) {
                heap = reportHeap("idle connection", connections, heap);
                watchers.add(keys, keys, WatchCreateRequest.getDefaultInstance());
                heap = reportHeap("watch stream with one watcher", keys, heap);
                watchers.add(count, CONNECTIONS, WatchCreateRequest.getDefaultInstance());
                heap = reportHeap("watcher with a key of its own", count, heap);
                for (int i = 0; i < keys; i++) {
                    subscribe(subscriber, i);
                }
                reportHeap("subscription to one key", keys, heap);
            }
        }

        /** Opens a subscription and waits until it is synced. It stays open until the client is closed. */
        private void subscribe(Client client, int number) {
            SubscribeRequest.Builder request = SubscribeRequest.newBuilder();
            request.addRangesBuilder().setKey(cluster.key("subscription/" + number));
            Iterator<SubscribeResponse> responses =
                    SubscriptionGrpc.newBlockingStub(client.channel()).subscribe(request.build());
            SubscribeResponse response;
            do {
                response = responses.next();
            } while (!response.hasSynced());
        }

        private long reportHeap(String what, int count, long bytesBefore) throws IOException, InterruptedException {
            long bytes = liveHeapBytes();
            report("Heap per " + what, (double) (bytes - bytesBefore) / count, "bytes");
            return bytes;
        }

        /** Returns the total of a class histogram, which counts only live objects. */
        private long liveHeapBytes() throws IOException, InterruptedException {
            Process jcmd = new ProcessBuilder(
                            Path.of(System.getProperty("java.home"), "bin", "jcmd")
                                    .toString(),
                            Long.toString(replica.pid()),
                            "GC.class_histogram")
                    .redirectErrorStream(true)
                    .start();
            String output = new String(jcmd.getInputStream().readAllBytes(), StandardCharsets.UTF_8).strip();
            if (jcmd.waitFor() != 0) {
                throw new IOException("jcmd failed: " + output);
            }
            return Long.parseLong(output.substring(output.lastIndexOf(' ') + 1));
        }

        private double sentBytes() throws IOException {
            return cluster.members().get(leaderIndex).metric("etcd_network_peer_sent_bytes_total");
        }

        private double[] cpuMicros() {
            return cluster.members().stream()
                    .mapToDouble(member -> member.cpuTime().toNanos() / 1e3)
                    .toArray();
        }

        private void report(String name, double value, String unit) throws IOException {
            trial.report(Row.named(name).figure(value, unit));
        }
    }
}
