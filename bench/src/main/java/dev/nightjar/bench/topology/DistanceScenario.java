/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.topology;

import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.driver.ClusterSpec;
import dev.nightjar.bench.kv.Dataset;
import dev.nightjar.bench.load.Load;
import dev.nightjar.bench.load.Measurement;
import dev.nightjar.bench.load.Meter;
import dev.nightjar.bench.result.Row;
import dev.nightjar.bench.scenario.Scale;
import dev.nightjar.bench.scenario.Scenario;
import dev.nightjar.bench.scenario.Trial;
import dev.nightjar.bench.watch.WriteTracker;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** Three members with a round trip of 50 ms between any two, and clients next to their member. */
public final class DistanceScenario implements Scenario {
    private static final int MEMBERS = 3;
    private static final Duration ONE_WAY = Duration.ofMillis(25);
    private static final String NAME = "Peers 50 ms apart, ";
    private static final int LARGE_BYTES = 16_000;

    /** A closed loop of puts to new keys. */
    private record Writers(String title, boolean atLeader, int count, int valueBytes) {}

    @Override
    public String name() {
        return "distance";
    }

    @Override
    public String description() {
        return "Puts and reads on three members that are 50 ms apart";
    }

    @Override
    public Duration estimate(Scale scale) {
        return scale.window().multipliedBy(5).plusSeconds(4);
    }

    @Override
    public boolean localOnly() {
        return true;
    }

    @Override
    public void run(Trial trial) throws IOException, InterruptedException {
        List<DelayProxy> proxies = new ArrayList<>();
        try (Cluster cluster = trial.open(ClusterSpec.of(MEMBERS).withAdvertisedPeerPort(port -> {
            proxies.add(new DelayProxy(port, ONE_WAY));
            return proxies.getLast().port();
        }))) {
            int leaderIndex = cluster.leader();
            Client leader = cluster.connect(leaderIndex);
            Client follower = cluster.connect((leaderIndex + 1) % MEMBERS);
            int many = trial.scale().pick(5, 300);
            Duration window = trial.scale().window();

            WriteTracker warmUp = WriteTracker.byPrefix(new Dataset(cluster.key("warm-up/")));
            Load.closedLoop(many, (client, _) -> warmUp.put(client % 2 == 0 ? leader : follower, client))
                    .runFor(window);

            // One round trip takes so long that a single client needs few of them for a stable result.
            Duration brief = window.dividedBy(3);
            measureReads(trial, cluster, follower, brief);
            for (Writers writers : List.of(
                    new Writers("1 writer at the leader", true, 1, Dataset.DEFAULT_VALUE_BYTES),
                    new Writers("1 writer at a follower", false, 1, Dataset.DEFAULT_VALUE_BYTES),
                    new Writers(many + " writers", true, many, Dataset.DEFAULT_VALUE_BYTES),
                    new Writers(many + " writers of 16 KB", true, many, LARGE_BYTES))) {
                WriteTracker writes =
                        WriteTracker.byPrefix(new Dataset(cluster.key(writers.title() + "/"), writers.valueBytes()));
                Client client = writers.atLeader() ? leader : follower;
                Load load = Load.closedLoop(writers.count(), (_, sequence) -> writes.put(client, sequence));
                Measurement puts = Meter.measure(cluster, () -> load.runFor(writers.count() == 1 ? brief : window));
                writes.checkStored(client);
                trial.report(Row.named(NAME + writers.title()).measured(puts, "puts"));
            }
        } finally {
            for (DelayProxy proxy : proxies) {
                proxy.close();
            }
        }
    }

    private static void measureReads(Trial trial, Cluster cluster, Client follower, Duration duration)
            throws IOException, InterruptedException {
        Dataset data = new Dataset(cluster.key("read/"));
        data.fill(follower, 0, 1);
        Load load = Load.closedLoop(1, (_, _) -> data.read(follower, 0, 1));
        trial.report(Row.named(NAME + "1 reader at a follower")
                .measured(Meter.measure(cluster, () -> load.runFor(duration)), "reads"));
    }
}
