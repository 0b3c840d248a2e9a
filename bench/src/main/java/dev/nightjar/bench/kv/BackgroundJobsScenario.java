/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.kv;

import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.driver.Delays;
import dev.nightjar.bench.driver.Member;
import dev.nightjar.bench.load.Bystander;
import dev.nightjar.bench.load.Check;
import dev.nightjar.bench.load.Load;
import dev.nightjar.bench.load.Measurement;
import dev.nightjar.bench.load.Meter;
import dev.nightjar.bench.result.Row;
import dev.nightjar.bench.scenario.Scale;
import dev.nightjar.bench.scenario.Scenario;
import dev.nightjar.bench.scenario.Trial;
import dev.nightjar.proto.etcdserverpb.DefragmentRequest;
import dev.nightjar.proto.etcdserverpb.MaintenanceGrpc;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.HdrHistogram.Histogram;

/**
 * Measures the latency of a steady writer during each background job of one member. A job that did not run fails the
 * scenario.
 */
public final class BackgroundJobsScenario implements Scenario {
    private static final int PUTS_PER_SECOND = 500;
    private static final int WRITERS = 500;
    private static final int CONNECTIONS = 50;

    @Override
    public String name() {
        return "background-jobs";
    }

    @Override
    public String description() {
        return "Put latency beside compactions, merges, snapshots, scrubbing and backups; runs only when named";
    }

    @Override
    public Duration estimate(Scale scale) {
        return Duration.ofSeconds(scale.pick(15, 90));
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
    public boolean repeated() {
        return true;
    }

    @Override
    public void run(Trial trial) throws IOException, InterruptedException {
        try (Cluster cluster = trial.open(1)) {
            new Run(trial, cluster).measureAll();
        }
    }

    private static final class Run {
        private final Trial trial;
        private final Scale scale;
        private final Cluster cluster;
        private final Member member;

        Run(Trial trial, Cluster cluster) {
            this.trial = trial;
            this.scale = trial.isWarmUp() ? Scale.QUICK : trial.scale();
            this.cluster = cluster;
            member = cluster.members().getFirst();
        }

        void measureAll() throws IOException, InterruptedException {
            Measurement history = Meter.measure(cluster, () -> putHistory(scale.pick(2000, 500_000)));
            trial.report(row("500 writers on a new server").measured(history, "puts"));
            measure("No job", () -> Delays.waitFor(scale.window()));
            measure("Compaction of 500,000 revisions, and deletion of their files", this::compact);

            Dataset live = new Dataset(cluster.key("live/"), 1000);
            int keys = scale.pick(1000, 200_000);
            try (Client client = cluster.connect(0)) {
                live.fill(client, 0, keys);
                // Half of the records in every file stay live, so the server has to copy them to reclaim the space of
                // the others.
                var _ = Load.closedLoop(100, (_, i) -> client.put(live.key(2 * i), live.value(2 * i)))
                        .run(keys / 2);
                measure("Compaction and merges of 300 MB", this::compact);
                measure(
                        "Defragmentation",
                        () -> Client.await(client.call(
                                MaintenanceGrpc.getDefragmentMethod(), DefragmentRequest.getDefaultInstance())));
                live.checkCount(client, keys);
            }
            if (trial.isNightjar() && scale != Scale.QUICK) {
                measureOwnJobs();
            }
        }

        private void measureOwnJobs() throws IOException, InterruptedException {
            // Snapshots are triggered by the number of bytes written, so another client writes 10 MB a second.
            Dataset large = new Dataset(cluster.key("large/"), 50_000);
            try (Client client = cluster.connect(0)) {
                Load writes = Load.paced(200, (_, i) -> client.put(large.key(i % 100), large.value(0)));
                measureLogged(
                        "Index and Raft snapshots, and deletion of the log",
                        () -> writes.runFor(Duration.ofSeconds(15)),
                        "saved index snapshot",
                        "saved snapshot");
            }
            compact();
            restart("--scrub-interval=1s");
            measureCounted("Scrubbing", "nightjar_store_scrubbed_bytes_total");
            restart(
                    "--backup-url="
                            + member.clusterDirectory().resolve("archive").toUri(),
                    "--backup-interval=1s",
                    "--backup-base-interval=2s");
            measureCounted("Backup, with a base every few seconds", "nightjar_backup_uploaded_bytes_total");
        }

        private Histogram putHistory(long puts) throws InterruptedException {
            Dataset data = new Dataset(cluster.key("history/"));
            List<Client> clients = new ArrayList<>();
            try {
                while (clients.size() < CONNECTIONS) {
                    clients.add(cluster.connect(0));
                }
                return Load.closedLoop(
                                WRITERS,
                                (writer, _) ->
                                        clients.get(writer % CONNECTIONS).put(data.key(writer), data.value(writer)))
                        .run(puts);
            } finally {
                clients.forEach(Client::close);
            }
        }

        private void compact() throws InterruptedException {
            try (Client client = cluster.connect(0)) {
                Client.await(client.compact(client.revision(cluster.key("")), true));
            }
        }

        /** Also warms the new process up. */
        private void restart(String... flags) throws IOException, InterruptedException {
            member.stop();
            member.start(flags);
            member.awaitReady();
            var _ = putHistory(100_000);
            var _ = Bystander.measure(cluster, PUTS_PER_SECOND, () -> Delays.waitFor(scale.window()));
        }

        /** Includes the time after the job, in which the server may merge and delete files. */
        private void measure(String name, Bystander.Work job) throws IOException, InterruptedException {
            Measurement puts = Bystander.measure(cluster, PUTS_PER_SECOND, () -> {
                job.run();
                Delays.waitFor(scale.pick(Duration.ZERO, Duration.ofSeconds(1)));
            });
            trial.report(row(name).measured(puts, "puts"));
        }

        private void measureLogged(String name, Bystander.Work job, String... messages)
                throws IOException, InterruptedException {
            int start = member.log().length();
            measure(name, job);
            String log = member.log().substring(start);
            Stream.of(messages).forEach(message -> Check.that(log.contains(message), "the log must say: " + message));
        }

        private void measureCounted(String name, String bytesMetric) throws IOException, InterruptedException {
            double before = member.metric(bytesMetric);
            measure(name, () -> Delays.waitFor(scale.window().multipliedBy(2)));
            Check.atLeast("increase of " + bytesMetric, 50_000_000, (long) (member.metric(bytesMetric) - before));
        }

        private static Row.Builder row(String name) {
            return Row.named(name).section("Puts beside background jobs");
        }
    }
}
