/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.recovery;

import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.driver.Member;
import dev.nightjar.bench.kv.Dataset;
import dev.nightjar.bench.load.Load;
import dev.nightjar.bench.result.Metric;
import dev.nightjar.bench.result.Row;
import dev.nightjar.bench.scenario.Scale;
import dev.nightjar.bench.scenario.Scenario;
import dev.nightjar.bench.scenario.Trial;
import dev.nightjar.bench.watch.Watchers;
import dev.nightjar.bench.watch.WriteTracker;
import java.io.IOException;
import java.time.Duration;
import java.util.Locale;

/** Kills a server directly after its last acknowledged write, and starts it again. The page cache stays warm. */
public final class RestartScenario implements Scenario {
    private static final int KEYS_PER_TXN = 100;
    private static final int WRITERS = 10;

    @Override
    public String name() {
        return "restart";
    }

    @Override
    public String description() {
        return "Time until a killed server serves reads and watches again";
    }

    @Override
    public Duration estimate(Scale scale) {
        return Duration.ofSeconds(scale.pick(3, 10, 60));
    }

    @Override
    public boolean localOnly() {
        return true;
    }

    @Override
    public void run(Trial trial) throws IOException, InterruptedException {
        int keys = trial.scale().pick(1_000, 200_000, 1_000_000);
        Cluster cluster = trial.open(1);
        Member member = cluster.members().getFirst();
        WriteTracker bulk = WriteTracker.byPrefix(new Dataset(cluster.key("bulk/")));
        WriteTracker latest = WriteTracker.byPrefix(new Dataset(cluster.key("latest/")));
        long firstOfLatest;
        try (Client writer = cluster.connect(0)) {
            bulk.fill(writer, keys, KEYS_PER_TXN);
            firstOfLatest = writer.revision(cluster.key("")) + 1;
            Load.closedLoop(WRITERS, (_, sequence) -> latest.put(writer, sequence + 1))
                    .run(keys / KEYS_PER_TXN);
            member.kill();
        }

        long start = System.nanoTime();
        member.start();
        Duration untilRead = member.awaitReady();
        Client client = cluster.connect(0);
        Duration untilWatch;
        try (Watchers watcher = new Watchers(cluster, 0, 1, latest)) {
            watcher.addFrom(firstOfLatest);
            Client.await(latest.put(client, 0));
            watcher.awaitEvents();
            untilWatch = Duration.ofNanos(System.nanoTime() - start);
        }
        bulk.checkStored(client);
        latest.checkStored(client);

        String name = String.format(Locale.ROOT, "Restart with %,d keys", keys);
        trial.report(Row.named(name + ", until a read").figure(untilRead).headline(Metric.FIGURE));
        trial.report(Row.named(name + ", until a watch has resumed").figure(untilWatch));
    }
}
